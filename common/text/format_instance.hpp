// Shortens the build. Every file that calls std::format would compile the formatters of all built-in types, which takes
// two to four seconds. The build includes this first, so only format_instance.cpp does. libstdc++ declares the same
// for C++20, but not yet for C++23. The name is internal, so other releases do without it.
#pragma once

#include <format>
#include <string_view>

#if _GLIBCXX_RELEASE == 16
extern template std::format_context::iterator std::__format::__do_vformat_to<char>(std::format_context::iterator,
                                                                                   std::string_view,
                                                                                   std::format_context&);
#endif

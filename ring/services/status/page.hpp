// The files of the status page. The build copies them from ring/services/status/page/ into the program.
#pragma once

#include <string_view>

namespace anel::page {

extern const std::string_view html;
extern const std::string_view script;
extern const std::string_view style;

}  // namespace anel::page

// The advice that ends a reader's error about changed text. An audit leaves it out, because there the text is evidence.
#pragma once

#include <string_view>

namespace anel {

inline constexpr std::string_view repair_hint = "; anel repair restores recent text, and a backup has the rest";

}  // namespace anel

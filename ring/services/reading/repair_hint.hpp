// The hint appended to a reader's error about modified text. Signature audits omit it, because a repair would destroy
// evidence.
#pragma once

#include <string_view>

namespace anel {

inline constexpr std::string_view repair_hint = "; anel repair restores recent text, and a backup has the rest";

}  // namespace anel

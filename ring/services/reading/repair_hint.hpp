// The hint appended to a reader's error about modified text. It is not shown when verifying signatures, because a
// repair would destroy evidence of tampering.
#pragma once

#include <string_view>

namespace anel {

inline constexpr std::string_view repair_hint = "; anel repair restores recent text, and a backup has the rest";

}  // namespace anel

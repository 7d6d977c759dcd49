// The hint appended to a reader's error about modified text. It is not shown when verifying signatures, because a
// repair would destroy evidence of tampering.
#pragma once

#include <string_view>

namespace anel {

inline constexpr std::string_view repair_hint = "; anel verify shows how to repair it";

}  // namespace anel

// `anel sign` and `prove`.
#pragma once

#include "common/cli/command.hpp"

namespace anel::command {

[[nodiscard]] Command sign_command();
[[nodiscard]] Command prove_command();

}  // namespace anel::command

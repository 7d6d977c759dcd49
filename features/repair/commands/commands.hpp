// The commands that repair or delete a ledger. `anel verify` is in verify.hpp.
#pragma once

#include "common/cli/command.hpp"

namespace anel::command {

[[nodiscard]] Command repair_command();
[[nodiscard]] Command reset_command();

}  // namespace anel::command

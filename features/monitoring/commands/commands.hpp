// The command that shows the state of a ring. `anel doctor` is in doctor/command.hpp.
#pragma once

#include "common/cli/command.hpp"

namespace anel::command {

[[nodiscard]] Command status_command();

}  // namespace anel::command

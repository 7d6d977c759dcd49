// The commands that show the state of a ring.
#pragma once

#include "common/cli/command.hpp"

namespace anel::command {

[[nodiscard]] Command status_command();
[[nodiscard]] Command doctor_command();

}  // namespace anel::command

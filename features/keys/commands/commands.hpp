// The command that manages client keys.
#pragma once

#include "common/cli/command.hpp"

namespace anel::command {

[[nodiscard]] Command key_command();

}  // namespace anel::command

// The commands that rotate, compress and delete output files.
#pragma once

#include "common/cli/command.hpp"

namespace anel::command {

[[nodiscard]] Command settings_command();
[[nodiscard]] Command rotate_command();
[[nodiscard]] Command prune_command();

}  // namespace anel::command

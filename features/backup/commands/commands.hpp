// `anel backup`, `restore` and `migrate`.
#pragma once

#include "common/cli/command.hpp"

namespace anel::command {

[[nodiscard]] Command backup_command();
[[nodiscard]] Command restore_command();
[[nodiscard]] Command migrate_command();

}  // namespace anel::command

// The commands of `anel`.
#pragma once

#include <vector>

#include "programs/shared/cli/command.hpp"

namespace anel::command {

/// Returns the commands in the order that --help lists them.
[[nodiscard]] std::vector<Command> all_commands();

// Each is in the file or folder of its name.
[[nodiscard]] Command backup_command();
[[nodiscard]] Command completion_command();
[[nodiscard]] Command demo_command();
[[nodiscard]] Command doctor_command();
[[nodiscard]] Command erase_command();
[[nodiscard]] Command export_command();
[[nodiscard]] Command gateway_command();
[[nodiscard]] Command help_command();
[[nodiscard]] Command key_command();
[[nodiscard]] Command migrate_command();
[[nodiscard]] Command mirror_command();
[[nodiscard]] Command prove_command();
[[nodiscard]] Command prune_command();
[[nodiscard]] Command read_command();
[[nodiscard]] Command reader_command();
[[nodiscard]] Command repair_command();
[[nodiscard]] Command reset_command();
[[nodiscard]] Command restore_command();
[[nodiscard]] Command rotate_command();
[[nodiscard]] Command send_command();
[[nodiscard]] Command settings_command();
[[nodiscard]] Command setup_command();
[[nodiscard]] Command sign_command();
[[nodiscard]] Command status_command();
[[nodiscard]] Command up_command();
[[nodiscard]] Command verify_command();
[[nodiscard]] Command watch_command();

}  // namespace anel::command

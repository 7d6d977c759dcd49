// The subcommands of `anel`, and what they have in common.
#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "common/base/result.hpp"
#include "common/cli/console.hpp"
#include "ring/cli/command_line.hpp"
#include "ring/cli/support/this_machine.hpp"

namespace anel::command {

/// Returns the commands in the order that --help lists them.
[[nodiscard]] std::vector<Command> all_commands();
Command read_command();
Command watch_command();
Command status_command();
Command up_command();
Command demo_command();
Command completion_command();
Command help_command();
Command export_command();
Command mirror_command();
Command verify_command();
Command sign_command();
Command prove_command();
Command repair_command();
Command reset_command();
Command backup_command();
Command restore_command();
Command rotate_command();
Command settings_command();
Command prune_command();
Command migrate_command();
Command doctor_command();
Command key_command();
Command reader_command();

/// Parses `--nodes`, or returns the folder's default_nodes() if it is empty. Fails with `bad_configuration`.
/// Also fails like enter_data_folder().
[[nodiscard]] Result<std::vector<std::string>> nodes_of(const std::string& option,
                                                        const std::string& folder = default_data_folder());
/// Adds the data folder as an optional positional argument.
void add_folder_argument(Command& command, std::string& folder);

}  // namespace anel::command

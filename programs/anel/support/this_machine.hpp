// Finds the local ring's data folder when the command line does not specify it. The defaults come from the
// environment, the current folder, or the Debian package's configuration.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "programs/shared/cli/command.hpp"
#include "programs/shared/settings/settings.hpp"
#include "ring/ledger/data_folder.hpp"

namespace anel::command {

/// Describes the default data folder in --help.
inline constexpr auto default_folder_help = "default: ANEL_DATA, shared_data, the current folder, or /var/lib/anel";

/// Returns the first that applies: ANEL_DATA, ./shared_data, the current folder if it contains output, or the package's
/// folder.
[[nodiscard]] std::string default_data_folder();
/// Whether default_data_folder() stands for a ring, because it was configured or has a ledger. Only if it does not may a
/// command try the demo's ports.
[[nodiscard]] bool has_default_ring();
/// Returns the folder that the user has `given`, or else the default one, for a command that changes something. Fails with
/// `bad_configuration` if another folder with a log could be meant.
/// @param command  says on standard error which log it has chosen; null keeps quiet
Result<std::string> folder_to_change(const char* command, const std::string& given);
/// Fails with `bad_configuration` if a guessed folder has no ledger, because its output.txt may belong to another program.
/// Fails with `folder_unusable` or `io_failed` if it cannot be opened or listed.
Result<void> check_is_of_ring(const std::string& folder);

/// Prints what the user must know about this kind of folder, if anything (see DataFolder::notice()).
void print_notice(const char* command, const std::filesystem::path& folder, Intent intent = Intent::read);

/// Returns the environment that systemd gives each node of the Debian package. The result is empty if the package is
/// not installed.
[[nodiscard]] std::vector<Variables> package_nodes();
/// Like package_nodes(), but only for nodes that use this folder.
[[nodiscard]] std::vector<Variables> package_nodes_of(const std::filesystem::path& folder);

/// Adds the NAME=VALUE lines from a systemd environment file, if it exists.
[[nodiscard]] Variables with_file(Variables variables, const std::filesystem::path& path);

/// Returns the path of the package's per-node settings file.
[[nodiscard]] std::string package_file_of(std::string_view id);

/// Adds the data folder as an optional positional argument.
void add_folder_argument(Command& command, std::string& folder);

/// Translates a node's advertised address into one that this program can reach. If the host name does not resolve, we
/// assume that it is a container whose port is published on 127.0.0.1.
[[nodiscard]] std::string as_seen_from_here(const std::string& address);

/// Whether this name in a data folder belongs to the ring: the output, a rotated file, or a ledger.
[[nodiscard]] bool is_name_of_ring(std::string_view name);

}  // namespace anel::command

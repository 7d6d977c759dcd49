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

namespace anel::command {

/// Describes the default data folder in --help.
inline constexpr auto default_folder_help = "default: ANEL_DATA, shared_data, the current folder, or /var/lib/anel";

/// Returns the first that applies: ANEL_DATA, ./shared_data, the current folder if it contains output, or the package's
/// folder.
[[nodiscard]] std::string default_data_folder();
/// Whether default_data_folder() stands for a ring, because it was configured or has a ledger. Only if it does not may a
/// command try the demo's ports.
[[nodiscard]] bool has_default_ring();
/// Like default_data_folder(), for commands that adopt output.txt. Fails with `bad_configuration` if the
/// folder was guessed and has no ledger, because the file may belong to another program.
/// Fails with `folder_unusable` or `io_failed` if the guessed folder cannot be opened or listed.
Result<std::string> default_folder_to_change();
/// Returns a guessed folder, or fails like default_folder_to_change().
Result<std::string> check_is_of_ring(std::string folder);

/// Returns the environment that systemd gives each node of the Debian package. The result is empty if the package is
/// not installed.
[[nodiscard]] std::vector<Variables> package_nodes();
/// Like package_nodes(), but only for nodes that use this folder.
[[nodiscard]] std::vector<Variables> package_nodes_of(const std::filesystem::path& folder);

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

// Finds the local ring's data folder and nodes when the command line does not specify them. The defaults come from the
// environment, the current folder, or the Debian package's configuration.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/cli/command.hpp"
#include "features/settings/variables.hpp"

namespace anel::command {

/// Describes the default data folder in --help.
inline constexpr auto default_folder_help = "default: ANEL_DATA, shared_data, the current folder, or /var/lib/anel";

/// Returns the first that applies: ANEL_DATA, ./shared_data, the current folder if it contains output, or the package's
/// folder.
[[nodiscard]] std::string default_data_folder();
/// Like default_data_folder(), for commands that delete or adopt output.txt. Fails with `bad_configuration` if the
/// folder was guessed and has no ledger, because the file may belong to another program.
/// Fails with `folder_unusable` or `io_failed` if the guessed folder cannot be opened or listed.
[[nodiscard]] Result<std::string> default_folder_to_change();

/// Returns the environment that systemd gives each node of the Debian package. The result is empty if the package is
/// not installed.
[[nodiscard]] std::vector<Variables> package_nodes();
/// Like package_nodes(), but only for nodes that use this folder.
[[nodiscard]] std::vector<Variables> package_nodes_of(const std::filesystem::path& folder);

/// Returns the path of the package's per-node settings file.
[[nodiscard]] std::string package_file_of(std::string_view id);

/// Whether we are running in a node's environment, where both ANEL_DATA and PORT are set.
[[nodiscard]] bool is_in_nodes_container();

/// Returns the default client addresses. In order of preference, these are the node in this container, the nodes
/// running on this folder, the package's nodes for this folder, or the five demo nodes.
[[nodiscard]] std::vector<std::string> default_nodes(const std::filesystem::path& folder);

/// Parses `--nodes`, or returns the folder's default_nodes() if it is empty. Fails with `bad_configuration`.
/// Also fails like enter_data_folder().
[[nodiscard]] Result<std::vector<std::string>> nodes_of(const std::string& option,
                                                        const std::string& folder = default_data_folder());
/// nodes_of() with the default data folder, for commands that take a FindNodes. Fails like nodes_of().
[[nodiscard]] inline Result<std::vector<std::string>> find_nodes(const std::string& option) { return nodes_of(option); }
/// Adds the data folder as an optional positional argument.
void add_folder_argument(Command& command, std::string& folder);

/// Translates a node's advertised address into one that this program can reach. If the host name does not resolve, we
/// assume that it is a container whose port is published on 127.0.0.1.
[[nodiscard]] std::string as_seen_from_here(const std::string& address);

/// Whether this name in a data folder belongs to the ring: the output, a rotated file, or a ledger.
[[nodiscard]] bool is_name_of_ring(std::string_view name);

}  // namespace anel::command

// Where the ring of this machine is if no option names it: in the environment, in the current folder, or where the
// Debian package puts it.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "common/result.hpp"
#include "ring/node/settings/variables.hpp"

namespace anel::command {

/// For --help.
inline constexpr auto default_folder_help = "default: ANEL_DATA, shared_data, the current folder, or /var/lib/anel";

/// The folder of output.txt if none is named: ANEL_DATA, else ./shared_data, else the current folder if it has an output,
/// else that of the package.
[[nodiscard]] std::string default_data_folder();
/// The same for a command that removes or takes over output.txt. `bad_configuration`: the folder is only a guess, and no
/// ring has been there, so that file may be another program's.
[[nodiscard]] Result<std::string> default_folder_to_change();

/// The variables that systemd gives the package's nodes, one set for each node. Empty: the package is not installed.
[[nodiscard]] std::vector<Variables> package_nodes();
/// Those of them that have this folder.
[[nodiscard]] std::vector<Variables> package_nodes_of(const std::filesystem::path& folder);

/// The file with the settings that only this node of the package has.
[[nodiscard]] std::string package_file_of(std::string_view id);

/// Whether the environment is that of one node: it has ANEL_DATA and PORT.
[[nodiscard]] bool is_in_nodes_container();

/// The client ports to try if none are named: in a node's container that node, else the nodes that run on this folder,
/// else those that the package has for it, else the five of the demonstration.
[[nodiscard]] std::vector<std::string> default_nodes(const std::filesystem::path& folder);

/// The address at which this program reaches a node that calls itself so. Outside of the containers their names are
/// unknown, and their ports are published on this machine.
[[nodiscard]] std::string as_seen_from_here(const std::string& address);

/// Whether an entry of a data folder with this name is the ring's: the output, a rotated file, or a ledger.
[[nodiscard]] bool is_name_of_ring(std::string_view name);

}  // namespace anel::command

// Decides which nodes a command talks to. A command that has a data folder talks only to that folder's ring.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "anel/options.hpp"
#include "client/src/node_directory.hpp"
#include "common/base/result.hpp"

namespace anel::command {

struct ChosenRing {
    std::vector<std::string> nodes;  ///< empty if the folder has no running node
    /// The data folder, whose ledger the nodes must have. Null if the command has only addresses.
    std::shared_ptr<const client::NodeDirectory> folder{};
    bool is_listed = false;  ///< the user listed the nodes

    /// Returns options for a client that also finds the folder's nodes if they start later, or on other ports.
    [[nodiscard]] client::Options client_options() const;
};

/// Uses the first that applies: `--nodes`, the folder on the command line, ANEL_NODES, the default folder, and the demo's
/// ports. A user who may not read the package's data folder gets the ports from the package's settings.
/// Fails with `bad_configuration` if the list is invalid, with `folder_unusable` if the folder's nodes cannot be
/// determined, or like enter_data_folder().
/// @param list  the value of `--nodes`, which defaults to ANEL_NODES
/// @param folder  the folder on the command line, or empty
Result<ChosenRing> choose_ring(const std::string& list, const std::string& folder = {});

/// Turns the value of `--nodes` into client options, or finds the local ring if it is empty. Fails like choose_ring().
Result<client::Options> find_nodes(const std::string& list);
/// A command that sends calls this once before find_nodes(). It prints and fails like folder_to_change().
Result<void> check_one_ring(const char* command, const std::string& list);

/// Returns the data folder of the ring with these nodes, or an empty string if this program cannot see it now.
/// For listed nodes, that is the default folder, but only if one of them runs on it.
[[nodiscard]] std::string find_folder(const client::Options& ring);

/// Returns the directory of a data folder, which need not exist yet.
[[nodiscard]] std::shared_ptr<const client::NodeDirectory> directory_of(const std::string& folder);

/// Returns the address of this container's node if we run in its environment, where ANEL_DATA and PORT are set.
/// @param folder  as for choose_ring()
[[nodiscard]] std::optional<std::string> node_of_container(const std::string& folder);

}  // namespace anel::command

// Asks all nodes for their status at the same time.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "client/src/key.hpp"
#include "client/src/node_directory.hpp"
#include "programs/anel/status/status_view.hpp"

namespace anel::command {

/// The credentials for a ring that has keys.
struct StatusAccess {
    std::filesystem::path data{};      ///< an optional data folder that contains a status key
    std::optional<client::Key> key{};  ///< a client key, which takes precedence
};

/// `key_file` may be empty. Fails with `bad_configuration` if the file is unusable.
/// Call this before entering the data folder, whose owner may be unable to read the key.
Result<StatusAccess> status_access(const std::filesystem::path& data, const std::string& key_file);

/// Returns one result per address (host:port), in order. A node that does not respond within `timeout_ms` gets an error
/// result. So does a node that does not belong to the ring of `folder`, if that is set.
[[nodiscard]] std::vector<NodeAnswer> ask_all(const std::vector<std::string>& addresses, int timeout_ms,
                                              const StatusAccess& access = {},
                                              const client::NodeDirectory* folder = nullptr);

}  // namespace anel::command

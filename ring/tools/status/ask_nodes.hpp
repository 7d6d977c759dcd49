// Asks all nodes for their status at the same time.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "client/src/key.hpp"
#include "ring/tools/status/status_view.hpp"

namespace anel::command {

/// The credentials for a ring that has keys.
struct StatusAccess {
    std::filesystem::path data{};      ///< its data folder, which has a key for this; empty: none
    std::optional<client::Key> key{};  ///< the key of a client, which is used instead
};

/// @param key_file  empty: none   @return `bad_configuration`: that file cannot be used
[[nodiscard]] Result<StatusAccess> status_access(const std::filesystem::path& data, const std::string& key_file);

/// One answer for each address (host:port), in the same order. If a node is silent for `timeout_ms`, its
/// answer says so.
[[nodiscard]] std::vector<NodeAnswer> ask_all(const std::vector<std::string>& addresses, int timeout_ms,
                                              const StatusAccess& access = {});

}  // namespace anel::command

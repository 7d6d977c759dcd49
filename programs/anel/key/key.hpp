// The parts of `anel key` that are shared between files or with other commands.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "store/keys/shared_key_files.hpp"

namespace anel::command {

/// Returns a replicated ring's keys with this folder's pending changes applied.
/// Fails with `io_failed`.
Result<KeySet> with_waiting_changes(const Folders& folders, KeySet set);

/// Queues a key change for the local node to publish, waits until no node uses the old keys, and returns the new keys.
/// If this fails with `unreachable`, the change remains queued. Any other error means that nothing was changed.
/// Apart from `unreachable`, it fails like add_key_change().
Result<SharedKeys> change_ring_keys(const Folders& folders, const KeySet& change);

/// Lists the clients authorized in this data folder, for commands that restore or adopt a backup.
[[nodiscard]] std::vector<std::string> clients_in(const std::filesystem::path& data);
/// Prints the authorized clients and their permissions, with a reminder to review them.
void print_restored_keys(const std::filesystem::path& data);

}  // namespace anel::command

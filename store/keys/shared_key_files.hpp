// The key files in each folder of a replicated ring. They hold the last state that the node has seen, and the changes
// that `anel key` has queued for the node to publish.
//
// All functions can fail with `io_failed`. Those that write can also fail with `disk_full` or `sync_failed`.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ring/transport/key_pair.hpp"
#include "store/keys/key_files.hpp"
#include "store/keys/key_set.hpp"

namespace anel {

/// If this file exists in `.anel`, the keys come from the ring, and `.anel/clients` only mirrors them.
inline constexpr const char* shared_keys_file = "keys";
/// The folder in `.anel` with one file for each change that has not reached the servers yet.
inline constexpr const char* key_changes_folder = "key_changes";

/// Returns nullopt if the folder does not use shared keys.
/// Also fails with `folder_unusable` if the file is damaged or was written by a later release.
Result<std::optional<SharedKeys>> read_shared_keys(const Folders& folders);
/// Stores the keys durably if they have changed. Only the folder's node may call this.
Result<void> write_shared_keys(const Folders& folders, const SharedKeys& keys);
/// Makes `.anel/clients` and `.anel/server.key` match the set, for programs that read the folder.
/// Also fails like make_folder().
/// @return the names of the clients whose files were written or removed
Result<std::vector<std::string>> show_keys(const Folders& folders, const KeySet& set);
/// Copies the shared keys file, if it exists, to another `.anel` of the same ledger.
Result<void> copy_shared_keys(const Folders& from, const Folders& to);

/// Also fails like make_folder().
/// @return the name of the change
Result<std::string> add_key_change(const Folders& folders, const KeySet& change);
/// Returns the queued changes by name, oldest first. Invalid files are skipped.
Result<std::map<std::string, KeySet>> key_changes(const Folders& folders);
Result<void> remove_key_change(const Folders& folders, const std::string& name);

/// Reads the local key pair whose public key is `server`. Fails with `bad_configuration` if this machine has a
/// different pair, or with `io_failed` or `malformed` if no pair can be read.
Result<KeyPair> read_ring_pair(const Folders& folders, const std::string& server);

/// Returns the warnings recorded in this folder about nodes that reject all clients.
[[nodiscard]] std::vector<std::string> key_warnings_in(const std::filesystem::path& data);

}  // namespace anel

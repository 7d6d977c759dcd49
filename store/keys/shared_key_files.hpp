// The key files in each folder of a replicated ring. They hold the last state that the node has seen, and the changes
// that `anel key` has queued for the node to publish.
//
// All functions can fail with `io_failed`. Those that write can also fail with `disk_full` or `sync_failed`.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/protocol/certificate.hpp"
#include "ring/transport/key_pair.hpp"
#include "store/keys/key_files.hpp"

namespace anel {

// The keys of a replicated ring, stored as a single value in the engine (docs/internals/decisions/0036).
//
// Keys are only ever added and removed, and removals leave tombstones. Any two states can therefore be merged without
// losing a removal. For example, suppose that the servers are restored to a snapshot in which alice has a key. A node
// that has seen her removal merges its own state into the snapshot, so her key stays revoked.

/// How long a node may serve clients after confirming that its keys are current.
inline constexpr std::chrono::seconds key_lease{30};
/// A placeholder entry that grants no access. It keeps authentication enabled after the last client is removed.
inline constexpr std::string_view closing_entry = ".";

struct KeyEntry {
    std::string name;      ///< the client's name, or `closing_entry`
    std::string server;    ///< the ring's public key, as known to this client
    std::string rights{};  ///< `rights`, `rate` and `ids` use the same syntax as in a key file, and are empty if unset
    std::string rate{};
    std::string ids{};
    friend bool operator==(const KeyEntry&, const KeyEntry&) = default;
};
[[nodiscard]] KeyEntry entry_of(std::string name, std::string server, const ClientRights& rights);
/// Returns the contents of the entry's file in `.anel/clients`.
[[nodiscard]] Certificate certificate_of(const std::string& public_key, const KeyEntry& entry);
/// Whether the entry can be written as a line of text, and as a key file.
[[nodiscard]] bool is_well_formed(const std::string& public_key, const KeyEntry& entry);

/// A set of keys, or a change to such a set. No key is both present and removed, names are unique, and all entries have
/// the same `server`.
struct KeySet {
    std::map<std::string, KeyEntry> entries{};  ///< keyed by public key
    std::set<std::string> removed{};            ///< permanently revoked public keys
    friend bool operator==(const KeySet&, const KeySet&) = default;

    /// Whether clients need a key.
    [[nodiscard]] bool is_closed() const { return !entries.empty(); }
    /// Returns the ring's public key, or an empty string if authentication is off.
    [[nodiscard]] std::string server() const { return is_closed() ? entries.begin()->second.server : ""; }
    /// Returns the public key with this name, or an empty string if there is none.
    [[nodiscard]] std::string key_of(std::string_view name) const;
    /// Applies the removals in `other`, and then adds its entries. Skips entries that were removed here, have a
    /// duplicate name, or were issued for a different ring key.
    void merge(const KeySet& other);
};

/// The status that a node last published. As long as this entry exists, the node may be serving clients.
struct KeyHolder {
    std::uint64_t node = 0;     ///< for display only, since a partitioned node and a new node can share an id
    std::uint64_t version = 0;  ///< the version of the keys that the node enforces
    std::string status_key{};   ///< the public status key of the node's folder, if any
    std::string warning{};      ///< why the node rejects all clients; normally empty
    friend bool operator==(const KeyHolder&, const KeyHolder&) = default;
};

struct SharedKeys {
    std::uint64_t version = 0;  ///< incremented whenever `set` changes or a node starts
    KeySet set{};
    std::map<std::uint64_t, KeyHolder> nodes{};  ///< keyed by a number unique to each machine and folder
    friend bool operator==(const SharedKeys&, const SharedKeys&) = default;
};

/// docs/internals/disk-format.md describes the format.
[[nodiscard]] std::string to_text(const SharedKeys& keys);
/// Fails with `malformed`, and reports the line number.
Result<SharedKeys> parse_shared_keys(std::string_view text);

/// Formats a node's warning, prefixed with its id.
[[nodiscard]] std::string warning_of(const KeyHolder& holder);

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

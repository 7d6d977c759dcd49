// The keys of a ring on several machines, as one value that its engine stores (docs/decisions/0036).
//
// Keys are only ever added and removed, and a removed one is remembered. So any two states can be merged, and the
// result has all removals of both. For example, the servers go back to a snapshot in which alice has a key. A node that
// knows of her removal merges what it knows into that state, and she stays out.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "common/certificate.hpp"

namespace anel {

/// A node serves clients for this long after it has made sure that it has the ring's present keys.
inline constexpr std::chrono::seconds keys_hold_for{30};
/// The name of the entry that lets nobody in. It keeps a ring closed whose clients have all been removed.
inline constexpr std::string_view closing_entry = ".";

struct KeyEntry {
    std::string name;      ///< of the client, or `closing_entry`
    std::string server;    ///< the public key by which it knows the ring
    std::string rights{};  ///< this and the next two as in a key file; empty: not named
    std::string rate{};
    std::string ids{};
    friend bool operator==(const KeyEntry&, const KeyEntry&) = default;
};
[[nodiscard]] KeyEntry entry_of(std::string name, std::string server, const ClientRights& rights);
/// What the entry's file in `.anel/clients` says.
[[nodiscard]] Certificate certificate_of(const std::string& public_key, const KeyEntry& entry);
/// Whether the entry can be written as a line of text, and as a key file.
[[nodiscard]] bool is_well_formed(const std::string& public_key, const KeyEntry& entry);

/// A state, or a change to one. Invariants: no key is in both parts; names differ; all entries have the same `server`.
struct KeySet {
    std::map<std::string, KeyEntry> entries{};  ///< by their public keys
    std::set<std::string> removed{};            ///< public keys that never come back
    friend bool operator==(const KeySet&, const KeySet&) = default;

    /// Whether clients need a key.
    [[nodiscard]] bool is_closed() const { return !entries.empty(); }
    /// The ring's public key; empty: the ring is open.
    [[nodiscard]] std::string server() const { return is_closed() ? entries.begin()->second.server : ""; }
    /// The public key of the entry with this name; empty: there is none.
    [[nodiscard]] std::string key_of(std::string_view name) const;
    /// Removes what `other` has removed, and then adds its entries. Leaves out those that were removed here, whose name
    /// is taken, or that were made for another key of the ring.
    void merge(const KeySet& other);
};

/// The last report of a node that may be serving clients.
struct KeyHolder {
    std::uint64_t node = 0;     ///< its id, for people: a node that is cut off and a newcomer may have the same
    std::uint64_t version = 0;  ///< of the keys by which it serves
    std::string status_key{};   ///< the public half of its folder's key for the status; empty: it has none
    std::string warning{};      ///< why it serves nobody; empty: it serves
    friend bool operator==(const KeyHolder&, const KeyHolder&) = default;
};

struct SharedKeys {
    std::uint64_t version = 0;  ///< grows with each change of `set`, and each start of a node
    KeySet set{};
    std::map<std::uint64_t, KeyHolder> nodes{};  ///< by a number that only one folder on one machine has
    friend bool operator==(const SharedKeys&, const SharedKeys&) = default;
};

/// docs/reference/DISK.md describes this text.
[[nodiscard]] std::string to_text(const SharedKeys& keys);
/// `malformed`, with the number of the line.
[[nodiscard]] Result<SharedKeys> parse_shared_keys(std::string_view text);

/// "node 2 serves nobody: ...", for a holder that has a warning.
[[nodiscard]] std::string warning_of(const KeyHolder& holder);

}  // namespace anel

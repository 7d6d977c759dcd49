// The idempotency keys that the ledger remembers, as of the last round that this node has applied.
#pragma once

#include <map>
#include <set>
#include <span>
#include <vector>

#include "common/protocol/limits.hpp"
#include "ring/core/ledger.hpp"

namespace anel {

/// Only decided rounds add keys. When the table is full, the client with the most keys loses one: the oldest of its
/// largest scope. A client therefore gains nothing by inventing scopes. Beyond 256, its scopes count as one.
///
/// For example, alice has 10 keys and the gateway has 99,990, most of them for its token "shop". Whoever adds the next
/// key, "shop" loses its oldest. Alice loses none until she has half of the table.
class IdempotencyTable {
public:
    explicit IdempotencyTable(std::size_t capacity = limits::idempotency_keys_max) : capacity_{capacity} {}
    IdempotencyTable(IdempotencyTable&&) = default;  // not copyable, because the entries point to each other
    IdempotencyTable& operator=(IdempotencyTable&&) = default;
    ~IdempotencyTable() = default;

    /// Returns the key with this id, whatever its body was, or null.
    [[nodiscard]] const StoredKey* find(const KeyDigest& digest) const;
    [[nodiscard]] std::size_t size() const { return entries_.size(); }
    /// Returns true if new keys evict old ones. Until then, the table has every key that was ever added.
    [[nodiscard]] bool is_full() const { return size() >= capacity_; }
    /// Returns the key that the next new key will evict, or null if the table is not full.
    [[nodiscard]] const StoredKey* next_to_evict() const;
    /// Returns the time after which no sender's key has been evicted, or is next to be. It is 0 until the table fills up.
    [[nodiscard]] WallTime window_start_us() const { return window_start_us_; }
    /// Returns all keys. Those of each scope are listed oldest first, so that reset() rebuilds the same table.
    [[nodiscard]] std::vector<StoredKey> all() const;

    /// Adds the keys of a round, except those that nobody can repeat.
    void add(std::span<const StoredKey> keys);
    void reset(const Snapshot& snapshot);

private:
    struct Entry {
        StoredKey key;
        mutable const Entry* newer = nullptr;  ///< the next key of the same scope
        bool operator<(const Entry& other) const { return key.digest.id() < other.key.digest.id(); }
    };
    /// The number of keys and the name of each client or scope, so the largest comes last.
    using Ranking = std::set<std::pair<std::size_t, std::uint32_t>>;
    struct Scope {
        std::size_t size = 0;
        const Entry* oldest = nullptr;
        const Entry* newest = nullptr;
    };
    struct Client {
        std::size_t size = 0;
        std::map<std::uint32_t, Scope> scopes;
        Ranking ranking;
    };

    void insert(StoredKey key);
    /// @param key  the oldest of its scope
    void evict(StoredKey key);

    std::size_t capacity_;
    std::set<Entry> entries_;  ///< not a hash table, because clients could choose keys that share a bucket
    std::map<std::uint32_t, Client> clients_;
    Ranking ranking_;
    WallTime window_start_us_ = 0;
};

}  // namespace anel

// The idempotency keys that the ledger remembers, as of the last round that this node has applied.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>

#include "ring/core/config.hpp"
#include "ring/core/recent_keys.hpp"

namespace anel {

/// Only decided rounds add keys. A key stays for as long as one of these holds:
///
/// 1. It is *recent*: among the last 100,000, or younger than two minutes. Age is measured on this node's monotonic
///    clock, so nodes may forget a key at different times, and a wrong date changes nothing.
/// 2. It is within its sender's *share* of 100,000 places. When these are taken, the client with the most places loses
///    one: the oldest of its largest scope. A client therefore gains nothing by inventing scopes. Beyond 256, its
///    scopes count as one.
///
/// For example, alice sent 10 keys yesterday, and the gateway's token "shop" now sends 10,000 a second. The table has
/// the last two minutes of "shop", and alice's 10 keys.
class IdempotencyTable {
public:
    /// @param seed  see RecentKeys
    explicit IdempotencyTable(IdempotencyLimits limits = {}, std::uint64_t seed = 0)
        : limits_{limits}, seed_{seed}, recent_{seed} {}
    IdempotencyTable(IdempotencyTable&&) noexcept = default;  // not copyable, because the entries point to each other
    IdempotencyTable& operator=(IdempotencyTable&&) = default;
    ~IdempotencyTable() = default;

    /// Returns the newest key with this id, whatever its body was, or null.
    [[nodiscard]] const StoredKey* find(const KeyDigest& digest) const;
    [[nodiscard]] std::size_t size() const { return recent_.size() + older_.size(); }
    /// Returns the bytes that the keys beyond the last 100,000 take in a checkpoint.
    [[nodiscard]] std::size_t surplus_bytes() const {
        return (size() - std::min(size(), limits_.keys_min)) * sizeof(StoredKey);
    }
    /// Returns false while the table is certain to have every key that was ever added.
    [[nodiscard]] bool may_forget() const { return places_ >= limits_.keys_min; }
    /// Returns how many more keys this node accepts from all senders together, until some expire.
    [[nodiscard]] std::size_t room() const;
    /// Returns true if the sender of this key may add it. A scope may have eight times as many recent keys as the table
    /// has room for, and a client sixteen times, so neither can fill the table (see may_add_session()).
    /// @param reserved  room that is not available
    [[nodiscard]] bool has_room_for(const KeyDigest& digest, std::size_t reserved = 0) const;
    /// Returns the time after which no sender's key has been evicted, or is next to be. It is 0 until may_forget().
    [[nodiscard]] WallTime window_start_us() const { return window_start_us_; }
    /// Returns all keys in the order of their messages. The recent ones are shared with the table, not copied.
    [[nodiscard]] SharedQueue<StoredKey> all() const;

    /// Adds the keys of a round, except those that nobody can repeat.
    void add(std::span<const StoredKey> keys, Instant now);
    void clear() { *this = IdempotencyTable{limits_, seed_}; }
    void reset(const Snapshot& snapshot, Instant now);
    /// Forgets a limited number of keys that are no longer recent.
    void expire(Instant now);
    /// Returns when expire() next has something to do.
    [[nodiscard]] std::optional<Instant> next_expiry() const;

private:
    struct Entry {
        StoredKey key;
        mutable const Entry* newer = nullptr;  ///< the next key of the same scope
        bool operator<(const Entry& other) const { return key.digest.id() < other.key.digest.id(); }
    };
    /// The number of places and the name of each client or scope, so the largest comes last.
    using Ranking = std::set<std::pair<std::size_t, std::uint32_t>>;
    struct Scope {
        std::size_t places = 0;
        std::size_t recent = 0;
        std::size_t older = 0;  ///< keys in `older_`, which take the places that the recent keys leave free
        const Entry* oldest = nullptr;
        const Entry* newest = nullptr;
    };
    struct Client {
        std::size_t places = 0;
        std::size_t recent = 0;
        std::map<std::uint32_t, Scope> scopes;
        Ranking ranking;
        /// Returns the name under which keys of this scope are counted.
        [[nodiscard]] std::uint32_t counted_as(std::uint32_t scope) const;
    };
    /// Consecutive recent keys that have about the same age.
    struct Cohort {
        Instant expires_at;
        std::size_t count = 0;
    };

    [[nodiscard]] bool is_due(Instant now) const { return next_expiry().value_or(Instant::max()) <= now; }
    /// Accounts for the next recent key.
    void count(const KeyDigest& digest, Instant stored_at);
    /// Takes a place from the largest scope of the largest client.
    void take_place();
    void retire_oldest();
    /// Evicts the older keys that have no place, and forgets a scope or client that has nothing left.
    void trim(std::uint32_t client_name, std::uint32_t scope_name);

    IdempotencyLimits limits_;
    std::uint64_t seed_;
    RecentKeys recent_;
    std::deque<Cohort> cohorts_;
    std::multiset<Entry> older_;  ///< keys that are no longer recent, but have a place
    std::size_t places_ = 0;
    std::map<std::uint32_t, Client> clients_;
    Ranking ranking_;
    WallTime window_start_us_ = 0;
};

}  // namespace anel

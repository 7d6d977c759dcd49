// The newest idempotency keys of all senders, in the order of their messages.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "ring/core/ledger.hpp"

namespace anel {

/// A queue with a hash index, which takes about 80 bytes per key. The index is split into shards that grow and shrink
/// one at a time, so that no call holds up the token.
class RecentKeys {
public:
    /// @param seed  a secret, without which clients could choose keys that collide
    explicit RecentKeys(std::uint64_t seed, SharedQueue<StoredKey> keys = {});

    [[nodiscard]] const SharedQueue<StoredKey>& all() const { return keys_; }
    [[nodiscard]] std::size_t size() const { return keys_.size(); }
    /// Returns the newest key with this id, or null.
    [[nodiscard]] const StoredKey* find(const KeyDigest& digest) const;

    void push(const StoredKey& key);
    /// Removes the oldest key.
    StoredKey pop();

private:
    /// The number of a key, modulo 2^31, with the top bit set. An empty slot is 0.
    using Slot = std::uint32_t;
    static constexpr Slot used = Slot{1} << 31U;
    /// A hash table with linear probing, which always has an empty slot.
    struct Shard {
        std::vector<Slot> slots = std::vector<Slot>(1);
        std::size_t count = 0;
        [[nodiscard]] std::size_t after(std::size_t at) const { return at + 1 < slots.size() ? at + 1 : 0; }
    };

    [[nodiscard]] std::uint64_t hash_of(const KeyDigest& digest) const;
    [[nodiscard]] std::size_t shard_of(const KeyDigest& digest) const { return hash_of(digest) % shards_.size(); }
    [[nodiscard]] const KeyDigest& digest_in(Slot slot) const { return key_in(slot).digest; }
    [[nodiscard]] const StoredKey& key_in(Slot slot) const { return keys_[(slot - first_) % used]; }
    /// Returns the position of the slot that has this id, or else of the empty slot that it would get.
    [[nodiscard]] std::size_t place_of(const Shard& shard, const KeyDigest& digest) const;
    void add_to_index(std::size_t index);
    /// Gives the shard 1.8 slots per key.
    void rehash(Shard& shard) const;

    std::uint64_t seed_;
    SharedQueue<StoredKey> keys_;
    std::uint32_t first_ = 0;  ///< the number of the oldest key
    std::array<Shard, 64> shards_;
};

}  // namespace anel

#include "ring/core/recent_keys.hpp"

#include <utility>

namespace anel {

RecentKeys::RecentKeys(std::uint64_t seed, SharedQueue<StoredKey> keys) : seed_{seed}, keys_{std::move(keys)} {
    for (auto& shard : shards_) shard.slots.resize(1 + size() / shards_.size() * 3 / 2);
    for (std::size_t index = 0; index < size(); ++index) add_to_index(index);
}

/// An id is part of a SHA-256 already, so one multiplication is enough to mix in the seed.
std::uint64_t RecentKeys::hash_of(const KeyDigest& digest) const {
    const std::uint64_t product = (digest.id_low ^ seed_) * 0x9e3779b97f4a7c15U;
    return product ^ (product >> 32U);
}

std::size_t RecentKeys::place_of(const Shard& shard, const KeyDigest& digest) const {
    std::size_t at = (hash_of(digest) >> 32U) * shard.slots.size() >> 32U;
    while (shard.slots[at] != 0 && digest_in(shard.slots[at]).id() != digest.id()) at = shard.after(at);
    return at;
}

const StoredKey* RecentKeys::find(const KeyDigest& digest) const {
    const auto& shard = shards_.at(shard_of(digest));
    const auto slot = shard.slots[place_of(shard, digest)];
    return slot == 0 ? nullptr : &key_in(slot);
}

void RecentKeys::push(const StoredKey& key) {
    keys_.push_back(key);
    add_to_index(size() - 1);
}

void RecentKeys::add_to_index(std::size_t index) {
    const auto& digest = keys_[index].digest;
    auto& shard = shards_.at(shard_of(digest));
    if (4 * (shard.count + 1) > 3 * shard.slots.size()) rehash(shard);
    auto& slot = shard.slots[place_of(shard, digest)];
    if (slot == 0) ++shard.count;
    slot = static_cast<Slot>(first_ + index) | used;
}

StoredKey RecentKeys::pop() {
    const StoredKey oldest = keys_[0];
    auto& shard = shards_.at(shard_of(oldest.digest));
    // The slot belongs to a newer key if the id was used again.
    if (auto at = place_of(shard, oldest.digest); shard.slots[at] == (first_ | used)) {
        shard.slots[at] = 0;
        --shard.count;
        // A search stops at an empty slot, so the keys behind this one must be placed again.
        for (at = shard.after(at); shard.slots[at] != 0; at = shard.after(at)) {
            const auto moved = std::exchange(shard.slots[at], 0);
            shard.slots[place_of(shard, digest_in(moved))] = moved;
        }
        if (4 * (shard.count + 2) < shard.slots.size()) rehash(shard);
    }
    keys_.pop_front();
    ++first_;
    return oldest;
}

void RecentKeys::rehash(Shard& shard) const {
    for (const auto slot : std::exchange(shard.slots, std::vector<Slot>((shard.count + 2) * 9 / 5))) {
        if (slot != 0) shard.slots[place_of(shard, digest_in(slot))] = slot;
    }
}

}  // namespace anel

#include "ring/core/idempotency_table.hpp"

namespace anel {
namespace {

/// Scopes never expire, so with one for each key, no sender would have room for a second key.
constexpr std::size_t scopes_per_client_max = 256;
constexpr std::uint32_t overflow_scope = UINT32_MAX;  // all() lists it last, so reset() assigns the same scopes

/// Sets the size of a client or scope, and updates its place in the ranking.
void resize(auto& group, std::size_t size, auto& ranking, std::uint32_t name) {
    ranking.erase({group.size, name});
    group.size = size;
    if (size > 0) ranking.emplace(size, name);
}

}  // namespace

const StoredKey* IdempotencyTable::find(const KeyDigest& digest) const {
    Entry wanted;
    wanted.key.digest = digest;
    const auto found = entries_.find(wanted);
    return found == entries_.end() ? nullptr : &found->key;
}

const StoredKey* IdempotencyTable::next_to_evict() const {
    if (!is_full()) return nullptr;
    const auto& client = clients_.at(ranking_.rbegin()->second);
    return &client.scopes.at(client.ranking.rbegin()->second).oldest->key;
}

std::vector<StoredKey> IdempotencyTable::all() const {
    std::vector<StoredKey> keys;
    keys.reserve(size());
    for (const auto& [client_name, client] : clients_) {
        for (const auto& [scope_name, scope] : client.scopes) {
            for (const auto* entry = scope.oldest; entry != nullptr; entry = entry->newer) keys.push_back(entry->key);
        }
    }
    return keys;
}

void IdempotencyTable::add(std::span<const StoredKey> keys) {
    for (const auto& key : keys) {
        // A known key can only come again if a salvage has skipped the rounds that evicted it.
        if (!key.digest.is_repeatable() || find(key.digest) != nullptr) continue;
        if (const auto* victim = next_to_evict()) evict(*victim);
        insert(key);
        window_start_us_ = std::min(window_start_us_, key.wall_us);  // a wrong clock may have been set back
        if (const auto* next = next_to_evict()) window_start_us_ = std::max(window_start_us_, next->wall_us);
    }
}

void IdempotencyTable::reset(const Snapshot& snapshot) {
    *this = IdempotencyTable{capacity_};
    add(snapshot.keys);
    window_start_us_ = snapshot.window_start_us;
    if (window_start_us_ != 0 || !is_full()) return;
    // Older checkpoints lack that time, but each evicted key was older than all that are left of its scope.
    for (const auto& [client_name, client] : clients_) {
        for (const auto& [scope_name, scope] : client.scopes)
            window_start_us_ = std::max(window_start_us_, scope.oldest->key.wall_us);
    }
}

void IdempotencyTable::insert(StoredKey key) {
    auto& client = clients_[key.digest.client];
    if (client.scopes.size() >= scopes_per_client_max && !client.scopes.contains(key.digest.scope))
        key.digest.scope = overflow_scope;
    const auto* entry = &*entries_.insert(Entry{key}).first;
    auto& scope = client.scopes[key.digest.scope];
    if (scope.size == 0) scope.oldest = entry;
    else scope.newest->newer = entry;
    scope.newest = entry;
    resize(scope, scope.size + 1, client.ranking, key.digest.scope);
    resize(client, client.size + 1, ranking_, key.digest.client);
}

void IdempotencyTable::evict(StoredKey key) {
    auto& client = clients_.at(key.digest.client);
    auto& scope = client.scopes.at(key.digest.scope);
    scope.oldest = scope.oldest->newer;
    entries_.erase(Entry{key});
    resize(scope, scope.size - 1, client.ranking, key.digest.scope);
    resize(client, client.size - 1, ranking_, key.digest.client);
    if (scope.size == 0) client.scopes.erase(key.digest.scope);
    if (client.size == 0) clients_.erase(key.digest.client);
}

}  // namespace anel

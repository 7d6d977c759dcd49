#include "ring/core/idempotency_table.hpp"

namespace anel {
namespace {

/// Scopes never expire, so with one for each key, no sender would have room for a second key.
constexpr std::size_t scopes_per_client_max = 256;
constexpr std::uint32_t overflow_scope = UINT32_MAX;
constexpr std::size_t expired_per_call = 1024;
/// Ages are counted in ticks, which are seconds by default. A key stays a few ticks longer than promised, because its
/// ack comes after a sync.
constexpr std::int64_t ticks_per_window = 120;
constexpr std::int64_t ticks_kept = ticks_per_window + 5;

/// Sets the places of a client or scope, and updates its position in the ranking.
void resize(auto& group, std::size_t places, auto& ranking, std::uint32_t name) {
    ranking.erase({group.places, name});
    group.places = places;
    if (places > 0) ranking.emplace(places, name);
}

/// Checkpoints of version 2.0 list the keys by sender.
SharedQueue<StoredKey> in_order(const SharedQueue<StoredKey>& keys) {
    for (std::size_t index = 1; index < keys.size(); ++index) {
        if (keys[index - 1].first <= keys[index].first) continue;
        auto sorted = keys.to_vector();
        std::ranges::stable_sort(sorted, {}, &StoredKey::first);
        return SharedQueue<StoredKey>{sorted};
    }
    return keys;
}

}  // namespace

std::uint32_t IdempotencyTable::Client::counted_as(std::uint32_t scope) const {
    return scopes.size() < scopes_per_client_max || scopes.contains(scope) ? scope : overflow_scope;
}

const StoredKey* IdempotencyTable::find(const KeyDigest& digest) const {
    if (const auto* key = recent_.find(digest)) return key;
    Entry wanted;
    wanted.key.digest = digest;
    const auto [first, end] = older_.equal_range(wanted);
    return first == end ? nullptr : &std::prev(end)->key;
}

std::size_t IdempotencyTable::room() const {
    const auto most = std::min(limits_.keys_max, limits_.keys_affordable);
    return most - std::min(most, recent_.size());
}

bool IdempotencyTable::has_room_for(const KeyDigest& digest, std::size_t reserved) const {
    if (!digest.is_repeatable()) return true;
    const auto left = room() - std::min(room(), reserved);
    const auto found = clients_.find(digest.client);
    if (found == clients_.end()) return left > 0;
    const auto& client = found->second;
    const auto scope = client.scopes.find(client.counted_as(digest.scope));
    return client.recent < 16 * left && (scope == client.scopes.end() || scope->second.recent < 8 * left);
}

SharedQueue<StoredKey> IdempotencyTable::all() const {
    std::vector<const StoredKey*> older;
    older.reserve(older_.size());
    for (const auto& entry : older_) older.push_back(&entry.key);
    std::ranges::sort(older, std::greater{}, &StoredKey::first);
    auto keys = recent_.all();
    for (const auto* key : older) keys.push_front(*key);
    return keys;
}

void IdempotencyTable::add(std::span<const StoredKey> keys, Instant now) {
    // A known key comes again if the round's writer has forgotten it before us.
    for (auto key : keys) {
        if (!key.digest.is_repeatable()) continue;
        key.digest.scope = clients_[key.digest.client].counted_as(key.digest.scope);
        recent_.push(key);
        count(key.digest, now);
        // No writer stores more keys than this within the window, so a quick replay does not need more memory.
        if (recent_.size() > limits_.keys_max || is_due(now)) retire_oldest();
        window_start_us_ = std::min(window_start_us_, key.wall_us);  // a wrong clock may have been set back
        if (may_forget()) window_start_us_ = std::max(window_start_us_, recent_.all()[0].wall_us);
    }
}

/// The last key counts as new. The ages of the others come from the times of their rounds, without any step that could
/// be a jump of the clock.
void IdempotencyTable::reset(const Snapshot& snapshot, Instant now) {
    clear();
    recent_ = RecentKeys{seed_, in_order(snapshot.keys)};
    const auto& keys = recent_.all();
    const auto step_to = [&](std::size_t index) {
        const auto step = keys[index].wall_us - keys[std::max<std::size_t>(index, 1) - 1].wall_us;
        return Duration{step > 0 && Duration{step} <= limits_.window / ticks_per_window ? step : 0};
    };
    auto stored_at = now;
    for (std::size_t index = 0; index < keys.size(); ++index) stored_at -= step_to(index);
    window_start_us_ = snapshot.window_start_us;
    // Older checkpoints lack that time, but each evicted key was older than all that are left of its scope.
    const bool lacks_start = window_start_us_ == 0 && keys.size() >= limits_.keys_min;
    for (std::size_t index = 0; index < keys.size(); ++index) {
        const auto& digest = keys[index].digest;
        if (lacks_start && !clients_[digest.client].scopes.contains(digest.scope))
            window_start_us_ = std::max(window_start_us_, keys[index].wall_us);
        count(digest, stored_at += step_to(index));
    }
}

std::optional<Instant> IdempotencyTable::next_expiry() const {
    return recent_.size() > limits_.keys_min ? std::optional{cohorts_.front().expires_at} : std::nullopt;
}

void IdempotencyTable::expire(Instant now) {
    for (auto left = expired_per_call; left > 0 && is_due(now); --left) retire_oldest();
}

void IdempotencyTable::count(const KeyDigest& digest, Instant stored_at) {
    const auto tick = limits_.window / ticks_per_window;
    const auto expires_at = stored_at + ticks_kept * tick;
    if (cohorts_.empty() || cohorts_.back().expires_at < expires_at) cohorts_.push_back({expires_at + tick});
    ++cohorts_.back().count;
    auto& client = clients_[digest.client];
    auto& scope = client.scopes[digest.scope];
    ++client.recent;
    ++scope.recent;
    if (!may_forget()) ++places_;
    else if (ranking_.rbegin()->second != digest.client || client.ranking.rbegin()->second != digest.scope)
        take_place();
    else return trim(digest.client, digest.scope);  // the scope would take a place from itself
    resize(scope, scope.places + 1, client.ranking, digest.scope);
    resize(client, client.places + 1, ranking_, digest.client);
}

void IdempotencyTable::take_place() {
    const auto client_name = ranking_.rbegin()->second;
    auto& client = clients_.at(client_name);
    const auto scope_name = client.ranking.rbegin()->second;
    auto& scope = client.scopes.at(scope_name);
    resize(scope, scope.places - 1, client.ranking, scope_name);
    resize(client, client.places - 1, ranking_, client_name);
    trim(client_name, scope_name);
}

void IdempotencyTable::retire_oldest() {
    const auto key = recent_.pop();
    window_start_us_ = std::max(window_start_us_, recent_.all()[0].wall_us);
    if (--cohorts_.front().count == 0) cohorts_.pop_front();
    auto& client = clients_.at(key.digest.client);
    auto& scope = client.scopes.at(key.digest.scope);
    --client.recent;
    if (--scope.recent < scope.places) {
        const auto* entry = &*older_.insert(Entry{key});
        if (scope.older++ == 0) scope.oldest = entry;
        else scope.newest->newer = entry;
        scope.newest = entry;
    }
    trim(key.digest.client, key.digest.scope);
}

void IdempotencyTable::trim(std::uint32_t client_name, std::uint32_t scope_name) {
    auto& client = clients_.at(client_name);
    auto& scope = client.scopes.at(scope_name);
    for (; scope.older > 0 && scope.older + scope.recent > scope.places; --scope.older) {
        auto oldest = older_.lower_bound(*scope.oldest);
        while (&*oldest != scope.oldest) ++oldest;
        scope.oldest = oldest->newer;
        older_.erase(oldest);
    }
    if (scope.places + scope.recent == 0) client.scopes.erase(scope_name);
    if (client.scopes.empty()) clients_.erase(client_name);
}

}  // namespace anel

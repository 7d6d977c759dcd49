#include "ring/core/sessions.hpp"

namespace anel {
namespace {

constexpr WallTime minute_us = 60'000'000;

}  // namespace

const SessionEntry* SessionTable::find(std::string_view client_id) const {
    const auto found = by_id_.find(client_id);
    return found == by_id_.end() ? nullptr : &found->second.entry->second;
}

std::size_t SessionTable::size_of(std::string_view family) const {
    const auto found = families_.find(family);
    return found == families_.end() ? 0 : found->second;
}

void SessionTable::change(const SessionChange& change) {
    const auto family = family_of(change.client_id);
    const auto found = by_id_.find(change.client_id);
    if (found == by_id_.end()) {
        if (!change.session) return;
        entries_.emplace_back(change.client_id, *change.session);
        track(by_id_[entries_.back().first] = {std::prev(entries_.end())});
        if (!family.empty()) ++families_[std::string{family}];
        return;
    }
    const auto entry = found->second.entry;
    untrack(found->second);
    if (!change.session || change.session->session_epoch != entry->second.session_epoch) end(*entry, change.session);
    if (!change.session) {
        if (const auto counted = families_.find(family); counted != families_.end() && --counted->second == 0) {
            families_.erase(counted);
        }
        by_id_.erase(found);
        entries_.erase(entry);
        return;
    }
    entry->second = *change.session;
    entries_.splice(entries_.end(), entries_, entry);
    track(found->second);
}

void SessionTable::track(Position& position) {
    const auto& session = position.entry->second;
    if (session.is_ephemeral) position.ephemeral = ephemeral_.insert(ephemeral_.end(), &*position.entry);
    else ++resumable_[session.wall_us / minute_us];
}

void SessionTable::untrack(const Position& position) {
    const auto& session = position.entry->second;
    if (session.is_ephemeral) {
        ephemeral_.erase(position.ephemeral);
        return;
    }
    const auto counted = resumable_.find(session.wall_us / minute_us);
    if (--counted->second == 0) resumable_.erase(counted);
}

std::size_t SessionTable::resumable_since(WallTime time) const {
    std::size_t sum = 0;
    for (auto one = resumable_.lower_bound(time / minute_us); one != resumable_.end(); ++one) sum += one->second;
    return sum;
}

/// @param heir  the session that replaces this one, or nullopt if it was retired or its client sent `bye`
void SessionTable::end(Entry entry, const std::optional<SessionEntry>& heir) {
    // The old client instance may have written messages in the round that replaced it. Include those in its final
    // state.
    if (heir && heir->inherited > entry.second.last) {
        entry.second.last = heir->inherited;
        entry.second.sequence = heir->sequence;
        entry.second.round = heir->round;
        entry.second.hash = heir->hash;
    }
    ended_.push_back(std::move(entry));
}

void SessionTable::reset(const Snapshot& snapshot) {
    families_.clear();
    by_id_.clear();
    ephemeral_.clear();
    resumable_.clear();
    entries_.clear();
    for (const auto& [client_id, session] : snapshot.sessions) change({client_id, session, {}});
}

}  // namespace anel

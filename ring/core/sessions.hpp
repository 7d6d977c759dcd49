// The state of every client session, as of the last round that this node has applied.
#pragma once

#include <list>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "ring/core/ledger.hpp"

namespace anel {

/// Returns a client id's family, which is the part up to and including the first slash. For example, the family of
/// "alice/7" is "alice/". The family is empty if the id has no slash.
[[nodiscard]] inline std::string_view family_of(std::string_view client_id) {
    return client_id.substr(0, client_id.find('/') + 1);
}

/// Returns true if there is room for another session. Clients with the same id prefix may use at most eight times as
/// many slots as remain free, so they cannot fill the whole table (dynamic thresholds, Choudhury and Hahne, 1998).
///
/// For example, "alice/..." can use 88,889 of 100,000 slots, and "bob/..." can then still use 9,877.
/// @param of_family  the number of existing sessions in the new session's family
[[nodiscard]] constexpr bool may_add_session(std::size_t sessions, std::size_t of_family, std::size_t limit) {
    return sessions < limit && of_family < 8 * (limit - sessions);
}

/// Every node keeps the complete session table, and only decided rounds change it. Invariants:
/// 1. There is at most one entry per client id.
/// 2. Entries are ordered by their last change, oldest first.
class SessionTable {
public:
    using Entry = std::pair<std::string, SessionEntry>;

    [[nodiscard]] const SessionEntry* find(std::string_view client_id) const;
    [[nodiscard]] std::size_t size() const { return by_id_.size(); }
    /// Returns the number of sessions in a family (see family_of()), or 0 if `family` is empty.
    [[nodiscard]] std::size_t size_of(std::string_view family) const;
    /// Returns all sessions, least recently used first.
    [[nodiscard]] const std::list<Entry>& by_idleness() const { return entries_; }
    /// Returns the ephemeral sessions, least recently used first.
    [[nodiscard]] const std::list<const Entry*>& ephemeral() const { return ephemeral_; }
    /// Returns how many sessions are not ephemeral, and were last used in the minute of `time` or later.
    [[nodiscard]] std::size_t resumable_since(WallTime time) const;

    void change(const SessionChange& change);
    void reset(const Snapshot& snapshot);

    /// Returns the final state of each session that has ended since forget_ended().
    [[nodiscard]] const std::vector<Entry>& ended() const { return ended_; }
    void forget_ended() { ended_.clear(); }

private:
    struct Position {
        std::list<Entry>::iterator entry;
        std::list<const Entry*>::iterator ephemeral{};  ///< only valid if the session is ephemeral
    };

    void track(Position& position);
    void untrack(const Position& position);
    void end(Entry entry, const std::optional<SessionEntry>& heir);

    std::list<Entry> entries_;
    std::list<const Entry*> ephemeral_;
    std::map<std::int64_t, std::size_t> resumable_;  ///< counts the other sessions by the minute of their last use
    std::map<std::string, std::size_t, std::less<>> families_;
    std::vector<Entry> ended_;
    std::unordered_map<std::string_view, Position> by_id_;  ///< keys point into entries_
};

}  // namespace anel

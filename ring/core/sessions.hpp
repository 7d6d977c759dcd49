// What the ledger knows of every client id, as of the last round that this node has applied.
#pragma once

#include <list>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "ring/core/ledger.hpp"

namespace anel {

/// What a client id has in common with the other ids of its key: "alice/" of "alice/7". Empty if it has no slash.
[[nodiscard]] inline std::string_view family_of(std::string_view client_id) {
    return client_id.substr(0, client_id.find('/') + 1);
}

/// Whether the table may grow by one session. A family stops growing when it has eight times as many sessions as there
/// are free slots, so it cannot shut other clients out (dynamic thresholds, Choudhury and Hahne, 1998).
///
/// For example, of 100,000 slots "alice/..." can take 88,889. Then "bob/..." can still take 9,877 of the rest.
/// @param of_family  how many of the `sessions` belong to the family of the new one
[[nodiscard]] constexpr bool may_add_session(std::size_t sessions, std::size_t of_family, std::size_t limit) {
    return sessions < limit && of_family < 8 * (limit - sessions);
}

/// The session table. Every node has all of it, and only decided rounds change it. Invariants:
/// 1. A client id has one entry at most.
/// 2. The list is in the order of last changes. The session that was idle for longest comes first.
class SessionTable {
public:
    using Entry = std::pair<std::string, SessionEntry>;

    [[nodiscard]] const SessionEntry* find(std::string_view client_id) const;
    [[nodiscard]] std::size_t size() const { return by_id_.size(); }
    /// How many sessions a family has (family_of()); 0 for the empty one.
    [[nodiscard]] std::size_t size_of(std::string_view family) const;
    /// The session that was idle for longest comes first. For choosing which one retires, and for checkpoints.
    [[nodiscard]] const std::list<Entry>& by_idleness() const { return entries_; }
    /// The sessions of nodes' own clients. They are few.
    [[nodiscard]] const std::set<std::string>& anonymous() const { return anonymous_; }

    void change(const SessionChange& change);
    void reset(const Snapshot& snapshot);

    /// The sessions that have ended since forget_ended(), each as it was at its end.
    [[nodiscard]] const std::vector<Entry>& ended() const { return ended_; }
    void forget_ended() { ended_.clear(); }

private:
    void end(Entry entry, const std::optional<SessionEntry>& heir);

    std::list<Entry> entries_;
    std::set<std::string> anonymous_;
    std::map<std::string, std::size_t, std::less<>> families_;
    std::vector<Entry> ended_;
    std::unordered_map<std::string_view, std::list<Entry>::iterator> by_id_;  ///< keys point into entries_
};

}  // namespace anel

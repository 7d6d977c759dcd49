#include "ring/core/token/results.hpp"

#include <algorithm>

namespace anel {
namespace {

/// Keeps merged results small: a member that waits for one round is sent the whole result that contains it.
constexpr std::size_t merged_changes_max = 16;

/// Whether a later change of each session would make this result's changes redundant. It would not if the session
/// begins or ends here, or if a node's own client needs the sequence of each message.
bool only_advances_sessions(const RoundResult& result) {
    return std::ranges::all_of(result.changes, [](const SessionChange& change) {
        return change.session && change.session->birth < change.session->round && change.each.empty();
    });
}

}  // namespace

bool merge(RoundResult& result, const RoundResult& next) {
    if (result.segment != next.segment || result.changes.size() + next.changes.size() > merged_changes_max)
        return false;
    if (!only_advances_sessions(result) || !only_advances_sessions(next)) return false;
    for (const auto& change : next.changes) {
        // The last change comes last, so that all members agree on which session was idle for longest.
        std::erase_if(result.changes, [&](const SessionChange& old) { return old.client_id == change.client_id; });
        result.changes.push_back(change);
    }
    result.round = next.round;
    result.rounds += next.rounds;
    result.count += next.count;
    result.wall_us = next.wall_us;
    result.output_bytes += next.output_bytes;
    return true;
}

RoundResult without_applied_changes(RoundResult result, Round applied) {
    std::erase_if(result.changes,
                  [&](const SessionChange& change) { return change.session && change.session->round <= applied; });
    return result;
}

}  // namespace anel

#include "ring/core/token/results.hpp"

#include <algorithm>

namespace anel {
namespace {

/// Keeps merged results small: a member that waits for one round is sent the whole result that contains it.
constexpr std::size_t merged_weight_max = 16;

/// Whether a later change of each session can take the place of this result's changes. It cannot if the session begins
/// or ends here.
bool only_advances_sessions(const RoundResult& result) {
    return std::ranges::all_of(result.changes, [](const SessionChange& change) {
        return change.session && change.session->birth < change.session->round;
    });
}

}  // namespace

std::size_t weight_of(const RoundResult& result) {
    std::size_t weight = 0;
    for (const auto& change : result.changes) weight += std::max<std::size_t>(1, change.runs.size());
    return std::max<std::size_t>(1, weight);
}

bool merge(RoundResult& result, const RoundResult& next) {
    if (result.segment != next.segment || weight_of(result) + weight_of(next) > merged_weight_max) return false;
    if (!only_advances_sessions(result) || !only_advances_sessions(next)) return false;
    for (const auto& change : next.changes) {
        const auto old = std::ranges::find(result.changes, change.client_id, &SessionChange::client_id);
        if (old == result.changes.end()) {
            result.changes.push_back(change);
            continue;
        }
        old->session = change.session;
        for (const auto& run : change.runs) append_run(old->runs, run);
        // The last change comes last, so that all members agree on which session was idle for longest.
        std::rotate(old, std::next(old), result.changes.end());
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

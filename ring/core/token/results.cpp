#include "ring/core/token/results.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace anel {
namespace {

/// Returns true if no session starts or ends in this result, which is required for merging it with another result.
bool only_advances_sessions(const RoundResult& result) {
    return std::ranges::all_of(result.changes, [](const SessionChange& change) {
        return change.session && change.session->session_epoch < change.session->round;
    });
}

}  // namespace

std::size_t weight_of(const RoundResult& result) {
    std::size_t weight = result.keys.size();
    for (const auto& change : result.changes) weight += std::max<std::size_t>(1, change.runs.size());
    return std::max<std::size_t>(1, weight);
}

bool merge(RoundResult& result, const RoundResult& next) {
    if (result.segment != next.segment) return false;
    if (!only_advances_sessions(result) || !only_advances_sessions(next)) return false;
    // build_round() sorts these changes by client id, which allows a binary search.
    if (!std::ranges::is_sorted(next.changes, {}, &SessionChange::client_id)) return false;
    auto newer = next.changes;
    for (auto& old : result.changes) {
        const auto change = std::ranges::lower_bound(newer, old.client_id, {}, &SessionChange::client_id);
        if (change == newer.end() || change->client_id != old.client_id) continue;
        old.session.reset();  // mark the old change for removal below
        // Sequence ranges (runs) are matched to messages by counting back from the client's last message. If the newer
        // change has no ranges, the older ones would be matched to the wrong messages, so drop them.
        if (change->runs.empty()) continue;
        for (const auto& run : change->runs) append_run(old.runs, run);
        change->runs = std::move(old.runs);
    }
    // Keep the changes in chronological order, so that all members agree on the least recently used session.
    std::erase_if(result.changes, [](const SessionChange& change) { return !change.session; });
    std::ranges::move(newer, std::back_inserter(result.changes));
    result.keys.insert(result.keys.end(), next.keys.begin(), next.keys.end());
    result.round = next.round;
    result.rounds += next.rounds;
    result.count += next.count;
    result.wall_us = next.wall_us;
    result.output_bytes += next.output_bytes;
    return true;
}

RoundResult rest_after(const Tip& applied, const RoundResult& result) {
    const auto rounds = result.round.value - applied.round.value;
    if (rounds >= result.rounds) return result;
    const auto first = applied.sequence.next();
    RoundResult rest{.segment = result.segment,
                     .round = result.round,
                     .first = first,
                     .count = result.first.value + result.count - first.value,
                     .wall_us = result.wall_us,
                     .output_bytes = result.output_bytes / result.rounds * rounds,  // an estimate is enough
                     .changes = {},
                     .rounds = rounds};
    for (const auto& [client_id, session, runs] : result.changes) {
        if (session && session->round <= applied.round) continue;
        const auto news =
            std::ranges::partition_point(runs, [&](const SequenceRun& run) { return run.end() <= first; });
        rest.changes.push_back({client_id, session, {news, runs.end()}});
    }
    rest.keys.assign(std::ranges::upper_bound(result.keys, applied.round, {}, &StoredKey::round), result.keys.end());
    return rest;
}

}  // namespace anel

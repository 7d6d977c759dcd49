#include "store/replication/log/recent_rounds.hpp"

namespace anel {
namespace {

std::size_t memory_of(const RoundResult& result) {
    std::size_t bytes = sizeof result + result.keys.size() * sizeof(StoredKey);
    for (const auto& change : result.changes)
        bytes += sizeof change + change.client_id.size() + change.runs.size() * sizeof(SequenceRun);
    return bytes;
}

}  // namespace

RecentRounds::RecentRounds(const Position& end)
    : before_{.segment = {}, .epoch = {}, .round = end.round, .sequence = end.sequence, .wall_us = end.wall_us} {}

void RecentRounds::add(const LoggedRound& round) {
    const auto& record = round.record;
    rounds_.push_back({.segment = {},
                       .round = record.round,
                       .first = record.first,
                       .count = record.count,
                       .wall_us = record.wall_us,
                       .output_bytes = round.header.text_bytes,
                       .changes = record.changes,
                       .keys = record.keys});
    bytes_ += memory_of(rounds_.back());
    while (bytes_ > bytes_max) {
        before_ = tip_after(1);
        bytes_ -= memory_of(rounds_.front());
        rounds_.pop_front();
    }
}

std::optional<History> RecentRounds::after(Round applied) const {
    const auto count = count_up_to(applied);
    if (!count) return std::nullopt;
    return History{.snapshot = {},
                   .rounds = {rounds_.begin() + static_cast<std::ptrdiff_t>(*count), rounds_.end()},
                   .tip = tip_after(rounds_.size())};
}

bool RecentRounds::contains(const Tip& known) const {
    const auto count = count_up_to(known.round);
    if (!count) return false;
    const auto there = tip_after(*count);
    return there.sequence == known.sequence && there.wall_us == known.wall_us;
}

std::optional<std::size_t> RecentRounds::count_up_to(Round round) const {
    if (round < before_.round || round.value - before_.round.value > rounds_.size()) return std::nullopt;
    return round.value - before_.round.value;
}

Tip RecentRounds::tip_after(std::size_t count) const {
    if (count == 0) return before_;
    const auto& last = rounds_[count - 1];
    return {.segment = {},
            .epoch = {},
            .round = last.round,
            .sequence = {last.first.value + last.count - 1},
            .wall_us = last.wall_us};
}

}  // namespace anel

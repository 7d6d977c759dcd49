#include "ring/core/token/round_writer.hpp"

#include "ring/core/token/results.hpp"

namespace anel {

void RoundWriter::begin(SegmentNumber segment) {
    segment_ = segment;
    segment_bytes_ = 0;
}

void RoundWriter::end() {
    record_.reset();
    result_.reset();
    undurable_.clear();
}

void RoundWriter::write(RoundRecord record, std::uint64_t bidders) {
    bidders_ = bidders;
    if (segment_bytes_ > context_.config.segment_bytes) rotate(std::move(record), std::nullopt);
    else decide(std::move(record));
}

void RoundWriter::decide(RoundRecord record) {
    committing_since_ = context_.now.steady;
    ++asked_;
    result_ = RoundResult{segment_,       record.round,       record.first,  record.count,
                          record.wall_us, record.text.size(), record.changes};
    result_->keys = record.keys;
    context_.act(DecideRound{segment_, std::move(record)});
}

void RoundWriter::rotate(RoundRecord record, std::optional<WallTime> new_output) {
    ++asked_;
    record_ = std::move(record);
    context_.act(RotateSegment{segment_, context_.tip.round, new_output});
}

void RoundWriter::output_full(RoundRecord record) {
    if (!takes_answer()) return;
    result_.reset();
    file_rotated_ = true;
    const auto wall_us = record.wall_us;
    rotate(std::move(record), wall_us);
}

void RoundWriter::rotated(SegmentNumber segment) {
    if (!takes_answer()) return;
    enter(segment);
    segment_bytes_ = 0;  // enter() skips this reset for a remote ledger, whose segment number does not change
    decide(*std::exchange(record_, std::nullopt));
}

std::optional<RoundResult> RoundWriter::written(std::uint64_t hash) {
    if (!takes_answer()) return std::nullopt;
    set_hash(*result_, hash);
    return std::exchange(result_, std::nullopt);
}

bool RoundWriter::refused() {
    if (!takes_answer()) return false;
    result_.reset();
    record_.reset();
    return true;
}

void RoundWriter::sync() {
    undurable_.emplace_back(context_.tip.round, bidders_);
    if (!context_.config.decided_is_durable()) context_.act(MakeDurable{segment_, context_.tip.round});
}

std::uint64_t RoundWriter::became_durable(Round round) {
    std::uint64_t waiting = 0;
    while (!undurable_.empty() && undurable_.front().first <= round) {
        waiting |= undurable_.front().second;
        undurable_.pop_front();
    }
    return waiting;
}

void RoundWriter::enter(SegmentNumber segment) {
    if (segment > segment_) begin(segment);
}

void RoundWriter::apply(RoundResult& result) {
    const auto new_rounds = result.round.value - context_.tip.round.value;
    if (new_rounds == result.rounds) {
        clients_.apply_round(result);
    } else {
        auto rest = rest_after(context_.tip, result);
        clients_.apply_round(rest);
    }
    // Estimate how much the journal has grown. The size need not be exact, because it is only used to schedule segment
    // rotations and checkpoints.
    const auto changes = std::max<std::uint64_t>(result.changes.size(), result.rounds);
    const auto bytes = result.output_bytes + 192 * changes + sizeof(StoredKey) * result.keys.size();
    const auto journal_bytes = new_rounds * (256 + bytes / result.rounds);
    segment_bytes_ += journal_bytes;
    backlog_.add(journal_bytes, new_rounds);
}

bool RoundWriter::checkpoint_if_due() {
    if (!backlog_.is_due(context_.config, file_rotated_, context_.keys.surplus_bytes()) && !context_.has_many_segments)
        return false;
    checkpoint_began();
    context_.act(WriteCheckpoint{});
    return true;
}

void RoundWriter::checkpoint_began() {
    backlog_ = {};
    file_rotated_ = context_.has_many_segments = false;
}

}  // namespace anel

#include "programs/anel/read/filtered_source.hpp"

#include <algorithm>

namespace anel::command {
namespace {

constexpr std::size_t kept_bytes_max = 32 << 20;

/// Returns the step's matches after `sequence`. If there are none, the batch advances the cursor to the step's end.
ReadBatch batch_after(const MatchList& step, Sequence sequence) {
    const auto first = std::ranges::partition_point(step.parts, [&](auto& part) { return part.last() <= sequence; });
    ReadBatch batch{{first, step.parts.end()}, step.next, std::max(step.end, step.next.sequence)};
    if (batch.rounds.empty()) return batch;
    auto& front = batch.rounds.front();
    if (front.first <= sequence) front = front.without(sequence.next().value - front.first.value);
    batch.next = {step.next.ledger, batch.rounds.back().last(), batch.rounds.back().hash};
    return batch;
}

}  // namespace

ReadResult<std::optional<ReadBatch>> FilteredSource::read(const Cursor& cursor, std::size_t bytes,
                                                          std::chrono::milliseconds wait) {
    is_batch_filtered_ = false;
    if (bytes == 0 || !searcher_) return source_.read(cursor, bytes, wait);
    if (const auto* step = step_after(cursor.sequence)) return take_batch(*step, cursor.sequence);
    drop_steps(cursor.sequence);
    if (cursor.sequence >= last_ && !is_exact()) {
        // The search is complete. Close its files, because `anel watch` keeps running, and the disk space of a deleted
        // file is not freed while the file is open.
        if (pass_ == Pass::final) searcher_.reset();
        return source_.read(cursor, bytes, wait);
    }
    auto found = ANEL_TRY(searcher_->search(cursor, last_, wait));
    if (!found) return std::nullopt;
    if (found->next.sequence <= cursor.sequence) {
        if (is_exact()) return ReadBatch{{}, found->next, found->end};
        return source_.read(cursor, bytes, wait);
    }
    kept_bytes_ += found->bytes();
    return take_batch(steps_.emplace(cursor.sequence, std::move(*found)).first->second, cursor.sequence);
}

ReadBatch FilteredSource::take_batch(const MatchList& step, Sequence after) {
    is_batch_filtered_ = step.has_only_matches && !is_exact();
    return batch_after(step, after);
}

const MatchList* FilteredSource::step_after(Sequence sequence) const {
    const auto later = steps_.upper_bound(sequence);
    if (later == steps_.begin() || std::prev(later)->second.next.sequence <= sequence) return nullptr;
    return &std::prev(later)->second;
}

void FilteredSource::drop_steps(Sequence reached) {
    while (!steps_.empty()) {
        const auto& oldest = steps_.begin()->second;
        const bool is_passed = pass_ == Pass::final && oldest.next.sequence <= reached;
        if (!is_passed && kept_bytes_ <= kept_bytes_max) return;
        kept_bytes_ -= oldest.bytes();
        steps_.erase(steps_.begin());
    }
}

}  // namespace anel::command

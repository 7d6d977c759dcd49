#include "ring/core/token/rounds.hpp"

#include <algorithm>
#include <utility>

#include "ring/core/token/round_builder.hpp"

namespace anel {

void Rounds::end() {
    bid_in_.reset();
    epoch_must_end_ = false;
    writer_.end();
}

// --- collect ---------------------------------------------------------------------------------------

void Rounds::open() {
    token_->open = OpenRound{.opened = token_->hop, .candidate = self(), .bids = {}};
    wait_.holder_is(self());
}

void Rounds::bid() {
    // An epoch's first lap takes no bids. It must be quick, because the view change is waiting for it.
    if (bid_in_ || token_->hop.value <= view_.members.size()) return;
    const auto used = token_->open->bytes();
    const auto capacity = context_.config.token_bytes - std::min(used, context_.config.token_bytes);
    add_bid(clients_.make_bid({.capacity = capacity, .token_is_empty = used == 0}));
}

void Rounds::add_bid(std::optional<Bid> bid) {
    auto& open = *token_->open;
    if (bid) {
        open.bids.push_back(std::move(*bid));
        bid_in_ = open.opened;
    } else if (clients_.has_work()) {
        open.full = true;  // we need a turn in a later round
    }
}

bool Rounds::check_votes() {
    std::uint64_t members = 0;
    for (const auto& member : view_.members) members |= bit_of(member.id);
    const bool is_elected = (token_->open->votes | bit_of(self())) == members;
    const bool is_complete = is_elected && std::ranges::none_of(token_->open->bids, &Bid::is_kept);
    if (!is_complete) end_epoch();
    return is_complete;
}

// --- write -----------------------------------------------------------------------------------------

std::optional<FinishedRound> Rounds::close() {
    token_.stop_resting();
    std::uint64_t bidders = 0;
    for (const auto& bid : token_->open->bids) bidders |= bit_of(bid.node);
    closing_.was_shared = token_->open->is_shared();
    closing_.was_large = token_->open->bytes() >= context_.config.large_round_bytes;
    auto record = build_round(context_, std::exchange(token_->open->bids, {}));
    if (!record) return finish(closed_round());
    writer_.write(std::move(*record), bidders);
    return std::nullopt;
}

std::optional<FinishedRound> Rounds::written(std::uint64_t hash) {
    auto result = writer_.written(hash);
    if (!result) return std::nullopt;
    apply(*result);
    writer_.sync();
    auto closed = closed_round();
    closed.result = std::move(result);
    closed.checkpoint = writer_.checkpoint_if_due();
    return finish(std::move(closed));
}

std::optional<FinishedRound> Rounds::refused(DecideRefusal why) {
    if (!writer_.refused()) return std::nullopt;
    if (why == DecideRefusal::epoch_must_end) {
        end_epoch();
        return std::nullopt;
    }
    context_.found_no_space();
    auto closed = closed_round();
    closed.disk_full = true;
    return finish(std::move(closed));
}

ClosedRound Rounds::closed_round() const {
    return {.opened = token_->open->opened, .writer = self(), .segment = writer_.segment(), .result = std::nullopt};
}

/// Replaces the open round on the token with its outcome.
FinishedRound Rounds::finish(ClosedRound closed) {
    wait_.holder_is(self());
    settle_bid(closed);
    token_->closed.push_back(std::move(closed));
    closing_.round = *std::exchange(token_->open, std::nullopt);
    return closing_;
}

std::vector<NodeId> Rounds::became_durable(Round round) {
    const auto bidders = writer_.became_durable(round);
    std::vector<NodeId> others;
    for (const auto& member : view_.members) {
        if (member.id != self() && (bidders & bit_of(member.id)) != 0) others.push_back(member.id);
    }
    return others;
}

// --- apply -----------------------------------------------------------------------------------------

bool Rounds::apply_results() {
    std::erase_if(token_->closed, [&](const ClosedRound& round) { return round.writer == self(); });
    for (auto& round : token_->closed) {
        wait_.holder_is(round.writer);
        writer_.enter(round.segment);
        if (round.result && round.result->continues(context_.tip.round)) {
            apply(*round.result);
        } else if (round.result && round.result->round > context_.tip.round) {
            end_epoch();  // we must catch up from the ledger
            return false;
        }
        if (round.disk_full) context_.found_no_space();
        if (round.checkpoint) writer_.checkpoint_began();
        settle_bid(round);
    }
    return true;
}

void Rounds::apply(RoundResult& result) {
    writer_.apply(result);
    wait_.round_applied();
}

/// If our bid was in this round, removes its requests from the queue, and schedules the replies.
void Rounds::settle_bid(const ClosedRound& round) {
    if (bid_in_ != round.opened) return;
    bid_in_.reset();
    clients_.bid_round_closed(round.disk_full);
    clients_.judge_by_round(round.result.has_value());
}

}  // namespace anel

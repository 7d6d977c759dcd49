// Confirms that a node's tables of sessions and idempotency keys still match the ledger.
#pragma once

#include <cstdint>
#include <optional>

#include "ring/core/context.hpp"

namespace anel {

/// A node that was paused may have missed rounds, or may remember rounds that a restore has since discarded. So before
/// it answers a hello or a repeat from its tables, it waits for a "poll" that began after the request arrived. A poll
/// reads the number of the last decided round from the journal. With a remote ledger, the node waits for a new round
/// instead (see Clients::judge_by_round).
class Polls {
public:
    explicit Polls(const Context& context) : context_{context} {}

    /// Returns the number of the next poll, which a request that arrives now has to wait for.
    [[nodiscard]] std::uint64_t next() const { return begun_ + 1; }
    [[nodiscard]] bool has_begun(std::uint64_t poll) const { return poll <= begun_; }

    /// Asks for another poll, because it may now be possible to answer a waiting request.
    void request() { is_requested_ = true; }
    [[nodiscard]] bool is_requested() const { return is_requested_; }

    void begin() {
        ++begun_;
        is_requested_ = false;
        awaited_round_.reset();
    }
    /// Returns true if the tables are up to date.
    /// @param decided  see Clients::segment_state_read()
    [[nodiscard]] bool end(std::optional<Round> decided) {
        const bool fresh = decided && *decided <= context_.tip.round;
        awaited_round_ = fresh ? std::nullopt : decided;
        return fresh;
    }

    [[nodiscard]] bool awaits_round() const { return awaited_round_.has_value(); }
    /// If the last poll reported a round that this node was missing, returns that round once it has been applied.
    [[nodiscard]] std::optional<Round> caught_up_to() const {
        return awaited_round_ && *awaited_round_ <= context_.tip.round ? awaited_round_ : std::nullopt;
    }
    void forget_round() { awaited_round_.reset(); }

private:
    const Context& context_;
    std::uint64_t begun_ = 0;  ///< the number of polls started so far
    bool is_requested_ = false;
    /// A decided round that the last poll reported, but that has not been applied yet. We wait for this round instead
    /// of polling again, because in a busy ring each new poll would report yet another round to wait for.
    std::optional<Round> awaited_round_;
};

}  // namespace anel

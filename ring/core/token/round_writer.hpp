// The token's side of the ledger: commits elected rounds, applies their results, and schedules new journal segments and
// checkpoints.
#pragma once

#include <deque>
#include <optional>

#include "ring/core/checkpoint_backlog.hpp"
#include "ring/core/clients/clients.hpp"

namespace anel {

class RoundWriter {
public:
    RoundWriter(Context& context, Clients& clients) : context_{context}, clients_{clients} {}

    void begin(SegmentNumber segment);
    void end();

    /// Asks the ledger to commit a round, in a new segment if the current one is full.
    /// @param bidders  a bit mask of the members to notify once the round is durable
    void write(RoundRecord record, std::uint64_t bidders);

    // The following methods handle the ledger's responses. A response that arrives after its epoch has ended is
    // ignored, because the node rereads the ledger in the next epoch.
    /// Rotates the output file, and then retries the round.
    void output_full(RoundRecord record);
    void rotated(SegmentNumber segment);
    /// Returns the round's result, or nullopt if the response was ignored.
    [[nodiscard]] std::optional<RoundResult> written(std::uint64_t hash);
    /// Returns false if the response was ignored. If there was no space for a new segment, the old one stays in use.
    [[nodiscard]] bool refused();

    /// Starts to sync the round that this node has just written and applied.
    void sync();
    /// Returns a bit mask of the members that had bids in the rounds that have now become durable.
    [[nodiscard]] std::uint64_t became_durable(Round round);

    /// Switches to the segment that the previous round's writer used. The next round must go into that segment, no
    /// matter which member writes it.
    void enter(SegmentNumber segment);
    /// Applies the part of a result that is new to this node.
    void apply(RoundResult& result);
    /// Returns true if a checkpoint was started.
    [[nodiscard]] bool checkpoint_if_due();
    void checkpoint_began();

    [[nodiscard]] SegmentNumber segment() const { return segment_; }
    /// Returns the number of rounds that this node has written but not yet synced.
    [[nodiscard]] std::size_t unsynced() const { return undurable_.size(); }
    /// Returns when the ledger was last asked to commit a round.
    [[nodiscard]] Instant committing_since() const { return committing_since_; }

private:
    void decide(RoundRecord record);
    void rotate(RoundRecord record, std::optional<WallTime> new_output);
    /// Records a response from the ledger. Returns false if it belongs to an earlier epoch.
    [[nodiscard]] bool takes_answer() { return --asked_ == 0 && (record_ || result_); }

    Context& context_;
    Clients& clients_;
    SegmentNumber segment_;
    std::uint64_t segment_bytes_ = 0;
    int asked_ = 0;                      ///< outstanding commits and rotations, including those of earlier epochs
    std::optional<RoundRecord> record_;  ///< a record that is waiting for a new segment
    std::optional<RoundResult> result_;  ///< the result of the round that is being committed
    std::uint64_t bidders_ = 0;
    Instant committing_since_;
    /// The rounds that this node has written but not yet synced, each with its bidders.
    std::deque<std::pair<Round, std::uint64_t>> undurable_;
    CheckpointBacklog backlog_;
    bool file_rotated_ = false;  ///< this node rotated output.txt, and no checkpoint covers the old file yet
};

}  // namespace anel

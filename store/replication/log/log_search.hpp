// Searches a replicated log by reading single entries.
//
// An anchor is an entry that records the number and hash of the last complete round. Grants, the first part of each
// round, and barriers with the `exact` flag are anchors. For example, suppose that a replica ends at round 7:
//
//   position   40         41         42      43         44
//              round 7    round 7  barrier   round 8    round 8
//              part 0     part 1             part 0     part 1
//
// A binary search finds anchor 43 in about 30 reads. It contains the hash of round 7, so the replica resumes there.
#pragma once

#include <functional>
#include <optional>

#include "store/replication/log/log_entry.hpp"
#include "store/replication/log/replicated_log.hpp"

namespace anel {

/// An entry that was read and decoded.
struct FoundEntry {
    std::uint64_t position = 0;
    LogEntry entry;
    Blob bytes;  ///< the buffer that `entry` points into
};
using MaybeFound = Result<std::optional<FoundEntry>>;

/// Returns the last round before an anchor. The anchor contains that round's hash.
[[nodiscard]] inline Round round_before(const LogEntry& anchor) {
    return {anchor.round.value - (anchor.kind == LogEntry::Kind::part ? 1U : 0U)};
}

/// Fails with `folder_unusable` if the entry was stored even though its expected-position condition was not met. The
/// log is then permanently unusable. On the affected server, all later rounds appear invalid although they were acked.
/// A node that resumed from that server would reuse their sequence numbers.
Result<void> check_placed(const ReplicatedLog::Entry& entry);

/// All functions can fail with `unreachable` if an entry cannot be read now, with `ledger_damaged` if it cannot be
/// decoded, or like check_placed(). A link to an entry that has expired from the log cannot be verified, so it is assumed valid.
class LogSearch {
public:
    enum class Node {
        starts,  ///< the node is starting; calls wait for the engine and may subscribe
        runs,    ///< the node is running; calls fail fast and must not subscribe
    };
    LogSearch(ReplicatedLog& log, Node node) : log_{log}, node_{node} {}

    Result<ReplicatedLog::Range> range();
    /// Whether the log matches what a node has read, meaning that `link` is the last valid entry up to `position`.
    Result<bool> holds(const LogLink& link, std::uint64_t position);
    /// Returns the last valid anchor in the range that satisfies `is_known`. This is a binary search, so if `is_known`
    /// is true for an anchor, it must be true for all earlier anchors.
    [[nodiscard]] MaybeFound last_anchor(ReplicatedLog::Range within,
                                         const std::function<bool(const LogEntry&)>& is_known);
    /// Returns the last part of the round that starts at this anchor, or nullopt if it is not found by position `last`.
    /// @param each_part  called for each part of the round, in order
    [[nodiscard]] MaybeFound last_part(const FoundEntry& anchor, std::uint64_t last,
                                       const std::function<Result<void>(const LogEntry&)>& each_part = {});

private:
    using Predicate = std::function<Result<bool>(const FoundEntry&)>;
    /// Decodes the entry at `position`, reading it again if necessary. Returns nullopt only if the entry has expired.
    /// @param read  the result of the caller's attempt to read the entry
    [[nodiscard]] MaybeFound decode_at(std::uint64_t position, std::optional<ReplicatedLog::Entry> read);
    /// Returns the first entry in [position, end) that satisfies `wanted`.
    [[nodiscard]] MaybeFound find_entry(std::uint64_t position, std::uint64_t end, const Predicate& wanted);

    ReplicatedLog& log_;
    Node node_;
};

}  // namespace anel

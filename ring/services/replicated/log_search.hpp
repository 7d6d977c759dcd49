// Looks things up in a replicated log, by reading single entries.
//
// Some entries say which round the log had reached there, with its hash: grants, first parts and exact barriers.
// These are the anchors. For example, a copy has 7 rounds:
//
//   position   40         41         42      43         44
//              round 7    round 7  barrier   round 8    round 8
//              part 0     part 1             part 0     part 1
//
// A binary search finds the anchor 43 in some 30 reads. It has the hash of round 7, so the copy continues there.
#pragma once

#include <functional>
#include <optional>

#include "ring/services/replicated/log_entry.hpp"
#include "ring/services/replicated/replicated_log.hpp"

namespace anel {

/// An entry that was read and decoded.
struct FoundEntry {
    std::uint64_t position = 0;
    LogEntry entry;
    Blob bytes;  ///< which `entry` points into
};
using MaybeFound = Result<std::optional<FoundEntry>>;

/// `folder_unusable`: the entry is misplaced. No node may use such a log any more. Rounds that were acked after that
/// entry do not count on its replica, so a node that continued there would give their sequences to other messages.
[[nodiscard]] Result<void> check_placed(const ReplicatedLog::Entry& entry);

/// Errors: `unreachable` if an entry cannot be read now, `ledger_damaged` if it cannot be decoded, and that of
/// check_placed(). An entry that the engine has removed for its age is assumed to match the links that name it.
class LogSearch {
public:
    enum class Node {
        starts,  ///< it waits for the engine, and may use subscribe_from() and next()
        runs,    ///< it gives up at once, and leaves those two to the consumer thread
    };
    LogSearch(ReplicatedLog& log, Node node) : log_{log}, node_{node} {}

    [[nodiscard]] Result<ReplicatedLog::Range> range();
    /// Whether the log is the one that a node has read up to `position`: `link` names the last entry there that counts.
    [[nodiscard]] Result<bool> holds(const LogLink& link, std::uint64_t position);
    /// The last anchor within `within` that counts and `is_known`. All anchors before such a one must be known, too.
    [[nodiscard]] MaybeFound last_anchor(ReplicatedLog::Range within,
                                         const std::function<bool(const LogEntry&)>& is_known);
    /// The last part of the round that begins with this anchor; none: it is not there, up to position `last`.
    [[nodiscard]] MaybeFound last_part(const FoundEntry& anchor, std::uint64_t last);

private:
    using Wanted = std::function<Result<bool>(const FoundEntry&)>;
    /// None: it is so old that the engine has removed it. No other entry is ever skipped.
    /// @param read  what the engine gave at the first try
    [[nodiscard]] MaybeFound decode_at(std::uint64_t position, std::optional<ReplicatedLog::Entry> read);
    /// The first entry from `position` on, and before `end`, that is wanted.
    [[nodiscard]] MaybeFound find_entry(std::uint64_t position, std::uint64_t end, const Wanted& wanted);
    /// Whether an entry after `link` and before `end` continues it.
    [[nodiscard]] Result<bool> is_continued(const LogLink& link, std::uint64_t end);
    /// Whether the entry that this one names is in the log, and no other entry has continued it first.
    [[nodiscard]] Result<bool> counts(const FoundEntry& found);

    ReplicatedLog& log_;
    Node node_;
};

}  // namespace anel

#include "store/replication/replica/find_start.hpp"

#include <format>

#include "common/base/try.hpp"
#include "common/text/plural.hpp"
#include "ring/ledger/durable_rounds.hpp"

namespace anel {
namespace {

constexpr std::chrono::milliseconds query_retry_delay{20};

/// Returns the last sequence up to which the log is known to match the replica.
Result<Sequence> last_shared(LogSearch& search, ReplicatedLog::Range range, const LogStart& start,
                             const ReplicaEnd& replica) {
    auto opened = open_to_read(replica.folder);
    if (!opened) return Sequence{};
    DurableRounds rounds{std::move(*opened)};
    if (!rounds.refresh()) return Sequence{};
    // Returns the last sequence of this round, if the replica is known to contain the round with this hash.
    const auto end_of = [&](Round round, std::uint64_t hash) -> std::optional<Sequence> {
        if (round.value == 0) return Sequence{};
        const auto entry = rounds.first_intact(round, round).value_or(std::nullopt);
        if (!entry || entry->hash != hash) return std::nullopt;
        return entry->last();
    };
    const auto sequence_at = [&](const LogEntry& entry) { return end_of(round_before(entry), entry.hash); };
    const auto anchor =
        ANEL_TRY(search.last_anchor(range, [&](const LogEntry& entry) { return sequence_at(entry).has_value(); }));
    if (!anchor) return end_of(start.round, start.hash).value_or(Sequence{});
    if (anchor->entry.kind == LogEntry::Kind::part && ANEL_TRY(search.last_part(*anchor, range.last))) {
        if (const auto whole = end_of(anchor->entry.round, anchor->entry.writer)) return *whole;
    }
    return sequence_at(anchor->entry).value_or(Sequence{});
}

/// Suggest discarding a folder only if all of its messages are proven to be in the log.
std::string hint_for_replica(const ReplicaEnd& replica, Sequence shared) {
    if (replica.at.sequence == Sequence{}) {
        return std::format(
            "the folder contains no messages, so empty it with anel reset --yes {0}, and fill it from a backup or "
            "from another machine's folder with anel backup SOURCE {0}",
            replica.folder.string());
    }
    if (shared >= replica.at.sequence) {
        return "the folder has no messages of its own, so move it aside, and start the node on a backup of another "
               "machine's folder";
    }
    const auto from = shared.value == 0 ? std::string{} : std::format(" --sequence {}..", shared.next().value);
    return std::format(
        "keep this node's folder, which may have the last copy of acked messages. Run anel read {}{} to see the "
        "messages that the log may lack, then follow reference/machines.md, \"A folder that does not fit\"",
        replica.folder.string(), from);
}

/// Describes how the log differs from a replica that has diverged.
Result<std::string> difference(LogSearch& search, ReplicatedLog::Range range, const LogStart& start, Round last) {
    const auto newest = ANEL_TRY(search.last_anchor(range, [](const LogEntry&) { return true; }));
    if (!newest && range.first == 1 && last <= start.round) {
        return std::format("the replicated log begins after round {} of another folder", start.round.value);
    }
    const Round end = newest ? newest->entry.round : start.round;
    if (end < last && (newest || range.first == 1)) {
        return std::format("the replicated log ends with round {}", end.value);
    }
    const auto reaches_back = [&](const LogEntry& entry) { return round_before(entry) <= last; };
    const bool reaches = ANEL_TRY(search.last_anchor(range, reaches_back)).has_value();
    return std::string{reaches ? "the replicated log has different rounds"
                               : "the replicated log no longer has the rounds that follow them"};
}

Result<StartInLog> find_start_in(LogSearch& search, ReplicatedLog::Range range, const LogStart& start,
                                 const ReplicaEnd& replica) {
    const auto is_end = [&](Round round, std::uint64_t hash) {
        return round == replica.at.round && hash == replica.at.hash;
    };
    const auto anchor = ANEL_TRY(search.last_anchor(range, [&](const LogEntry& entry) {
        return round_before(entry) < replica.at.round || is_end(round_before(entry), entry.hash);
    }));
    if (anchor) {
        const auto& found = anchor->entry;
        if (is_end(round_before(found), found.hash)) {
            return StartInLog{anchor->position - 1, found.epoch, found.granted, found.after};
        }
        if (found.kind == LogEntry::Kind::part && is_end(found.round, found.writer)) {
            if (const auto last = ANEL_TRY(search.last_part(*anchor, range.last))) {
                return StartInLog{last->position, found.epoch, found.granted, link_to(last->position, last->bytes)};
            }
        }
    } else if (range.first == 1 && is_end(start.round, start.hash)) {
        return StartInLog{};
    }
    const auto why = ANEL_TRY(difference(search, range, start, replica.at.round));
    const auto shared = ANEL_TRY(last_shared(search, range, start, replica));
    return unusable(std::format("this node's folder has {}, and {}", plural(replica.at.round.value, "round"), why),
                    hint_for_replica(replica, shared));
}

}  // namespace

Result<StartInLog> find_start(ReplicatedLog& log, const LogStart& start, const ReplicaEnd& replica) {
    // Find the end of the log by appending a barrier. A query could return a stale position from a partitioned server.
    std::optional<std::uint64_t> end;
    while (!(end = log.append(encode(LogEntry{})))) env().sleep(query_retry_delay);
    LogSearch search{log, LogSearch::Node::starts};
    const auto first = ANEL_TRY(search.range()).first;
    return find_start_in(search, {first, *end - 1}, start, replica);
}

Error explain_other_log(ReplicatedLog& log, const LogStart& start, const ReplicaEnd& replica) {
    if (const auto stored_id = log.ledger(); stored_id && *stored_id != start.id) {
        return {ErrorCode::folder_unusable,
                std::format("the servers have lost the log of ledger {:016x}, and another ledger, {:016x}, now uses "
                            "the same name: {}",
                            start.id.value, stored_id->value, keep_folder_hint)};
    }
    const std::string lost = "the replicated log has lost entries that this node has read; ";
    LogSearch search{log, LogSearch::Node::runs};
    const auto found = search.range().and_then(
        [&](ReplicatedLog::Range range) { return find_start_in(search, range, start, replica); });
    if (found) return {ErrorCode::unreachable, lost + "this node's data folder is not affected", "restart this node"};
    const bool is_explained = found.error().code == ErrorCode::folder_unusable;
    return {ErrorCode::folder_unusable,
            lost + (is_explained ? found.error().message() : hint_for_replica(replica, {}))};
}

}  // namespace anel

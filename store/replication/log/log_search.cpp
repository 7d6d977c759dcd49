#include "store/replication/log/log_search.hpp"

#include <format>

#include "common/base/try.hpp"
#include "common/files/io/env.hpp"

namespace anel {
namespace {

constexpr std::chrono::milliseconds search_retry_delay{20};
/// Retry for a minute if the engine claims to have the entry. During a metadata leader election, NATS may report the
/// stream's range but return no entries (seen with nats-server 2.15.1).
constexpr int read_tries = 3000;
/// Retry for only a second if the entry is past the end, since the log was probably rolled back.
constexpr int read_tries_after_end = 50;
/// After fetching this many consecutive entries individually, switch to a subscription.
constexpr std::uint64_t consecutive_fetches_max = 16;

}  // namespace

Result<void> check_placed(const ReplicatedLog::Entry& entry) {
    if (!entry.misplaced) return {};
    return failure(
        ErrorCode::folder_unusable,
        std::format("the servers' replicas differ: one server stored an entry at position {} that it should have "
                    "rejected, which can happen during an upgrade from nats-server 2.10. Keep all folders, stop all "
                    "nodes, finish the upgrade, run anel migrate on the folder with the most rounds, and set a new "
                    "name in ANEL_LEDGER (reference/machines.md, \"Upgrading the servers\")",
                    entry.position));
}

Result<ReplicatedLog::Range> LogSearch::range() {
    while (true) {
        if (const auto answer = log_.range()) return *answer;
        if (node_ == Node::runs) return failure(ErrorCode::unreachable, "the replicated log is not responding");
        env().sleep(search_retry_delay);
    }
}

MaybeFound LogSearch::decode_at(std::uint64_t position, std::optional<ReplicatedLog::Entry> read) {
    const auto unreadable = [&](ErrorCode code) {
        return failure(code, std::format("entry {} of the replicated log cannot be read", position), corrupt_log_hint);
    };
    for (int tries = 0; !read || read->position != position; ++tries) {
        const auto there = ANEL_TRY(range());
        if (position < there.first) return std::nullopt;
        const int tries_max = position <= there.last ? read_tries : read_tries_after_end;
        if (tries >= tries_max || node_ == Node::runs) return unreadable(ErrorCode::unreachable);
        if (tries > 0) env().sleep(search_retry_delay);
        read = log_.read(position);
    }
    ANEL_TRY(check_placed(*read));
    const auto entry = decode_log_entry(read->bytes.bytes());
    if (!entry) return unreadable(ErrorCode::ledger_damaged);
    return FoundEntry{position, *entry, std::move(read->bytes)};
}

MaybeFound LogSearch::find_entry(std::uint64_t position, std::uint64_t end, const Predicate& wanted) {
    const auto subscribe_at = position + consecutive_fetches_max;
    for (bool is_subscribed = false; position < end; ++position) {
        if (position == subscribe_at && node_ == Node::starts) {
            log_.subscribe_from(position);
            is_subscribed = true;
        }
        auto read = is_subscribed ? log_.next(std::chrono::seconds{1}) : log_.read(position);
        if (!read || read->position != position) is_subscribed = false;  // the subscription is out of sync
        auto found = ANEL_TRY(decode_at(position, std::move(read)));
        if (found && ANEL_TRY(wanted(*found))) return found;
    }
    return std::nullopt;
}

Result<bool> LogSearch::holds(const LogLink& link, std::uint64_t position) {
    if (link.position > 0) {
        const auto named = ANEL_TRY(decode_at(link.position, log_.read(link.position)));
        if (named && link_to(named->position, named->bytes) != link) return false;
    }
    const auto continues = [&](const FoundEntry& found) { return found.entry.continues(link); };
    return !ANEL_TRY(find_entry(link.position + 1, position + 1, continues)).has_value();
}

MaybeFound LogSearch::last_anchor(ReplicatedLog::Range within, const std::function<bool(const LogEntry&)>& is_known) {
    const auto is_anchor = [&](const FoundEntry& found) -> Result<bool> {
        if (!found.entry.is_anchor() || found.entry.after.position >= found.position) return false;
        // An entry is valid if it links to the last valid entry before it.
        return holds(found.entry.after, found.position - 1);
    };
    std::optional<FoundEntry> known;
    for (std::uint64_t low = within.first, high = within.last + 1; low < high;) {
        const auto middle = low + (high - low) / 2;
        auto anchor = ANEL_TRY(find_entry(middle, high, is_anchor));
        if (anchor && is_known(anchor->entry)) {
            low = anchor->position + 1;
            known = std::move(anchor);
        } else {
            high = middle;
        }
    }
    return known;
}

MaybeFound LogSearch::last_part(const FoundEntry& anchor, std::uint64_t last,
                                const std::function<Result<void>(const LogEntry&)>& each_part) {
    auto link = anchor.entry.after;
    const auto ends_round = [&](const FoundEntry& found) -> Result<bool> {
        if (!found.entry.continues(link)) return false;
        link = link_to(found.position, found.bytes);
        if (each_part && found.entry.kind == LogEntry::Kind::part) ANEL_TRY(each_part(found.entry));
        return found.entry.kind == LogEntry::Kind::grant || found.entry.part + 1 == found.entry.parts;
    };
    auto ending = ANEL_TRY(find_entry(anchor.position, last + 1, ends_round));
    if (ending && ending->entry.kind == LogEntry::Kind::grant) return std::nullopt;
    return ending;
}

}  // namespace anel

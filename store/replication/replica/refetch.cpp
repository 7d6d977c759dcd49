#include "store/replication/replica/refetch.hpp"

#include "common/base/try.hpp"
#include "ring/ledger/opened_ledger.hpp"
#include "store/repair/record_repair.hpp"
#include "store/replication/log/log_entry.hpp"
#include "store/replication/log/log_search.hpp"

namespace anel {
namespace {

/// Returns the record that follows `before`, or no bytes if the log does not have it.
Result<Bytes> fetch_record(ReplicatedLog& log, const Position& before) {
    LogSearch search{log, LogSearch::Node::starts};
    const auto range = ANEL_TRY(search.range());
    const auto is_not_later = [&](const LogEntry& entry) { return round_before(entry) <= before.round; };
    const auto anchor = ANEL_TRY(search.last_anchor(range, is_not_later));
    if (!anchor || anchor->entry.round != before.round.next()) return Bytes{};
    // A new output file starts with a new segment, so such a round was never in the middle of this one.
    if (anchor->entry.begins_file && before.slots > 0) return Bytes{};
    Bytes record;
    const auto append = [&](const LogEntry& part) { return add_piece(part, record); };
    return ANEL_TRY(search.last_part(*anchor, range.last, append)) ? record : Bytes{};
}

}  // namespace

Result<std::vector<Round>> refetch_damaged_rounds(const std::filesystem::path& folder,
                                                  const std::function<Result<ReplicatedLog*>()>& connect) {
    auto replica = open_to_read(folder);
    if (!replica) return std::vector<Round>{};
    ReplicatedLog* log = nullptr;
    const auto from_log = [&](const Position& before, BytesView) -> Result<Bytes> {
        if (log == nullptr) log = ANEL_TRY(connect());
        return log != nullptr ? fetch_record(*log, before) : Bytes{};
    };
    return repair_records(replica->folders, ANEL_TRY(plan_record_repair(replica->view(), replica->output, from_log)));
}

}  // namespace anel

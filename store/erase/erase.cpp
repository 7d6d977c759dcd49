#include "store/erase/erase.hpp"

#include <algorithm>
#include <format>

#include "common/files/io/env.hpp"
#include "common/protocol/client_protocol.hpp"
#include "ring/ledger/snapshot.hpp"
#include "store/erase/journal_hold.hpp"
#include "store/erase/rewrite.hpp"
#include "store/repair/new_ledger.hpp"

namespace anel {

ReadResult<void> clear_journal(const Folders& folders, const Erasure& erasure, const EraseOptions& options) {
    auto hold = ANEL_TRY(JournalHold::take(folders));
    const auto is_output_empty = [&] { return folders.data.size_of(output_name) == 0; };
    const auto push_out = [&](bool records) -> ReadResult<void> {
        // An empty output.txt is not rotated.
        if (records || is_output_empty()) ANEL_TRY(options.record(erasure));
        return options.rotate();
    };
    const bool has_messages = !erasure.sequences.empty();
    if (has_messages || !ANEL_TRY(hold.release_if_blank())) ANEL_TRY(push_out(has_messages));
    const auto begun = env().now();
    for (auto rotated = begun;; env().sleep(std::chrono::milliseconds{10})) {
        const auto in_use = ANEL_TRY(hold.release());
        if (in_use.empty()) return {};
        if (env().now() - begun >= options.timeout) {
            return read_failure(ReadFault::unreadable,
                                std::format("{} may have the text, and is still in use. Check anel status, resume or "
                                            "stop any frozen node, and run this command again",
                                            in_use));
        }
        // A node may have taken a spare for the new segment just before the hold.
        if (env().now() - rotated < options.timeout / 3 || !ANEL_TRY(hold.has_newest_segment())) continue;
        ANEL_TRY(push_out(false));
        rotated = env().now();
    }
}

Result<void> add_to_erased(const Folders& folders, const SequenceSet& sequences) {
    auto listed = ANEL_TRY(read_erased(folders));
    listed.add(sequences);
    return write_erasure(folders, erased_list_name, {std::move(listed)});
}

ReadResult<void> erase_in_folder(const Folders& folders, const Erasure& erasure, const EraseOptions& options,
                                 const Erasure& postponed) {
    auto noted = erasure;
    noted.sequences.add(postponed.sequences);
    ANEL_TRY(write_erasure(folders, erasing_name, noted));
    const auto listed = ANEL_TRY(read_erased(folders));
    Erasure fresh{erasure.sequences.without(listed), erasure.reason};
    fresh.sequences.add(ANEL_TRY(listed_at_end(folders.path, erasure.sequences)));
    if (!fresh.sequences.empty()) {
        ANEL_TRY(clear_journal(folders, fresh, options));
        ANEL_TRY(add_to_erased(folders, fresh.sequences));
    }
    ANEL_TRY(erase_in_files(folders.path, erasure.sequences, options.progress));
    ANEL_TRY(write_erasure(folders, erasing_name, {postponed.sequences.without(erasure.sequences), postponed.reason}));
    return {};
}

Result<SequenceSet> listed_at_end(const std::filesystem::path& folder, const SequenceSet& listed) {
    auto ledger = ANEL_TRY(open_to_read(folder));
    const auto snapshot = ANEL_TRY(LedgerSnapshot::take(std::move(ledger)));
    const Sequence before = std::min(snapshot.journal_begin().sequence, snapshot.manifest().back().base_sequence);
    return listed.within(before.next(), ANEL_TRY(snapshot.end()).sequence);
}

Result<std::vector<std::string>> with_sessions(const std::filesystem::path& folder,
                                               const std::set<std::string, std::less<>>& client_ids) {
    std::vector<std::string> found;
    const auto is_anonymous = [](const std::string& id) { return id.starts_with(anonymous_prefix); };
    if (std::ranges::all_of(client_ids, is_anonymous)) return found;
    auto ledger = ANEL_TRY(open_to_read(folder));
    const auto snapshot = ANEL_TRY(LedgerSnapshot::take(std::move(ledger)));
    const auto skip = [](std::string_view, std::uint64_t, const OutputFile&) { return Result<void>{}; };
    const auto end = ANEL_TRY(read_ledger_end(snapshot, skip));
    for (const auto& [id, session] : end.sessions.sessions) {
        if (client_ids.contains(id) && !is_anonymous(id)) found.push_back(id);
    }
    return found;
}

}  // namespace anel

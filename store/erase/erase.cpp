#include "store/erase/erase.hpp"

#include <algorithm>
#include <format>

#include "common/files/io/env.hpp"
#include "ring/ledger/snapshot.hpp"
#include "store/backup/backup.hpp"
#include "store/erase/journal_hold.hpp"
#include "store/erase/rewrite.hpp"
#include "store/repair/backup_commit.hpp"
#include "store/verify/backup_contents.hpp"

namespace anel {
namespace {

constexpr std::chrono::milliseconds poll_interval{10};

ReadResult<void> clear_journal(const Folders& folders, const Erasure& erasure, const EraseOptions& options) {
    auto hold = ANEL_TRY(JournalHold::take(folders));
    ANEL_TRY(options.record_and_rotate(erasure));
    const auto begun = env().now();
    for (auto rotated = begun;; env().sleep(poll_interval)) {
        const auto in_use = ANEL_TRY(hold.release());
        if (in_use.empty()) return {};
        if (env().now() - begun >= options.timeout) {
            return read_failure(ReadFault::unreadable,
                                std::format("{} may have the text, and is still in use. Check anel status, resume or "
                                            "stop any frozen node, and run this command again",
                                            in_use));
        }
        // A node may have taken a spare for the new segment just before the hold. An empty output.txt is not rotated,
        // so the record is sent again.
        if (env().now() - rotated < options.timeout / 3 || !ANEL_TRY(hold.has_newest_segment())) continue;
        ANEL_TRY(options.record_and_rotate(erasure));
        rotated = env().now();
    }
}

Result<void> add_to_list(const Folders& folders, const SequenceSet& sequences) {
    auto listed = ANEL_TRY(read_erased(folders));
    listed.add(sequences);
    return write_erasure(folders, erased_list_name, {std::move(listed)});
}

/// The sizes of archives have changed. A list that no longer fits the keys must go on saying so.
Result<void> renew_contents(const Folders& backup) {
    const auto contents = ANEL_TRY(read_contents(backup));
    if (!contents || !contents->is_listed() || ANEL_TRY(list_side_files(backup)) != contents->side_files) return {};
    return write_contents(backup, backup.data, *contents);
}

}  // namespace

ReadResult<std::size_t> erase_in_folder(const Folders& folders, const Erasure& erasure, const EraseOptions& options) {
    ANEL_TRY(write_erasure(folders, erasing_name, erasure));
    const auto listed = ANEL_TRY(read_erased(folders));
    Erasure fresh{erasure.sequences.without(listed), erasure.reason};
    fresh.sequences.add(ANEL_TRY(listed_at_end(folders.path, erasure.sequences)));
    if (!fresh.sequences.empty()) {
        ANEL_TRY(clear_journal(folders, fresh, options));
        ANEL_TRY(add_to_list(folders, fresh.sequences));
    }
    const auto files = ANEL_TRY(erase_in_files(folders.path, erasure.sequences, options.progress));
    ANEL_TRY(write_erasure(folders, erasing_name, {}));
    return files;
}

ReadResult<DataFolder> lock_backup(const std::filesystem::path& backup, LockKind kind,
                                   std::chrono::milliseconds timeout) {
    auto folders = ANEL_TRY(DataFolder::open(backup, Intent::enter));
    for (const auto begun = env().now(); folders.data.lock(kind) == Lock::busy; env().sleep(poll_interval)) {
        if (env().now() - begun >= timeout)
            return read_failure(ReadFault::unreadable, backup.string() + " is in use by an update or a restore");
    }
    return folders;
}

Result<SequenceSet> listed_at_end(const std::filesystem::path& folder, const SequenceSet& listed) {
    auto ledger = ANEL_TRY(open_to_read(folder));
    const auto snapshot = ANEL_TRY(LedgerSnapshot::take(std::move(ledger)));
    const Sequence before = std::min(snapshot.journal_begin().sequence, snapshot.manifest().back().base_sequence);
    return listed.within(before.next(), ANEL_TRY(snapshot.end()).sequence);
}

ReadResult<void> erase_in_backup(const std::filesystem::path& folder, const std::filesystem::path& backup,
                                 const SequenceSet& sequences, const EraseOptions& options) {
    auto folders = ANEL_TRY(lock_backup(backup, LockKind::exclusive, options.timeout));
    ANEL_TRY(settle_update(backup));
    const bool is_incremental = ANEL_TRY(folders.data.has(std::format("{}/{}", ledger_folder, verified_marker)));
    const bool needs_update = !ANEL_TRY(listed_at_end(backup, sequences)).empty();
    if (needs_update || is_incremental) {
        folders = {};
        // Without an update, an audit of the backup only lacks the record.
        if (const auto updated = update_backup(folder, backup, options.progress); !updated && needs_update)
            return std::unexpected{ReadError{updated.error()}};
        folders = ANEL_TRY(lock_backup(backup, LockKind::exclusive, options.timeout));
        ANEL_TRY(settle_update(backup));
    }
    ANEL_TRY(folders.reload());
    ANEL_TRY(add_to_list(folders, sequences));
    ANEL_TRY(erase_in_files(backup, sequences, options.progress));
    ANEL_TRY(renew_contents(folders));
    return {};
}

}  // namespace anel

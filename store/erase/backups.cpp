#include "store/erase/backups.hpp"

#include <algorithm>
#include <cerrno>
#include <format>

#include "common/files/io/env.hpp"
#include "common/files/users/privilege.hpp"
#include "common/text/escape.hpp"
#include "store/backup/backup.hpp"
#include "store/backup/set_aside.hpp"
#include "store/erase/rewrite.hpp"
#include "store/read/erased_text.hpp"
#include "store/repair/backup_commit.hpp"
#include "store/retention/backup_failures.hpp"
#include "store/verify/backup_contents.hpp"

namespace anel {
namespace {

/// The sizes of archives have changed. A list that no longer fits the keys must go on saying so.
Result<void> renew_contents(const Folders& backup) {
    const auto contents = ANEL_TRY(read_contents(backup));
    if (!contents || !contents->is_listed() || ANEL_TRY(list_side_files(backup)) != contents->side_files) return {};
    return write_contents(backup, backup.data, *contents);
}

Result<void> take_records(const Folders& backup, LedgerId ledger, std::span<const StoredRecord> records) {
    const auto listed = ANEL_TRY(read_erased(backup));
    const auto own = ANEL_TRY(read_stored_records(backup));
    std::set<std::pair<Sequence, LedgerId>> known;
    for (const auto& record : own) known.emplace(record.sequence, record.ledger);
    std::vector<StoredRecord> taken;
    for (const auto& record : records) {
        const auto& [sequences, reason, copy] = record.erasure;
        const bool names_ours = (copy == LedgerId{} || copy == ledger) && !sequences.also_in(listed).empty();
        if (names_ours || known.contains({record.sequence, record.ledger})) taken.push_back(record);
    }
    return add_stored_records(backup, taken);
}

}  // namespace

std::string why_gone(const ListedCopy& copy, LedgerId ledger) {
    if (const auto status = callers_file_status(copy.place); !status || !status->is_folder()) {
        const int error = status ? ENOTDIR : status.error().error_number;
        return error == ENOENT || error == ENOTDIR ? "there is no such folder" : "";
    }
    const auto folders =
        add_copy_folder(copy.place).and_then([&] { return DataFolder::open(copy.place, Intent::inspect); });
    if (!folders) return "";
    if (copy.kind == CopyKind::mirror)
        return folders->data.has(mirror_state_name) == false ? "that folder has none" : "";
    if (folders->kind() == FolderKind::unfinished || is_unsettled_backup(*folders).value_or(true)) return "";
    if (!folders->has_backup_files()) return set_aside_in(copy.place).empty() ? "that folder has none" : "";
    return are_related(LedgerFile::id_at(folders->anel).value_or(ledger), ledger)
               ? ""
               : "that folder has one of another log";
}

Result<std::vector<ReaderName>> holds_of_replaced(const Folders& folders) {
    auto holds = ANEL_TRY(list_readers(folders));
    const auto all = holds;
    std::erase_if(holds, [&](const ReaderName& hold) {
        if (!hold.is_hold() || std::ranges::count(all, hold.backup, &ReaderName::backup) < 2) return true;
        const auto place = copy_with_hold(hold).place;
        return add_copy_folder(place).and_then([&] { return hold_name_of(place); }).value_or(hold.name) == hold.name;
    });
    return holds;
}

Result<std::vector<std::string>> forget_gone_copies(const DataFolder& folders) {
    const LedgerId ledger = ANEL_TRY(open_ledger(folders)).file.identity().id;
    auto gone = ANEL_TRY(known_copies(folders));
    std::erase_if(gone, [&](const ListedCopy& copy) { return why_gone(copy, ledger).empty(); });
    std::vector<std::string> lines;
    for (const auto& copy : gone) lines.push_back(copy.text());
    for (const auto& reader : ANEL_TRY(list_readers(folders))) {
        if (reader.is_hold() && std::ranges::contains(gone, copy_with_hold(reader)))
            ANEL_TRY(remove_reader(folders, reader.name));
    }
    for (const auto& hold : ANEL_TRY(holds_of_replaced(folders))) {
        ANEL_TRY(remove_reader(folders, hold.name));
        lines.push_back(std::format("an earlier backup in {}", hold.backup));
    }
    ANEL_TRY(clear_backup_failures(folders));
    ANEL_TRY(unlist_copies(folders, gone));
    return lines;
}

ReadResult<DataFolder> lock_backup(const std::filesystem::path& backup, LockKind kind,
                                   std::chrono::milliseconds timeout) {
    ANEL_TRY(add_copy_folder(backup));
    auto folders = ANEL_TRY(DataFolder::open(backup, Intent::enter));
    for (const auto begun = env().now(); folders.data.lock(kind) == Lock::busy;) {
        if (env().now() - begun >= timeout)
            return read_failure(ReadFault::unreadable,
                                backup.string() + " is in use by an update, an upload or a restore");
        env().sleep(std::chrono::milliseconds{10});
    }
    return folders;
}

ReadResult<void> settle_backup(const std::filesystem::path& backup, std::chrono::milliseconds timeout) {
    auto shared = ANEL_TRY(lock_backup(backup, LockKind::shared, timeout));
    if (!ANEL_TRY(is_unsettled_backup(shared))) return {};
    shared = {};
    const auto alone = ANEL_TRY(lock_backup(backup, LockKind::exclusive, timeout));
    ANEL_TRY(settle_update(backup));
    return {};
}

ReadResult<SearchedBackup> search_backup(const std::string& backup, FolderReader& folder,
                                         const ErasureSelection& selection, const EraseOptions& options) {
    const auto locked = ANEL_TRY(lock_backup(backup, LockKind::shared, options.timeout));
    FolderReader copy{backup};
    ANEL_TRY(copy.refresh());
    if (!copy.folders().has_backup_files() || copy.folders().is_replicated())
        return read_failure(
            ReadFault::malformed,
            backup + " is not a backup; to erase in another data folder, start a ring on it, and name it as FOLDER");
    ANEL_TRY(folder.refresh(copy.end()));
    // Nodes may have run on an empty folder before it was restored.
    const bool is_set_aside = set_aside_number(std::filesystem::path{backup}.filename()).has_value();
    if (!is_set_aside && !are_related(copy.identity().id, folder.identity().id)) {
        return read_failure(ReadFault::malformed, std::format("{} is a backup of another log than {}", backup,
                                                              folder.folders().path.string()));
    }
    const Sequence shared = ANEL_TRY(last_shared(folder, copy));
    // Beyond the shared history, the sequences of the data folder name other messages.
    const auto own = selection.sequences ? selection.within({1}, shared) : selection;
    auto selected = ANEL_TRY(select_to_erase(backup, own, options.progress));
    auto& found = selected.messages;
    found.add(ANEL_TRY(read_erasure(copy.folders(), erasing_name)).sequences);
    return SearchedBackup{.path = backup,
                          .source = read_source(copy.folders()),
                          .ledger = copy.identity().id,
                          .end = copy.end(),
                          .shared = shared,
                          .found = std::move(found),
                          .mentions = std::move(selected.mentions)};
}

ReadResult<void> add_copied_since(SearchedBackup& backup, const SequenceSet& erased, const EraseOptions& options) {
    const auto later = erased.within(backup.end.next(), {INT64_MAX});
    if (later.empty() || backup.shared != backup.end) return {};
    ANEL_TRY(settle_backup(backup.path, options.timeout));
    const auto locked = ANEL_TRY(lock_backup(backup.path, LockKind::shared, options.timeout));
    FolderReader copy{backup.path};
    ANEL_TRY(copy.refresh());
    backup.found.add(ANEL_TRY(find_unerased(copy, later)));
    backup.found.add(ANEL_TRY(listed_at_end(backup.path, later)));
    backup.shared = backup.end = copy.end();
    return {};
}

ReadResult<void> erase_in_backup(const FolderReader& folder, const SearchedBackup& backup,
                                 std::span<const StoredRecord> records, const EraseOptions& options) {
    const auto& path = backup.path;
    const auto& found = backup.found;
    const LedgerId ledger = backup.ledger;
    if (found.empty()) {
        auto folders = ANEL_TRY(lock_backup(path, LockKind::shared, options.timeout));
        ANEL_TRY(folders.reload());
        ANEL_TRY(take_records(folders, ledger, records));
        return {};
    }
    auto folders = ANEL_TRY(lock_backup(path, LockKind::exclusive, options.timeout));
    if (ledger == folder.identity().id &&
        ANEL_TRY(folders.data.has(std::format("{}/{}", ledger_folder, verified_marker)))) {
        folders = {};
        static_cast<void>(update_backup(folder.folders().path, path, options.progress));  // the erasure needs none
        folders = ANEL_TRY(lock_backup(path, LockKind::exclusive, options.timeout));
    }
    ANEL_TRY(settle_update(path));
    ANEL_TRY(folders.reload());
    ANEL_TRY(write_erasure(folders, erasing_name, {found}));
    ANEL_TRY(add_to_erased(folders, found));
    ANEL_TRY(take_records(folders, ledger, records));
    if (!ANEL_TRY(listed_at_end(path, found)).empty()) ANEL_TRY(checkpoint_backup(folders, ledger));
    ANEL_TRY(remove_before_checkpoint(folders, ledger));
    const auto erased = erase_in_files(path, found, options.progress);
    ANEL_TRY(renew_contents(folders));
    ANEL_TRY(ReadResult<void>{erased});
    if (const auto left = ANEL_TRY(select_to_erase(path, {.sequences = found}, options.progress)).messages;
        !left.empty())
        return read_failure(ReadFault::unreadable, std::format("the text of {} is still there", left.text()));
    ANEL_TRY(write_erasure(folders, erasing_name, {}));
    return {};
}

}  // namespace anel

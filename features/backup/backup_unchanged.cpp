// Recognizes a backup that an update would not change, so that the update can leave all of its files in place.
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstddef>
#include <initializer_list>

#include "common/files/privilege.hpp"
#include "features/backup/backup_steps.hpp"
#include "features/repair/ledger_files.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/last_backup.hpp"

namespace anel {
namespace {

Result<bool> has_same_journal(const LedgerSnapshot& snapshot, const DurableRounds& old) {
    const auto untrimmed = ANEL_TRY(find_untrimmed_journal(old.ledger().view()));
    const auto round_of = [](const UntrimmedJournal& journal) { return journal.mark.value_or(CheckpointMark{}).round; };
    return old.last_round() == snapshot.end.round && round_of(untrimmed) == round_of(snapshot.untrimmed) &&
           untrimmed.newest == snapshot.untrimmed.newest && old.output().newest() == snapshot.newest_file();
}

Result<bool> has_same_side_files(const LedgerView& from, const Folders& backup, const BackupContents& contents) {
    if (ANEL_TRY(list_side_files(backup)) != contents.side_files) return false;
    const PermissionsFor reading{from.folders.path};
    auto wanted = ANEL_TRY(list_side_files(from.folders));
    const bool is_of_replica = ANEL_TRY(may_be_of_replica(from.folders));
    // A replica's named readers are not backed up.
    if (ANEL_TRY(is_replica(from.folders)))
        std::erase_if(wanted, [](const auto& file) { return file.first.starts_with(readers_prefix); });
    return wanted == contents.side_files && is_of_replica == contents.is_of_replica;
}

/// Whether the backup grants no more access than the source, judging by the names that protect all other files.
bool is_as_private(const Folders& source, const Folders& backup) {
    return std::ranges::all_of(
        std::initializer_list<const char*>{"", ledger_folder, output_name}, [&](const char* name) {
            const mode_t allowed =
                with_permissions_for(source.path, [&] { return permissions_of(source.data.get(), name); });
            return (permissions_of(backup.data.get(), name) & ~(allowed | S_IRWXU)) == 0;
        });
}

/// Whether all listed files and their indexes have the right size, and no file awaits swap_in_archive().
bool has_all_files(const Folders& source, const OpenedLedger& backup, const BackupContents& contents) {
    const int data = backup.folders.data.get();
    const auto& manifest = backup.output.manifest();
    const auto has_index = [&](const OutputFile& file, std::uint64_t last_round) {
        const auto rounds = last_round - std::min(last_round, file.base_round);
        return status_at(data, index_name(file.number).c_str()).value_or(FileStatus{}).bytes >=
               rounds * offsetof(IndexEntry, round);
    };
    const std::uint64_t indexed = backup.mark.value_or(CheckpointMark{}).round.value;
    for (const auto& [name, listed] : contents.text) {
        const auto number = rotated_number(name).value_or(0);
        const auto status = status_at(data, name.c_str());
        if (!status || status->bytes != listed.bytes || number == 0 || number >= manifest.back().number) return false;
        if (name.ends_with(".txt") && has_archive(source, number)) return false;
        if (!has_index(manifest.file(number), std::min(indexed, manifest.after(number).base_round))) return false;
    }
    return has_index(manifest.back(), indexed);
}

/// Records the times from which a restored ring computes the age of its last backup and upload.
Result<bool> renew_times(const LedgerView& from, const Folders& backup) {
    const auto uploaded =
        with_permissions_for(from.folders.path, [&] { return read_backup_time(from.folders, last_upload_file); });
    if (uploaded != read_backup_time(backup, last_upload_file)) {
        if (!uploaded) return false;
        ANEL_TRY(write_backup_time(backup, last_upload_file, *uploaded));
    }
    return ::utimensat(backup.anel.get(), verified_marker, nullptr, AT_SYMLINK_NOFOLLOW) == 0;
}

}  // namespace

Result<std::optional<BackupReport>> renew_if_unchanged(const LedgerSnapshot& snapshot, const LedgerView& from,
                                                       const DurableRounds& old) {
    const auto& backup = old.ledger();
    if (!ANEL_TRY(has_same_journal(snapshot, old))) return std::nullopt;
    const auto contents = ANEL_TRY(read_contents(backup.folders));
    if (!contents || !contents->is_listed() || contents->end.round != snapshot.end.round) return std::nullopt;
    if (!ANEL_TRY(is_named(backup.folders.anel.get(), verified_marker)) ||
        !ANEL_TRY(has_same_side_files(from, backup.folders, *contents)) ||
        !is_as_private(from.folders, backup.folders) || !has_all_files(from.folders, backup, *contents)) {
        return std::nullopt;
    }
    auto check = ANEL_TRY(verify_ledger(backup.folders.path, VerifyScope::journal));
    if (check.difference || check.last_round != snapshot.end.round) return std::nullopt;
    if (!ANEL_TRY(renew_times(from, backup.folders))) return std::nullopt;
    auto report = ANEL_TRY(report_on(snapshot, from, std::move(check)));
    report.updated_from = old.last_sequence();
    report.is_unchanged = true;
    return report;
}

}  // namespace anel

// Recognizes a backup that an update would not change, so that the update can leave all of its files in place.
#include <fcntl.h>

#include <algorithm>
#include <cstddef>

#include "ring/ledger/check_start.hpp"
#include "ring/ledger/last_backup.hpp"
#include "store/backup/backup_steps.hpp"
#include "store/verify/ledger_files.hpp"

namespace anel {
namespace {

Result<bool> has_same_journal(const LedgerSnapshot& source, const LedgerSnapshot& old) {
    const Round last = ANEL_TRY(source.end()).round;
    return ANEL_TRY(old.end()).round == last && old.mark().round == source.mark().round &&
           old.newest_segment() == source.newest_segment() && old.output().newest() == source.manifest().back();
}

Result<bool> has_same_side_files(const Folders& from, const Folders& backup, const BackupContents& contents) {
    if (ANEL_TRY(list_side_files(backup)) != contents.side_files) return false;
    auto wanted = ANEL_TRY(list_side_files(from));
    const bool is_of_replica = ANEL_TRY(may_be_of_replica(from));
    // A replica's named readers are not backed up.
    if (ANEL_TRY(is_replica(from)))
        std::erase_if(wanted, [](const auto& file) { return file.first.starts_with(readers_prefix); });
    return wanted == contents.side_files && is_of_replica == contents.is_of_replica;
}

/// Whether all listed files and their indexes have the right size, and no file awaits swap_in_archive().
bool has_all_files(const Folders& source, const LedgerSnapshot& backup, const BackupContents& contents) {
    const auto& data = backup.folders().data;
    const auto& manifest = backup.output().manifest();
    const auto has_index = [&](const OutputFile& file, std::uint64_t last_round) {
        const auto rounds = last_round - std::min(last_round, file.base_round);
        return data.size_of(index_name(file.number)) >= rounds * offsetof(IndexEntry, round);
    };
    const std::uint64_t indexed = backup.mark().round.value;
    for (const auto& [name, listed] : contents.text) {
        const auto number = rotated_number(name).value_or(0);
        const auto status = data.find(name);
        if (!status || status->bytes != listed.bytes || number == 0 || number >= manifest.back().number) return false;
        if (name.ends_with(".txt") && has_archive(source, number)) return false;
        if (!has_index(manifest.file(number), std::min(indexed, manifest.after(number).base_round))) return false;
    }
    return has_index(manifest.back(), indexed);
}

/// Records the times from which a restored ring computes the age of its last backup and upload.
Result<bool> renew_times(const Folders& from, const Folders& backup) {
    const auto uploaded = read_backup_time(from, last_upload_file);
    if (uploaded != read_backup_time(backup, last_upload_file)) {
        if (!uploaded) return false;
        ANEL_TRY(write_backup_time(backup, last_upload_file, *uploaded));
    }
    return backup.anel.touch(verified_marker).has_value();
}

}  // namespace

Result<std::optional<BackupReport>> renew_if_unchanged(const LedgerSnapshot& source, const LedgerSnapshot& old) {
    const auto& from = source.folders();
    const auto& backup = old.folders();
    if (!ANEL_TRY(has_same_journal(source, old))) return std::nullopt;
    const auto end = ANEL_TRY(old.end());
    const auto contents = ANEL_TRY(read_contents(backup));
    if (!contents || !contents->is_listed() || contents->end.round != end.round) return std::nullopt;
    if (!ANEL_TRY(backup.anel.has(verified_marker)) || !ANEL_TRY(has_same_side_files(from, backup, *contents)) ||
        !is_as_private(from, backup) || !has_all_files(from, old, *contents)) {
        return std::nullopt;
    }
    auto check = ANEL_TRY(verify_ledger(backup.path, VerifyScope::journal));
    if (check.difference || check.last_round != end.round) return std::nullopt;
    if (!ANEL_TRY(renew_times(from, backup))) return std::nullopt;
    auto report = ANEL_TRY(report_on(source, std::move(check)));
    report.updated_from = end.sequence;
    report.is_unchanged = true;
    return report;
}

}  // namespace anel

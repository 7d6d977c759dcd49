// `anel backup --update` inspects the target, checks that the source has the same history, and then updates the target.
#include <fcntl.h>

#include <algorithm>
#include <cstddef>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/file_lock.hpp"
#include "common/files/users/privilege.hpp"
#include "common/text/escape.hpp"
#include "ring/ledger/last_backup.hpp"
#include "ring/ledger/output/output_writer.hpp"
#include "store/backup/backup_steps.hpp"
#include "store/read/copy_list.hpp"
#include "store/read/folder_reader.hpp"
#include "store/repair/backup_commit.hpp"
#include "store/verify/ledger_files.hpp"

namespace anel {
namespace {

namespace fs = std::filesystem;

/// A ledger, and where it ends.
struct Side {
    const LedgerSnapshot& snapshot;
    Position end;
    [[nodiscard]] std::string where() const { return snapshot.folders().path.string(); }
};

std::unexpected<Error> other_history(const Side& source, const Side& old) {
    return failure(
        ErrorCode::bad_configuration,
        std::format("{} holds a different history: {} does not contain its round {} (sequence {}), so one of "
                    "them was restored or rolled back",
                    old.where(), source.where(), old.end.round.value, old.end.sequence.value),
        new_target_hint);
}

/// Checks that retention has not deleted any rounds that the backup still needs.
Result<void> check_no_gap(const Side& source, const Side& old) {
    const auto& file = old.snapshot.output().newest();
    const auto oldest = ANEL_TRY(source.snapshot.output().oldest());
    if (oldest.number <= file.number) return {};
    if (oldest.number == file.number + 1 && oldest.base_round <= old.end.round.value) return {};
    return modified_externally(
        std::format("{} ends with sequence {}, and {} has already deleted the messages after that, up to {}",
                    old.where(), old.end.sequence.value, source.where(), rotated_name(oldest.number - 1)),
        new_target_hint);
}

/// Returns the source's index entry for `round`. When retention deletes a file, it keeps only the entry for the file's
/// last message. If `round` was the last round of such a file, returns that entry instead.
Result<std::optional<IndexEntry>> entry_of_source(const LedgerSnapshot& source, Round round) {
    if (const auto entry = ANEL_TRY(source.first_intact(round, round))) return entry;
    const auto manifest = source.manifest();
    const auto& file = manifest.with_round(round);
    if (file == manifest.back() || manifest.after(file.number).base_round != round.value) return std::nullopt;
    if (!ANEL_TRY(source.output().is_removed(file))) return std::nullopt;
    return source.first_intact({file.base_round + 1}, round);
}

/// Whether the source is a replica that has not caught up with the backup yet. Uses the backup's index to check that
/// their histories match.
Result<bool> is_lagging_replica(const Side& source, const Side& old) {
    const auto& end = source.end;
    if (end.round > old.end.round || source.snapshot.folders().kind() != FolderKind::replica) return false;
    const auto ours = end.round.value == 0 ? std::nullopt : ANEL_TRY(old.snapshot.first_intact(end.round, end.round));
    return !ours || ours->hash == end.hash;
}

/// Checks that the backup's rounds are a prefix of the source's. Comparing the hash of the backup's last round is
/// enough, because it depends on all earlier rounds.
Result<void> check_same_history(const Side& source, const Side& old) {
    const auto manifest = source.snapshot.manifest();
    const auto& file = old.snapshot.output().newest();
    const Round last = old.end.round;
    if (source.end.round < last || manifest.back().number < file.number) {
        if (!ANEL_TRY(is_lagging_replica(source, old))) return other_history(source, old);
        return failure(ErrorCode::try_again,
                       std::format("nothing was backed up: the replica in {} is behind its backup (sequence {} of {})",
                                   source.where(), source.end.sequence.value, old.end.sequence.value),
                       "start its node, and try again when the node has caught up");
    }
    ANEL_TRY(check_no_gap(source, old));
    if (!manifest.is_trimmed(file.number) && manifest.file(file.number).base != file.base)
        return other_history(source, old);
    if (last.value == 0) return {};
    const auto theirs = ANEL_TRY(entry_of_source(source.snapshot, last));
    if (!theirs) {
        return modified_externally(
            std::format("{} no longer has a record of round {}, so the history of {} cannot be checked against it",
                        source.where(), last.value, old.where()),
            std::format("run anel verify {}; if it finds no damage, back up into a new folder", source.where()));
    }
    const auto ours = ANEL_TRY(old.snapshot.first_intact(theirs->round, theirs->round));
    return ours && ours->hash == theirs->hash ? Result<void>{} : other_history(source, old);
}

/// A practice restore continues the backup's ledger too, but must not take the backup away from its ring.
Result<void> check_same_folder(const LedgerSnapshot& source, const LedgerSnapshot& old) {
    const auto named = read_source(old.folders());
    const auto folder = source.folders().path.string();
    const auto target = old.folders().path.string();
    if (source.view().id() == old.view().id() || named.empty() || named == place_of_folder(folder)) return {};
    return failure(ErrorCode::bad_configuration,
                   std::format("{} is the backup of {}, not of {}", target, named, folder),
                   std::format("if the log has moved there, run: anel backup --update --moved {} {}",
                               shell_word(folder), shell_word(target)));
}

Result<void> commit(const fs::path& target, const BackupReport& report, const Healed& healed) {
    const auto staged = ANEL_TRY(open_staged_ledger(target));
    if (healed.is_verified) ANEL_TRY(Marker(staged.anel, verified_marker).put());
    auto contents = contents_for(report);
    contents.text = healed.text;
    // Keep the series id only if the backup is intact. Off-site snapshots expire within each series, so a new id
    // prevents damaged snapshots from displacing good ones.
    if (healed.damage.empty()) contents.series = healed.series;
    return write_contents(staged, staged.anel, std::move(contents));
}

/// Whether the source has healed a round that the backup still records as lost.
Result<bool> has_healed_rounds(const LedgerSnapshot& source, const LedgerSnapshot& old) {
    const auto& mark = old.mark();
    for (const auto& gap : mark.gaps) {
        if (gap.is_lost == 0) continue;
        const auto is_in_gap = [&](const IndexEntry& entry) { return entry.output_offset >= gap.bytes.begin; };
        Round round = ANEL_TRY(first_round_that(old, {1}, mark.round, is_in_gap));
        while (const auto ours = ANEL_TRY(old.first_intact(round, mark.round))) {
            if (ours->output_offset >= gap.bytes.end) break;
            const auto theirs = source.first_intact(ours->round, ours->round).value_or(std::nullopt);
            if (theirs && theirs->count > ours->count) return true;
            round = ours->round.next();
        }
    }
    return false;
}

/// Replaces the hint to adopt a damaged ledger, which is meant for a data folder, and explains a read error.
Error as_of_backup(Error error, const fs::path& folder) {
    if (error.code == ErrorCode::ledger_damaged || !error.hint.for_replica.empty() || error.error_number == EIO)
        error.hint = std::format("nothing was backed up; if anel verify {} finds no damage, {}", folder.string(),
                                 new_target_hint);
    return error;
}

/// Stages an update, and commits it.
Result<BackupReport> update(const fs::path& folder, const Folders& target, const Progress& progress,
                            const UpdateOptions& options) {
    auto [verifies, accepts_move, hold] = options;
    const auto source = ANEL_TRY(open_source(folder).and_then(std::bind_front(snapshot_for, BackupKind::incremental)));
    auto opened = ANEL_TRY(open_to_read(target.path));
    const auto old = ANEL_TRY(LedgerSnapshot::take(std::move(opened)));
    const auto old_end = ANEL_TRY(old.end());
    ANEL_TRY(check_continues(source, old));
    if (!accepts_move) ANEL_TRY(check_same_folder(source, old));
    if (hold != nullptr) hold->move_to(old_end.round, old_end.sequence);
    static_cast<void>(
        list_copy(source.folders(), {CopyKind::backup, place_of_folder(target.path)}));  // or the hold names it
    ANEL_TRY(check_source_contents(source));
    const auto end = old_end.output_end;
    verifies = verifies || ANEL_TRY(has_healed_rounds(source, old));
    if (!verifies && ANEL_TRY(old.output().size()) == end) {
        // Leave any error to the full update, which either repairs its cause or explains it.
        auto report = renew_if_unchanged(source, old).value_or(std::nullopt);
        if (report) return std::move(*report);
    }
    // New text must not become readable to others. The rest can wait for the pass after the update.
    if (!is_as_private(source.folders(), target)) narrow_permissions(source.folders(), target);
    // The update appends to output.txt, and must not destroy text that another program added there.
    const auto wrong_end = modified_externally(
        std::format("{} has extra or missing text after its last round", (target.path / output_name).string()),
        new_target_hint);
    if (ANEL_TRY(old.output().size()) > end) return wrong_end;
    const auto healed = ANEL_TRY(heal_backup(source, old, verifies, progress));

    if (ANEL_TRY(old.output().size()) != end) return wrong_end;

    auto report = stage_update(source, old, progress);
    if (!report) return report;
    ANEL_TRY(check_intact(*report, folder, target.path));
    ANEL_TRY(commit(target.path, *report, healed));
    report->replaced = healed.replaced;
    report->damage = healed.damage;
    report->check.given_up = std::max(report->check.given_up, healed.given_up);
    return report;
}

/// A missing output.txt is created empty, and later repaired like any truncated file.
Result<void> create_missing_output(const fs::path& target) {
    const auto folders = ANEL_TRY(DataFolder::open(target, Intent::inspect));
    return ANEL_TRY(folders.data.has(output_name)) ? Result<void>{} : OutputWriter::create(folders);
}

}  // namespace

Result<void> check_continues(const LedgerSnapshot& source, const LedgerSnapshot& backup) {
    const Side from{source, ANEL_TRY(source.end())};
    const Side old{backup, ANEL_TRY(backup.end())};
    const auto& original = source.view().file;
    const auto& copy = backup.view().file;
    if (same_file(original.present(), copy.present()) &&
        ANEL_TRY(original.handle().status()).device == ANEL_TRY(copy.handle().status()).device)
        return failure(ErrorCode::bad_configuration, std::format("cannot back up {} into itself", old.where()));
    const auto id = copy.identity().id;
    if (const auto left = original.identity().left(id); id != original.identity().id && left < old.end.sequence) {
        return failure(ErrorCode::bad_configuration,
                       std::format("{} holds a different ledger from {}, which {}", old.where(), from.where(),
                                   left ? std::format("was restored or adopted without the messages after sequence {}",
                                                      left->value)
                                        : "was reset, or belongs to another ring"),
                       new_target_hint);
    }
    return check_same_history(from, old);
}

Result<BackupReport> update_backup(const fs::path& folder, const fs::path& target, const Progress& progress,
                                   const UpdateOptions& options) {
    auto* const hold = options.hold;
    const auto source = ANEL_TRY(open_source(folder)).folders;  // check the source before creating the target
    ANEL_TRY(add_target_folder(target));
    auto folders = ANEL_TRY(open_target(source, target, Intent::update));
    if (ANEL_TRY(folders.data.lock(LockKind::exclusive)) == Lock::busy) {
        auto busy = unusable(std::format("{} is in use by another backup, a node or a repair", target.string()),
                             "try again when that has finished, or specify another folder");
        busy.error().error_number = EWOULDBLOCK;
        return busy;
    }
    const auto follow = [hold](const BackupReport& report) {
        if (hold != nullptr) hold->move_to(report.last_round, report.last_sequence);
        return report;
    };
    ANEL_TRY(settle_update(target));
    if (!ANEL_TRY(release_if_complete(folders))) {
        folders.data = {};  // the claim takes the lock again
        const auto claimed = [hold] {
            if (hold != nullptr) hold->keep_everything();
        };
        return create_backup(source, target, BackupKind::incremental, progress, claimed).transform(follow);
    }
    ANEL_TRY(create_missing_output(target));
    auto report = update(folder, folders, progress, options);
    const auto settled = settle_update(target);
    if (!report) return std::unexpected{as_of_backup(report.error(), folder)};
    ANEL_TRY(Result<void>{settled});
    if (!report->is_unchanged) narrow_permissions(source, folders);
    return follow(*report);
}

namespace {

// Recognizes a backup that an update would not change, so that the update can leave all of its files in place.

Result<bool> has_same_journal(const LedgerSnapshot& source, const LedgerSnapshot& old) {
    const Round last = ANEL_TRY(source.end()).round;
    return old.view().id() == source.view().id() && ANEL_TRY(old.end()).round == last &&
           old.mark().round == source.mark().round && old.newest_segment() == source.newest_segment() &&
           old.output().newest() == source.manifest().back();
}

Result<bool> has_same_side_files(const DataFolder& from, const Folders& backup, const BackupContents& contents) {
    if (ANEL_TRY(list_side_files(backup)) != contents.side_files) return false;
    if (read_source(backup) != place_of_folder(from.path)) return false;
    if (ANEL_TRY(read_copies(from)) != ANEL_TRY(read_copies(backup))) return false;
    auto wanted = ANEL_TRY(list_side_files(from));
    const bool is_of_replica = ANEL_TRY(may_be_of_replica(from));
    // A replica's named readers are not backed up.
    if (from.is_replicated())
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
    const auto uploaded = read_backup_time(from.anel, last_upload_file);
    if (uploaded != read_backup_time(backup.anel, last_upload_file)) {
        if (!uploaded) return false;
        ANEL_TRY(write_backup_time(backup.anel, last_upload_file, *uploaded));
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

// `anel backup --update` inspects the target, checks that the source has the same history, and then updates the target.
#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>

#include "common/base/descriptor_limit.hpp"
#include "common/files/durable_file.hpp"
#include "common/files/errors.hpp"
#include "common/files/file_lock.hpp"
#include "common/files/privilege.hpp"
#include "features/backup/backup_steps.hpp"
#include "features/reading/round_lookup.hpp"
#include "features/repair/backup_commit.hpp"
#include "features/repair/ledger_files.hpp"
#include "ring/ledger/markers.hpp"
#include "ring/ledger/output/output_writer.hpp"

namespace anel {
namespace {

namespace fs = std::filesystem;

constexpr const char* new_target = "keep this backup, and back up into a new folder";

/// The ledger that is backed up.
struct Original {
    OpenedLedger opened;
    std::unique_ptr<DurableRounds> rounds;
    LedgerSnapshot snapshot;
};

Result<std::unique_ptr<DurableRounds>> open_rounds(const fs::path& folder) {
    auto rounds = std::make_unique<DurableRounds>(ANEL_TRY(open_to_read(folder)));
    ANEL_TRY(rounds->refresh());
    return rounds;
}

Result<Original> hold_original(const fs::path& folder) {
    const PermissionsFor reading{folder};
    Original original{.opened = ANEL_TRY(open_source(folder)), .rounds = {}, .snapshot = {}};
    original.rounds = ANEL_TRY(open_rounds(folder));
    original.snapshot = ANEL_TRY(take_snapshot(original.opened.view(), original.opened.output));
    ANEL_TRY(keep_durable_rounds(original.snapshot, original.rounds->last_round()));
    return original;
}

/// Fails if verification found any fault in the new data. This check is strict because later updates normally do not
/// reread that data.
Result<void> check_intact(const BackupReport& report, const fs::path& folder, const fs::path& target) {
    const auto fault = std::ranges::find_if(report.check.findings, &VerifyFinding::is_fault);
    if (fault == report.check.findings.end() && report.check.last_round == report.last_round) return {};
    return modified_externally(
        fmt::format("nothing was backed up, because the copy would be damaged: {}",
                    fault != report.check.findings.end() ? fault->text : "its journal ends too early"),
        fmt::format("anel verify {} shows the details; if it finds no damage, {} is damaged: {}", folder.string(),
                    target.string(), new_target));
}

Result<void> put_verified_marker(int anel) {
    ANEL_TRY(create_file(anel, verified_marker, {.kind = verified_marker, .what = "the backup"}, {}));
    return {};
}

/// Unlike copy_ledger(), this copies only durable rounds and accepts no damage, so that updates can build on the result.
Result<BackupReport> copy_first(const fs::path& folder, const fs::path& target, const Progress& progress) {
    auto original = ANEL_TRY(hold_original(folder));
    auto report = ANEL_TRY(with_permissions_for(folder, [&] {
        return copy_snapshot(original.snapshot, original.opened.view(), original.opened.output, target, progress);
    }));
    ANEL_TRY(check_intact(report, folder, target));
    auto copy = ANEL_TRY(open_folder_to_read(target));
    ANEL_TRY(open_inner_folders(copy));
    ANEL_TRY(put_verified_marker(copy.anel.get()));
    return report;
}

tl::unexpected<Error> other_history(const Folders& source, const DurableRounds& old) {
    return failure(
        ErrorCode::bad_configuration,
        fmt::format("{} holds a different history: {} does not contain its round {} (sequence {}), so one of "
                    "them was restored or rolled back",
                    old.ledger().folders.path.string(), source.path.string(), old.last_round().value,
                    old.last_sequence().value),
        new_target);
}

/// Checks that retention has not deleted any rounds that the backup still needs.
Result<void> check_no_gap(const Original& original, const DurableRounds& old) {
    const auto& source = original.opened;
    const auto& file = old.output().newest();
    const auto oldest = ANEL_TRY(with_permissions_for(source.folders.path, [&] { return source.output.oldest(); }));
    if (oldest.number <= file.number) return {};
    if (oldest.number == file.number + 1 && oldest.base_round <= old.last_round().value) return {};
    return modified_externally(
        fmt::format("{} ends with sequence {}, and {} has already deleted the messages after that, up to {}",
                    old.ledger().folders.path.string(), old.last_sequence().value, source.folders.path.string(),
                    rotated_name(oldest.number - 1)),
        new_target);
}

/// Returns the source's index entry for `round`. When retention deletes a file, it keeps only the entry for the file's
/// last message. If `round` was the last round of such a file, returns that entry instead.
Result<std::optional<IndexEntry>> entry_of_original(Original& original, Round round) {
    const PermissionsFor reading{original.opened.folders.path};
    if (const auto entry = ANEL_TRY(original.rounds->first_intact(round, round))) return entry;
    const auto manifest = manifest_of(original.snapshot, original.opened.output);
    const auto& file = manifest.with_round(round);
    if (file == manifest.back() || manifest.after(file.number).base_round != round.value) return std::nullopt;
    if (!ANEL_TRY(original.opened.output.is_removed(file))) return std::nullopt;
    auto index = ANEL_TRY(IndexReader::open(original.opened.folders, file));
    return index.first_intact({file.base_round + 1}, round);
}

/// Whether the source is a replica that has not caught up with the backup yet. Uses the backup's index to check that
/// their histories match.
Result<bool> is_lagging_replica(const Original& original, DurableRounds& old) {
    const auto& source = original.opened.folders;
    const auto& end = original.snapshot.end;
    if (end.round > old.last_round() ||
        !ANEL_TRY(with_permissions_for(source.path, [&] { return is_bound_to_log(source); })))
        return false;
    const auto ours = end.round.value == 0 ? std::nullopt : ANEL_TRY(old.first_intact(end.round, end.round));
    return !ours || ours->hash == end.hash;
}

/// Checks that the backup's rounds are a prefix of the source's. Comparing the hash of the backup's last round is
/// enough, because it depends on all earlier rounds.
Result<void> check_same_history(Original& original, DurableRounds& old) {
    const auto& source = original.opened.folders;
    const auto manifest = manifest_of(original.snapshot, original.opened.output);
    const auto& file = old.output().newest();
    const Round last = old.last_round();
    if (original.snapshot.end.round < last || manifest.back().number < file.number) {
        if (!ANEL_TRY(is_lagging_replica(original, old))) return other_history(source, old);
        return failure(
            ErrorCode::try_again,
            fmt::format("nothing was backed up: the replica in {} is behind its backup (sequence {} of {})",
                        source.path.string(), original.snapshot.end.sequence.value, old.last_sequence().value),
            "start its node, and try again when the node has caught up");
    }
    ANEL_TRY(check_no_gap(original, old));
    if (!manifest.is_trimmed(file.number) && manifest.file(file.number).base != file.base)
        return other_history(source, old);
    if (last.value == 0) return {};
    const auto theirs = ANEL_TRY(entry_of_original(original, last));
    if (!theirs) {
        return modified_externally(
            fmt::format("{} no longer has a record of round {}, so the history of {} cannot be checked against it",
                        source.path.string(), last.value, old.ledger().folders.path.string()),
            fmt::format("run anel verify {}; if it finds no damage, back up into a new folder", source.path.string()));
    }
    const auto ours = ANEL_TRY(old.first_intact(theirs->round, theirs->round));
    return ours && ours->hash == theirs->hash ? Result<void>{} : other_history(source, old);
}

Result<void> check_continues(Original& original, DurableRounds& old) {
    const auto& source = original.opened;
    const auto& backup = old.ledger();
    const auto where = backup.folders.path.string();
    if (same_file(source.file.present(), backup.file.present()) &&
        ANEL_TRY(status_of(source.file.fd(), "ledger")).device ==
            ANEL_TRY(status_of(backup.file.fd(), "ledger")).device)
        return failure(ErrorCode::bad_configuration, fmt::format("cannot back up {} into itself", where));
    if (const auto id = backup.file.identity().id; id != source.file.identity().id) {
        return failure(ErrorCode::bad_configuration,
                       fmt::format("{} holds a different ledger from {}, which {}", where, source.folders.path.string(),
                                   source.file.identity().left(id) ? "was restored or adopted since"
                                                                   : "was reset, or belongs to another ring"),
                       new_target);
    }
    return check_same_history(original, old);
}

Result<std::uint64_t> end_of_last_round(const OpenedLedger& backup) {
    const LedgerView view = backup.view();
    const auto untrimmed = ANEL_TRY(find_untrimmed_journal(view));
    const auto newest = ANEL_TRY(view.open_segment(untrimmed.newest, Access::read));
    return newest ? ANEL_TRY(newest->tip()).output_end : backup.file.identity().adopted_bytes;
}

Result<void> commit(const fs::path& target, const BackupReport& report, const Healed& healed) {
    const auto staged = ANEL_TRY(open_staged_ledger(target));
    if (healed.is_verified) ANEL_TRY(put_verified_marker(staged.anel.get()));
    auto contents = contents_for(report);
    contents.text = healed.text;
    // Keep the series id only if the backup is intact. Off-site snapshots expire within each series, so a new id
    // prevents damaged snapshots from displacing good ones.
    if (healed.damage.empty()) contents.series = healed.series;
    return write_contents(staged, staged.anel.get(), std::move(contents));
}

/// Whether the source has healed a round that the backup still records as lost.
Result<bool> has_healed_rounds(Original& original, DurableRounds& old) {
    const auto mark = old.ledger().mark.value_or(CheckpointMark{});
    for (const auto& gap : mark.gaps) {
        if (gap.is_lost == 0) continue;
        const auto is_in_gap = [&](const IndexEntry& entry) { return entry.output_offset >= gap.bytes.begin; };
        Round round = ANEL_TRY(first_round_that(old, {1}, mark.round, is_in_gap));
        while (const auto ours = ANEL_TRY(old.first_intact(round, mark.round))) {
            if (ours->output_offset >= gap.bytes.end) break;
            const PermissionsFor reading{original.opened.folders.path};
            const auto theirs = original.rounds->first_intact(ours->round, ours->round).value_or(std::nullopt);
            if (theirs && theirs->count > ours->count) return true;
            round = ours->round.next();
        }
    }
    return false;
}

/// Replaces the hint to adopt a damaged ledger, which is meant for a data folder, and explains a read error.
Error as_of_backup(Error error, const fs::path& folder) {
    if (error.code == ErrorCode::ledger_damaged || !error.hint.for_replica.empty() || error.error_number == EIO)
        error.hint =
            fmt::format("nothing was backed up; if anel verify {} finds no damage, {}", folder.string(), new_target);
    return error;
}

/// Stages an update, and commits it.
Result<BackupReport> update(const fs::path& folder, const Folders& target, const Progress& progress, bool verifies,
                            BackupHold* hold) {
    auto original = ANEL_TRY(hold_original(folder));
    auto& source = original.opened;
    auto old = ANEL_TRY(open_rounds(target.path));
    ANEL_TRY(check_continues(original, *old));
    if (hold != nullptr) hold->move_to(old->last_round(), old->last_sequence());
    ANEL_TRY(check_source_contents(original.snapshot, source.view(), source.output));
    const auto end = ANEL_TRY(end_of_last_round(old->ledger()));
    verifies = verifies || ANEL_TRY(has_healed_rounds(original, *old));
    if (!verifies && ANEL_TRY(old->output().size()) == end) {
        // Leave any error to the full update, which either repairs its cause or explains it.
        auto report = renew_if_unchanged(original.snapshot, source.view(), *old).value_or(std::nullopt);
        if (report) return std::move(*report);
    }
    narrow_permissions(source.folders, target);  // must happen before new text is copied
    // The update appends to output.txt, and must not destroy text that another program added there.
    const auto wrong_end = modified_externally(
        fmt::format("{} has extra or missing text after its last round", (target.path / output_name).string()),
        new_target);
    if (ANEL_TRY(old->output().size()) > end) return wrong_end;
    const auto healed = ANEL_TRY(heal_backup(source.view(), source.output, *old, end, verifies, progress));
    if (!healed.replaced.empty()) old = ANEL_TRY(open_rounds(target.path));
    if (ANEL_TRY(old->output().size()) != end) return wrong_end;

    auto report = stage_update(original.snapshot, source.view(), source.output, *old, progress);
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
    auto folders = ANEL_TRY(open_folder_to_read(target));
    ANEL_TRY(open_inner_folders(folders));
    return ANEL_TRY(is_named(folders.data.get(), output_name)) ? Result<void>{} : OutputWriter::create(folders);
}

}  // namespace

Result<BackupReport> update_backup(const fs::path& folder, const fs::path& target, const Progress& progress,
                                   bool verifies, BackupHold* hold) {
    raise_descriptor_limit();                                   // a snapshot keeps every segment open
    const auto source = ANEL_TRY(open_source(folder)).folders;  // check the source before creating the target
    ANEL_TRY(add_target_folder(target));
    const PermissionsFor writing{target};
    auto folders = ANEL_TRY(open_target(source, target));
    ANEL_TRY(check_folder_version(folders));
    const auto lock = lock_file(folders.data.get(), LockKind::exclusive);  // see folder_lock.hpp
    if (lock == Lock::failed) return io_failure("lock " + target.string(), errno);
    if (lock == Lock::busy) {
        auto busy = unusable(fmt::format("{} is in use by another backup, a node or a repair", target.string()),
                             "try again when that has finished, or specify another folder");
        busy.value().error_number = EWOULDBLOCK;
        return busy;
    }
    const auto follow = [hold](const BackupReport& report) {
        if (hold != nullptr) hold->move_to(report.last_round, report.last_sequence);
        return report;
    };
    ANEL_TRY(settle_update(target));
    if (!ANEL_TRY(release_if_complete(folders))) {
        folders.data = {};  // the claim takes the lock again
        const auto copy = [&] {
            if (hold != nullptr) hold->keep_everything();
            return copy_first(folder, target, progress);
        };
        return create_backup(source, target, copy).map(follow);
    }
    ANEL_TRY(create_missing_output(target));
    auto report = update(folder, folders, progress, verifies, hold);
    const auto settled = settle_update(target);
    if (!report) return tl::unexpected{as_of_backup(report.error(), folder)};
    ANEL_TRY(Result<void>{settled});
    if (!report->is_unchanged) narrow_permissions(source, folders);
    return follow(*report);
}

}  // namespace anel

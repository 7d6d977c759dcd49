#include "store/backup/restore.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <format>
#include <iterator>
#include <map>

#include "common/files/io/durable_file.hpp"
#include "common/files/io/env.hpp"
#include "common/files/users/privilege.hpp"
#include "common/reading/source.hpp"
#include "common/text/lines.hpp"
#include "ring/ledger/output/manifest_file.hpp"
#include "store/backup/backup_steps.hpp"
#include "store/backup/claim.hpp"
#include "store/backup/set_aside.hpp"
#include "store/keys/key_files.hpp"
#include "store/read/copy_list.hpp"
#include "store/read/erased_list.hpp"
#include "store/read/erased_text.hpp"
#include "store/read/reader_names.hpp"
#include "store/repair/backup_commit.hpp"
#include "store/repair/earlier/format_8.hpp"
#include "store/retention/backup_failures.hpp"
#include "store/verify/backup_contents.hpp"
#include "store/verify/ledger_files.hpp"

namespace anel {
namespace {

// Retention does not apply to a backup, so it usually outgrows the data disk. A restore can leave out the oldest files.

/// The lowest value that --retention-bytes accepts.
constexpr std::uint64_t limit_bytes_min = 64 * 1024;

/// The disk space that a backup's output files take up, each with its index.
struct TextSizes {
    std::map<std::uint64_t, std::uint64_t> rotated;  ///< by file number
    std::uint64_t newest = 0;                        ///< output.txt

    /// Returns the total size without the files up to this number.
    [[nodiscard]] std::uint64_t after(std::uint64_t file) const;
    [[nodiscard]] std::uint64_t count_up_to(std::uint64_t file) const;
    /// Returns the number of the newest rotated file that does not fit in `limit`, or 0 if all do.
    [[nodiscard]] std::uint64_t last_left_out(std::uint64_t limit) const;
};

constexpr std::uint64_t kibibyte = 1024;

/// Rounds up to whole blocks, as retention does.
std::uint64_t space_of(const Folder& folder, const std::string& name) {
    constexpr std::uint64_t block_bytes = 4096;
    return (folder.size_of(name) + block_bytes - 1) / block_bytes * block_bytes;
}

std::uint64_t space_of_all(const Folder& folder) {
    std::uint64_t bytes = 0;
    for (const auto& name : folder.names().value_or(std::vector<std::string>{})) bytes += space_of(folder, name);
    return bytes;
}

std::string limit_option(std::uint64_t bytes) {
    return std::format("--retention-bytes {}K", (std::max(bytes, limit_bytes_min) + kibibyte - 1) / kibibyte);
}

std::uint64_t TextSizes::after(std::uint64_t file) const {
    std::uint64_t total = newest;
    for (const auto& [number, bytes] : rotated) total += number > file ? bytes : 0;
    return total;
}

std::uint64_t TextSizes::count_up_to(std::uint64_t file) const {
    return static_cast<std::uint64_t>(std::distance(rotated.begin(), rotated.upper_bound(file)));
}

std::uint64_t TextSizes::last_left_out(std::uint64_t limit) const {
    std::uint64_t total = newest;
    for (auto file = rotated.rbegin(); file != rotated.rend(); ++file) {
        total += file->second;
        if (total > limit) return file->first;
    }
    return 0;
}

/// Uses only names and sizes, so it also works if the ledger is damaged.
Result<TextSizes> measure_text(const Folders& backup) {
    const auto& data = backup.data;
    TextSizes sizes;
    const auto names = ANEL_TRY(data.names());
    for (const auto& name : names) {
        if (const auto number = rotated_number(name)) sizes.rotated[*number] += space_of(data, name);
    }
    for (auto& [number, bytes] : sizes.rotated) bytes += space_of(data, index_name(number));
    const auto newest = sizes.rotated.empty() ? 1 : sizes.rotated.rbegin()->first + 1;
    sizes.newest = space_of(data, output_name) + space_of(data, index_name(newest));
    return sizes;
}

/// Fails with `bad_configuration` if a named reader has yet to process a message in the files up to `left_out`.
Result<void> check_all_read(const Folders& backup, const TextSizes& sizes, std::uint64_t left_out) {
    const auto readers = ANEL_TRY(list_readers(backup));
    const auto slowest = std::ranges::min_element(readers, {}, &ReaderName::committed_to);
    if (slowest == readers.end()) return {};
    const auto manifest = ANEL_TRY(read_manifest(backup.anel));
    const auto needed = manifest.with_sequence(slowest->committed_to.next()).number;
    if (needed > left_out) return {};
    return failure(ErrorCode::bad_configuration,
                   std::format("the reader {} has not read {} yet, and this size limit would skip that file",
                               slowest->name, rotated_name(std::max(needed, sizes.rotated.begin()->first))),
                   std::format("specify {}, or add --accept-loss", limit_option(sizes.after(needed - 1))));
}

/// Rewords a `disk_full` error, and suggests a limit that fits in the emptied `folder`.
Error does_not_fit(const Folders& backup, const TextSizes& sizes, const Folders& folder, const Error& error) {
    const std::uint64_t available = folder.data.volume().value_or(VolumeStatus{}).free_bytes;
    const auto ledger_bytes = space_of_all(backup.journal) + space_of_all(backup.checkpoint);
    const auto usable_bytes = available - std::min(available, ledger_bytes);
    // Take half, because the index exists twice during the restore, and the ring needs space for new messages.
    const bool helps = usable_bytes > sizes.newest && sizes.last_left_out(usable_bytes / 2) != 0;
    return {error.code, std::format("the backup does not fit in {}: {}", folder.path.string(), error.cause),
            helps ? "leave out the oldest files with " + limit_option(usable_bytes / 2)
                  : "free some space, or use a larger disk"};
}

/// Whether this directory entry is part of a backup or of an interrupted update.
bool is_part_of_backup(const std::string& name) {
    return is_text_name(name) || waiting_file(name) || name == ledger_folder || name == unfinished_ledger ||
           name == staging_folder;
}

/// A data folder that no longer says which log it has is most likely the one whose backup is restored.
bool is_of_log(const Folders& folder, LedgerId ledger) {
    return folder.anel.valid() && are_related(LedgerFile::id_at(folder.anel).value_or(ledger), ledger);
}

class Restorer {
public:
    explicit Restorer(const RestoreOptions& options) : options_{options} {}

    Result<RestoreReport> run() {
        ANEL_TRY(enter_data_folder(options_.folder));
        ANEL_TRY(open_backup());
        ANEL_TRY(choose_files());
        ANEL_TRY(claim_folder());
        auto report = copy().and_then([&] { return check_and_adopt(); });
        if (!report) {
            static_cast<void>(old_ ? remove_restoring(*old_) : clear_target(folder_));
            if (report.error().code != ErrorCode::disk_full) return report;
            return std::unexpected{does_not_fit(backup_, sizes_, old_.value_or(folder_), report.error())};
        }
        if (old_) {
            old_->anel = old_->journal = old_->checkpoint = {};
            report->earlier = options_.folder / ANEL_TRY(swap_in_restored(*old_));
        }
        if (!options_.as_replica) ANEL_TRY(let_backups_go_on(*report));
        ANEL_TRY(old_.value_or(folder_).finish_filling());
        if (old_) static_cast<void>(remove_restoring(*old_));
        return report;
    }

private:
    Result<void> open_backup() {
        ANEL_TRY(add_target_folder(options_.backup));
        backup_ = ANEL_TRY(DataFolder::open(options_.backup, Intent::restore));
        if (options_.as_replica && backup_.kind() == FolderKind::moved) return backup_.refusal(Intent::replicate);
        return ANEL_TRY(needs_migration(backup_)) ? Result<void>{} : check_folder_version(backup_);
    }

    /// Decides which of the oldest files to leave out.
    Result<void> choose_files() {
        sizes_ = ANEL_TRY(measure_text(backup_));
        if (options_.retention_bytes != 0) left_out_ = sizes_.last_left_out(options_.retention_bytes);
        if (left_out_ == 0 || options_.accept_loss || !backup_.anel.valid()) return {};
        return check_all_read(backup_, sizes_, left_out_).transform_error([&](Error error) {
            return explained(std::move(error));
        });
    }

    Result<void> claim_folder() {
        const auto& path = options_.folder;
        const mode_t of_backup = (backup_.data.permissions_of(".") & ~mode_t{S_IWOTH}) | S_IRWXU;
        ANEL_TRY(create_target(path, options_.mode.value_or(of_backup)));
        folder_ = ANEL_TRY(DataFolder::open(path, Intent::fill));
        if (ANEL_TRY(has_log())) {
            ANEL_TRY(lock_old_folder());
            ANEL_TRY(remove_restoring(*old_));
            ANEL_TRY(make_subfolder(old_->data, restoring_folder));
            folder_ = ANEL_TRY(DataFolder::open(path / restoring_folder, Intent::fill));
        }
        marker_ = ANEL_TRY(claim_target(folder_, Filler::restore));
        return {};
    }

    /// What another command has left unfinished is no log, and claim_target() refuses it.
    Result<bool> has_log() const {
        if (options_.as_replica) return false;
        if (folder_.kind() == FolderKind::unfinished) return folder_.is_filled_by(Filler::replacement);
        const auto names = ANEL_TRY(folder_.data.names());
        return std::ranges::any_of(names, is_part_of_log) || std::ranges::contains(names, restoring_folder);
    }

    Result<void> lock_old_folder() {
        auto& old = old_.emplace(ANEL_TRY(DataFolder::open(options_.folder, Intent::replace)));
        if (!options_.replaces) {
            return unusable(options_.folder.string() + " is not empty, so nothing was changed",
                            "to set its log aside in a subfolder, and restore the backup in its place, add --yes");
        }
        if (old.kind() == FolderKind::unfinished) ANEL_TRY(undo_swap(old));
        if (!old.reload()) return {};
        // A node in another container may hold only this lock.
        old_ledger_ = old.anel.open_file("ledger", O_RDONLY | O_NONBLOCK).value_or(File{});
        return old_ledger_.valid() ? take_exclusive_folder_lock(old_ledger_, old) : Result<void>{};
    }

    [[nodiscard]] bool is_left_out(std::optional<std::uint64_t> file) const { return file && *file <= left_out_; }

    Result<void> copy() {
        const auto& from = backup_.data;
        auto names = ANEL_TRY(from.names());
        std::erase_if(names,
                      [&](const auto& name) { return !is_part_of_backup(name) || is_left_out(rotated_number(name)); });
        std::ranges::partition(names, is_ledger_name);  // see claim_target()
        for (const auto& name : names) total_bytes_ += from.size_of(name);
        for (const auto& name : names) ANEL_TRY(copy_entry(from, folder_.data, name));
        return folder_.data.sync();
    }

    Result<void> copy_entry(const Folder& from, const Folder& to, const std::string& name) {
        const auto source = ANEL_TRY(from.open_file(name, O_RDONLY | O_NONBLOCK | O_NOFOLLOW));
        const auto status = ANEL_TRY(source.status());
        if (may_be_planted(source, from))
            return unusable(std::format("{} in the backup has a different owner from its folder", name),
                            "chown the whole backup to one user");
        const mode_t permissions = status.mode & (status.is_folder() ? ACCESSPERMS : DEFFILEMODE) & ~mode_t{S_IWOTH};
        if (status.is_folder()) return copy_folder(Folder{source}, to, name, permissions);
        const auto read = [&](std::span<std::byte> into, std::uint64_t at) {
            options_.progress("copying", copied_bytes_ += into.size(), total_bytes_);
            return source.read(into, at);
        };
        ANEL_TRY(copy_bytes(read, status.bytes, {}, to, name, permissions));
        // Preserve the time, because it is used to determine the backup's age.
        static_cast<void>(to.touch(name, ANEL_TRY(source.times()).modified_ns));
        return {};
    }

    Result<void> copy_folder(const Folder& source, const Folder& to, const std::string& name, mode_t permissions) {
        ANEL_TRY(to.add_folder(name, permissions | S_IRWXU));
        const auto folder = ANEL_TRY(to.open_folder(name));
        const auto names = ANEL_TRY(source.names());
        for (const auto& inner : names) {
            if (is_hidden_name(inner) || (name == index_folder && is_left_out(parse_number(inner)))) continue;
            ANEL_TRY(copy_entry(source, folder, inner));
        }
        return folder.sync();
    }

    /// Records that the files were left out on purpose, as retention does when it deletes them.
    Result<void> mark_left_out() {
        if (left_out_ == 0) return {};
        const auto manifest = ANEL_TRY(read_manifest(folder_.anel));
        if (left_out_ >= manifest.back().number) return manifest_is_cut(options_.backup);
        if (manifest.is_trimmed(left_out_)) return {};
        ANEL_TRY(make_folder(folder_, folder_.anel, index_folder));
        ANEL_TRY(drop_index(folder_, manifest.file(left_out_), manifest.after(left_out_)));
        return trim_last_entries(folder_);
    }

    /// A replica's node adopts the folder later. Until then, the list of contents would only keep the operator from
    /// changing the settings.
    Result<void> turn_into_replica() {
        ANEL_TRY(replace_file(folder_.anel, backup_contents_name, {}, "marker"));
        return folder_.join_log();
    }

    /// Finds the copies of this log. Only a backup with the owner of the restored one is trusted like it.
    Result<void> find_other_copies(LedgerId ledger) {
        copies_ = {{CopyKind::backup, place_of_folder(options_.backup)}};
        std::erase_if(copies_, [](const ListedCopy& copy) {
            return set_aside_number(std::filesystem::path{copy.place}.filename());
        });
        const auto add_listed = [&](const Folders& folders) {
            for (const auto& copy : known_copies(folders).value_or(std::vector<ListedCopy>{})) {
                if (!std::ranges::contains(copies_, copy)) copies_.push_back(copy);
            }
        };
        const auto source = read_source(backup_);
        add_listed(backup_);
        const bool has_old_list = old_ && is_of_log(*old_, ledger);
        if (has_old_list) add_listed(*old_);
        const auto found = find_copies(backup_, ledger, source.empty() ? place_ : source, copies_);
        if (source == place_) copies_ = found;
        // A copy that is gone, and that the operator has forgotten since, stays forgotten.
        if (const auto known = has_old_list ? known_copies(*old_) : std::vector<ListedCopy>{}; has_old_list && known)
            std::erase_if(copies_, [&](const ListedCopy& copy) {
                return !std::ranges::contains(*known, copy) && !callers_file_status(copy.place);
            });
        const uid_t owner = ANEL_TRY(backup_.data.status()).owner;
        for (const auto& copy : found) {
            const auto status = callers_file_status(copy.place);
            if (copy.kind != CopyKind::backup || copy.place == place_ ||
                copy.place == place_of_folder(options_.backup) || !status ||
                (status->owner != owner && status->owner != 0))
                continue;
            const auto other =
                add_target_folder(copy.place).and_then([&] { return DataFolder::open(copy.place, Intent::read); });
            if (!other || other->kind() != FolderKind::backup ||
                !are_related(LedgerFile::id_at(other->anel).value_or(LedgerId{}), ledger))
                continue;
            if (const auto named = read_source(*other); named == source || named == place_ || named.empty())
                other_backups_.push_back(*other);
        }
        return {};
    }

    Result<void> apply_decisions(RestoreReport& report) {
        const auto as_error = [](const ReadError& error) { return Error{ErrorCode::io_failed, error.text}; };
        const bool keeps = options_.erase && !options_.as_replica;
        FolderReader reader{folder_.path};
        if (!reader.refresh()) return {};
        const LedgerId ledger = reader.identity().id;
        auto old = old_ && is_of_log(*old_, ledger) ? old_ : std::nullopt;
        report.was_other_log = old_ && old_->anel.valid() && !old;
        // If the wrong backup was restored before, the folder's own log has been set aside.
        for (const auto& path : old ? std::vector<std::filesystem::path>{} : set_aside_in(options_.folder)) {
            if (const auto earlier = DataFolder::open(path, Intent::inspect); earlier && is_of_log(*earlier, ledger))
                old = *earlier;
        }
        const DecisionSources sources{backup_, old, other_backups_,
                                      report.was_other_log && keys_are_needed(*old_) == true};
        if (keeps) report.kept = ANEL_TRY(keep_decisions(folder_.path, sources).transform_error(as_error));
        FolderReader earlier{options_.folder};
        if (const auto bounds = old_ ? earlier.find({}) : read_failure(ReadFault::no_ledger, "")) {
            const auto kept =
                SequenceSet::all().within(report.first_sequence, last_shared(reader, earlier).value_or(Sequence{}));
            report.lost = SequenceSet::all().within(bounds->oldest, bounds->end).without(kept);
        }
        const auto listed = read_erased(reader.folders()).value_or(SequenceSet{});
        report.unerased = ANEL_TRY(find_unerased(reader, listed));
        if (report.unerased.empty()) return {};
        // The list came from the data folder, so it must not make a later erasure destroy what the backup has kept.
        if (!keeps) return write_erasure(reader.folders(), erased_list_name, {listed.without(report.unerased)});
        reader.close();
        report.kept->erased = std::exchange(report.unerased, {});
        return options_.erase(folder_.path, report.kept->erased).transform_error(as_error);
    }

    Result<RestoreReport> report_of(RepairReport adoption) {
        RestoreReport report{std::move(adoption)};
        const auto restored = ANEL_TRY(open_to_read(folder_.path));
        report.first_sequence = ANEL_TRY(restored.output.oldest()).base_sequence.next();
        report.files_left_out = sizes_.count_up_to(left_out_);
        if (!options_.as_replica) {
            ANEL_TRY(find_other_copies(restored.file.identity().id));
            static_cast<void>(replace_copies(restored.folders, copies_));
        }
        ANEL_TRY(apply_decisions(report));
        // A running signer must find its note as soon as it sees the new ledger.
        if (auto audit = options_.as_replica ? std::nullopt : options_.find_signer()) {
            if (old_) audit->old_folder = options_.folder;
            auto told = signing::tell_signer(folder_.path, *audit, options_.progress);
            if (told) report.signer = std::move(*told);
            else report.signer = {{}, false, told.error().message()};
        }
        return report;
    }

    // --- the incremental backups of the restored folder ------------------------------------------

    Result<void> let_backups_go_on(RestoreReport& report) {
        const auto restored = ANEL_TRY(open_to_read(options_.folder).and_then([](OpenedLedger ledger) {
            return LedgerSnapshot::take(std::move(ledger));
        }));
        std::vector<std::filesystem::path> paths;
        other_backups_.push_back(std::exchange(backup_, {}));
        for (const auto& backup : std::exchange(other_backups_, {})) {
            const auto name = hold_name_of(backup.path);
            const bool has_hold = name && find_reader(restored.folders(), *name).value_or(std::nullopt);
            // A backup lists itself where it was updated, so a download or a copy of it gets no hold.
            const auto listed = read_copies(backup).value_or(std::vector<ListedCopy>{});
            const bool is_incremental =
                has_hold || (backup.anel.find(verified_marker) &&
                             std::ranges::contains(listed, place_of_folder(backup.path), &ListedCopy::place));
            const auto source = read_source(backup);
            if (is_incremental && (source == place_ || (source.empty() && has_hold)) &&
                !set_aside_number(backup.path.filename()))
                paths.push_back(backup.path);
        }
        for (const auto& path : paths) {
            if (const auto done = let_go_on(restored, path, report); !done)
                report.problems.push_back(
                    std::format("the backup in {} cannot go on: {}", path.string(), done.error().message()));
        }
        return {};
    }

    static Result<void> let_go_on(const LedgerSnapshot& restored, const std::filesystem::path& path,
                                  RestoreReport& report) {
        const auto& folders = restored.folders();
        const auto backup = ANEL_TRY(DataFolder::open(path, Intent::enter));
        if (!ANEL_TRY(is_half_set_aside(backup.data))) {
            // Its next update heals a damaged backup, or says what to do.
            const auto old = open_to_read(path).and_then(
                [](OpenedLedger ledger) { return LedgerSnapshot::take(std::move(ledger)); });
            const auto end = old.and_then(&LedgerSnapshot::end);
            if (!end) return {};
            const auto continues = check_continues(restored, *old);
            if (continues)
                return hold_name_of(path) ? make_hold(folders, path, end->round, end->sequence) : Result<void>{};
            if (continues.error().code != ErrorCode::bad_configuration) return {};
        }
        constexpr std::chrono::seconds timeout{10};
        for (const auto begun = env().now(); backup.data.lock(LockKind::exclusive) == Lock::busy;
             env().sleep(std::chrono::milliseconds{50})) {
            if (env().now() - begun > timeout)
                return unusable("it has later messages, and is in use by an upload",
                                "once that has ended, rename the backup, so that the next update begins a new one");
        }
        if (const auto name = hold_name_of(path)) ANEL_TRY(remove_reader(folders, *name));
        ANEL_TRY(clear_backup_failures(folders));
        report.earlier_backups.push_back(path / ANEL_TRY(set_backup_aside(backup.data)));
        return {};
    }

    Result<RestoreReport> check_and_adopt() {
        const auto explain = [&](Error error) { return explained(std::move(error)); };
        if (ANEL_TRY(needs_migration(folder_)))
            ANEL_TRY(DataFolder::open(folder_.path, Intent::salvage).and_then(migrate_format_8));
        ANEL_TRY(settle_restored_backup(folder_.path).transform_error(explain));
        ANEL_TRY(folder_.reload());
        ANEL_TRY(mark_left_out().transform_error(explain));
        if (!old_) {
            leave_data_folder();
            options_.copied();
        }
        const RepairOptions adoption{.folder = folder_.path,
                                     .mode = RepairMode::adopt,
                                     .accept_loss = options_.accept_loss,
                                     .is_own_copy = true,
                                     .progress = options_.progress};
        // A replica's node adopts the folder itself, so it is only checked here.
        auto report =
            ANEL_TRY((options_.as_replica ? prepare_repair(adoption) : repair(adoption)).transform_error(explain));
        if (options_.as_replica) ANEL_TRY(turn_into_replica());
        if (options_.accept_loss)  // the adoption may have given up more
            report.given_up = ANEL_TRY(verify_ledger(folder_.path, VerifyScope::checksums, options_.progress)).given_up;
        return report_of(std::move(report));
    }

    /// Rewords errors about a damaged ledger, whose usual hints apply to a data folder rather than a backup.
    Error explained(Error error) {
        if (error.code != ErrorCode::ledger_damaged && error.code != ErrorCode::modified_externally) return error;
        const auto listed = read_contents(backup_).value_or(std::nullopt).value_or(BackupContents{});
        return {error.code,
                std::format("{} cannot be restored: {}",
                            listed.is_listed() ? sequences_text(listed.first, listed.end.sequence) : "the backup",
                            error.cause),
                options_.accept_loss || options_.as_replica
                    ? std::format("replace the bad files in {}, and try again", options_.backup.string())
                    : accept_loss_hint};
    }

    const RestoreOptions& options_;
    const std::string place_ = place_of_folder(options_.folder);
    DataFolder backup_;
    DataFolder folder_;              ///< receives the copy
    std::optional<DataFolder> old_;  ///< the locked data folder, if it has a log. `folder_` is then its `.restoring`
    File old_ledger_;
    std::vector<ListedCopy> copies_;  ///< for the restored folder's list
    std::vector<DataFolder> other_backups_;
    File marker_;  ///< locked while this restore runs
    TextSizes sizes_;
    std::uint64_t left_out_ = 0;  ///< the files up to this number are not copied
    std::uint64_t total_bytes_ = 0;
    std::uint64_t copied_bytes_ = 0;
};

}  // namespace

Result<RestoreReport> restore(const RestoreOptions& options) { return Restorer{options}.run(); }

}  // namespace anel

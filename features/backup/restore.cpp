#include "features/backup/restore.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "common/files/durable_file.hpp"
#include "common/files/file_lock.hpp"
#include "common/files/privilege.hpp"
#include "common/files/remove_tree.hpp"
#include "common/reading/source.hpp"
#include "common/text/lines.hpp"
#include "features/backup/claim.hpp"
#include "features/backup/restore_limit.hpp"
#include "features/repair/backup_commit.hpp"
#include "features/repair/backup_contents.hpp"
#include "features/repair/earlier/format_8.hpp"
#include "features/repair/ledger_files.hpp"
#include "ring/ledger/markers.hpp"

namespace anel {
namespace {

/// Whether this directory entry is part of a backup or of an interrupted update.
bool is_part_of_backup(const std::string& name) {
    return is_text_name(name) || waiting_file(name) || name == ledger_folder || name == unfinished_ledger ||
           name == staging_folder;
}

/// Reads the backup as the user who ran the command, and writes as the owner of the new folder.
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
            static_cast<void>(clear_target(folder_));
            if (report.error().code != ErrorCode::disk_full) return report;
            return tl::unexpected{as_caller([&] { return does_not_fit(backup_, sizes_, folder_, report.error()); })};
        }
        if (report->old_ledger)
            ANEL_TRY(remove_tree(options_.folder, *std::exchange(report->old_ledger, std::nullopt)));
        ANEL_TRY(remove_marker(folder_, Marker::unfinished));
        return report;
    }

private:
    Result<void> open_backup() {
        ANEL_TRY(add_target_folder(options_.backup));
        const AsCaller reading;
        backup_ = ANEL_TRY(open_folder_to_read(options_.backup));
        if (!ANEL_TRY(plan_migration(backup_))) ANEL_TRY(check_folder_version(backup_));
        if (lock_file(backup_.data.get(), LockKind::shared) == Lock::busy)
            return unusable(options_.backup.string() + " is being updated", "try again when that has finished");
        for (const auto* ledger : {ledger_folder, unfinished_ledger}) {
            if (status_at(backup_.data.get(), fmt::format("{}/{}", ledger, name_of(Marker::backup)).c_str())) return {};
        }
        return unusable(options_.backup.string() + " is not a finished backup (.anel/backup is missing)",
                        "if it is a plain copy of a data folder, use anel repair --adopt instead");
    }

    /// Decides which of the oldest files to leave out.
    Result<void> choose_files() {
        const AsCaller reading;
        const bool has_ledger = ANEL_TRY(open_inner_folders(backup_));
        sizes_ = ANEL_TRY(measure_text(backup_));
        if (options_.retention_bytes != 0) left_out_ = sizes_.last_left_out(options_.retention_bytes);
        if (left_out_ == 0 || options_.accept_loss || !has_ledger) return {};
        return check_all_read(backup_, sizes_, left_out_).map_error([&](Error error) {
            return explained(std::move(error));
        });
    }

    Result<void> claim_folder() {
        const auto& path = options_.folder;
        const mode_t of_backup = (permissions_of(backup_.data.get(), "") & ~mode_t{S_IWOTH}) | S_IRWXU;
        ANEL_TRY(create_target(path, options_.mode.value_or(of_backup)));
        folder_ = ANEL_TRY(open_data_folder(path, std::nullopt, OldLedger::allow));
        marker_ = ANEL_TRY(claim_target(folder_, unfinished_restore));
        return {};
    }

    [[nodiscard]] bool is_left_out(std::optional<std::uint64_t> file) const { return file && *file <= left_out_; }

    Result<void> copy() {
        const int from = backup_.data.get();
        auto names = ANEL_TRY(as_caller([&] { return list_names(from, "the backup"); }));
        std::erase_if(names,
                      [&](const auto& name) { return !is_part_of_backup(name) || is_left_out(rotated_number(name)); });
        std::ranges::partition(names, is_ledger_name);  // see claim_target()
        for (const AsCaller reading; const auto& name : names)
            total_bytes_ += status_at(from, name.c_str()).value_or(FileStatus{}).bytes;
        for (const auto& name : names) ANEL_TRY(copy_entry(from, folder_.data.get(), name));
        return fsync_folder(folder_.data.get(), "the data folder");
    }

    Result<void> copy_entry(int from, int to, const std::string& name) {
        const auto source =
            ANEL_TRY(as_caller([&] { return open_existing(from, name, O_RDONLY | O_NONBLOCK | O_NOFOLLOW); }));
        struct stat parent{};
        struct stat status{};
        if (::fstat(from, &parent) != 0 || ::fstat(source.get(), &status) != 0)
            return io_failure("stat " + name, errno);
        // The folder's owner could rename another user's file into the backup, to trick root into copying it.
        const bool is_foreign = parent.st_uid != 0 && status.st_uid != parent.st_uid &&
                                (status.st_mode & S_IROTH) == 0 && ledger_owner(source.get()) != status.st_uid &&
                                refuses_links();
        if (is_foreign)
            return unusable(fmt::format("{} in the backup has a different owner from its folder", name),
                            "chown the whole backup to one user");
        const mode_t permissions =
            status.st_mode & (S_ISDIR(status.st_mode) ? ACCESSPERMS : DEFFILEMODE) & ~mode_t{S_IWOTH};
        if (S_ISDIR(status.st_mode)) return copy_folder(source.get(), to, name, permissions);
        const auto read = [&](std::span<std::byte> into, std::uint64_t at) {
            options_.progress("copying", copied_bytes_ += into.size(), total_bytes_);
            return as_caller([&] { return read_at(source.get(), into, at, name); });
        };
        ANEL_TRY(copy_bytes(read, static_cast<std::uint64_t>(status.st_size), {}, to, name, permissions));
        const std::array times{status.st_atim, status.st_mtim};
        static_cast<void>(
            // Preserve the timestamps, because they are used to determine the backup's age.
            ::utimensat(to, name.c_str(), times.data(), AT_SYMLINK_NOFOLLOW));
        return {};
    }

    Result<void> copy_folder(int source, int to, const std::string& name, mode_t permissions) {
        if (sys::make_folder(to, name.c_str(), permissions | S_IRWXU) != 0) return creation_failure(to, name, errno);
        const auto folder = ANEL_TRY(open_existing(to, name, O_RDONLY | O_DIRECTORY));
        const auto names = ANEL_TRY(as_caller([&] { return list_names(source, name); }));
        for (const auto& inner : names) {
            if (is_hidden_name(inner) || (name == index_folder && is_left_out(parse_number(inner)))) continue;
            ANEL_TRY(copy_entry(source, folder.get(), inner));
        }
        return fsync_folder(folder.get(), name);
    }

    /// Records that the files were left out on purpose, as retention does when it deletes them.
    Result<void> mark_left_out() {
        if (left_out_ == 0) return {};
        const auto manifest = ANEL_TRY(read_manifest(folder_.anel.get()));
        if (left_out_ >= manifest.back().number) return manifest_is_cut(options_.backup);
        if (manifest.is_trimmed(left_out_)) return {};
        ANEL_TRY(make_folder(folder_, folder_.anel.get(), index_folder));
        ANEL_TRY(drop_index(folder_, manifest.file(left_out_), manifest.after(left_out_)));
        return trim_last_entries(folder_);
    }

    /// A replica's node adopts the folder later. Until then, the list of contents would only keep the operator from
    /// changing the settings.
    Result<void> clear_contents() {
        auto empty = ANEL_TRY(NewFile::create(folder_.anel.get(), {.kind = "marker", .what = ".anel/backup"}));
        return empty.replace(name_of(Marker::backup));
    }

    Result<RestoreReport> report_of(RepairReport adoption) {
        RestoreReport report{std::move(adoption)};
        const auto restored = ANEL_TRY(open_to_read(options_.folder));
        report.first_sequence = ANEL_TRY(restored.output.oldest()).base_sequence.next();
        report.files_left_out = sizes_.count_up_to(left_out_);
        return report;
    }

    Result<RestoreReport> check_and_adopt() {
        const auto explain = [&](Error error) { return explained(std::move(error)); };
        if (ANEL_TRY(plan_migration(folder_))) ANEL_TRY(migrate_format_8(options_.folder));
        ANEL_TRY(settle_restored_backup(options_.folder).map_error(explain));
        ANEL_TRY(open_inner_folders(folder_));
        ANEL_TRY(mark_left_out().map_error(explain));
        leave_data_folder();
        options_.copied();
        RepairOptions adoption;
        adoption.folder = options_.folder;
        adoption.mode = RepairMode::adopt;
        adoption.dry_run = options_.as_replica;
        adoption.accept_loss = options_.accept_loss;
        adoption.progress = options_.progress;
        auto report = ANEL_TRY(repair(adoption).map_error(explain));
        if (report.first_ledger)
            return tl::unexpected{explained({ErrorCode::ledger_damaged, ".anel/ledger is missing"})};
        if (options_.as_replica) ANEL_TRY(clear_contents());
        if (options_.accept_loss)  // the adoption may have given up more
            report.given_up =
                ANEL_TRY(verify_ledger(options_.folder, VerifyScope::checksums, options_.progress)).given_up;
        return report_of(std::move(report));
    }

    /// Rewords errors about a damaged ledger, whose usual hints apply to a data folder rather than a backup.
    Error explained(Error error) {
        const bool is_damage = error.code == ErrorCode::ledger_damaged || error.code == ErrorCode::modified_externally;
        if (!is_damage || error.hint.text == accept_loss_hint) return error;
        const AsCaller reading;
        const auto contents = open_inner_folders(backup_).and_then([&](bool) { return read_contents(backup_); });
        const auto listed = contents.value_or(std::nullopt).value_or(BackupContents{});
        return {error.code,
                fmt::format("{} cannot be restored: {}",
                            listed.is_listed() ? sequences_text(listed.first, listed.end.sequence) : "the backup",
                            error.cause),
                options_.accept_loss || options_.as_replica
                    ? fmt::format("replace the bad files in {}, and try again", options_.backup.string())
                    : accept_loss_hint};
    }

    const RestoreOptions& options_;
    Folders backup_;
    Folders folder_;
    Descriptor marker_;  ///< locked while this restore runs
    TextSizes sizes_;
    std::uint64_t left_out_ = 0;  ///< the files up to this number are not copied
    std::uint64_t total_bytes_ = 0;
    std::uint64_t copied_bytes_ = 0;
};

}  // namespace

Result<RestoreReport> restore(const RestoreOptions& options) { return Restorer{options}.run(); }

}  // namespace anel

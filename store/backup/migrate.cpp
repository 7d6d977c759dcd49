#include "store/backup/migrate.hpp"

#include <format>

#include "common/files/users/privilege.hpp"
#include "ring/ledger/opened_ledger.hpp"
#include "store/backup/backup_steps.hpp"
#include "store/backup/claim.hpp"
#include "store/read/reader_names.hpp"

namespace anel {
namespace {

/// Identifies the targets for DataFolder::close(), by the file identity of each target's ledger. The ledger id would be
/// ambiguous, because copies from an earlier attempt share it.
Result<std::string> names_of_copies(const std::vector<std::filesystem::path>& targets) {
    std::string names;
    for (const auto& target : targets) {
        const auto copy = ANEL_TRY(open_to_read(target));
        names += std::format("{} {}\n", copy.file.present().inode, copy.file.present().created_ns);
    }
    return names;
}

/// Clears the `unfinished` markers of the targets that `source` was moved to. Returns false if `source` was moved
/// elsewhere, or if no target had the marker.
Result<bool> open_copies(const DataFolder& source, const std::vector<std::filesystem::path>& targets) {
    const auto names = names_of_copies(targets);
    if (!names || !ANEL_TRY(source.was_moved_to(*names))) return false;
    bool was_unfinished = false;
    for (const auto& target : targets) {
        const auto copy = ANEL_TRY(DataFolder::open(target, Intent::enter));
        if (copy.kind() == FolderKind::unfinished) was_unfinished = true;
        ANEL_TRY(copy.finish_filling());
    }
    return was_unfinished;
}

}  // namespace

Result<MigrationReport> migrate(const std::filesystem::path& folder, const std::vector<std::filesystem::path>& targets,
                                const Progress& progress) {
    const auto locked = ANEL_TRY(DataFolder::open(folder, Intent::migrate));
    const auto source = ANEL_TRY(open_ledger(locked));
    for (const auto& target : targets) ANEL_TRY(add_target_folder(target));
    MigrationReport report;
    report.was_copied_before = ANEL_TRY(open_copies(source.folders, targets));
    if (report.was_copied_before) return report;
    if (locked.is_closed()) return locked.refusal(Intent::migrate);
    const bool was_replica = source.folders.is_replicated();
    report.is_adopted = was_replica || !same_file(source.file.present(), source.file.identity().file);

    std::vector<DataFolder> copies;
    std::vector<File> claims;
    for (const auto& target : targets) {
        auto copy = open_target(source.folders, target);
        auto claim = copy.and_then([&](const DataFolder& opened) { return claim_target(opened, Filler::migration); });
        if (!claim && claim.error().code == ErrorCode::folder_unusable) {
            for (const auto& earlier : copies) ANEL_TRY(earlier.finish_filling());
        }
        claims.push_back(ANEL_TRY(std::move(claim)));
        copies.push_back(std::move(*copy));
        restrict_target(source.folders, copies.back());
    }
    for (auto& copy : copies) {
        const bool is_first = &copy == &copies.front();
        report.copy =
            ANEL_TRY(copy_ledger(is_first ? folder : targets.front(), copy.path, BackupKind::one_time, progress));
        if (!report.copy.is_intact()) return damaged_copy_error(folder);
        if (is_first && report.is_adopted)
            ANEL_TRY(
                repair({.folder = copy.path, .mode = RepairMode::adopt, .is_own_copy = true, .progress = progress}));
        ANEL_TRY(copy.reload());
        if (is_first && was_replica) ANEL_TRY(copy_readers(source.folders, copy, report.copy.last_sequence));
        ANEL_TRY(copy.join_log(is_first ? DataFolder::Role::founder : DataFolder::Role::newcomer));
    }
    // Mark the source as moved before enabling the targets, so that they are never writable at the same time.
    const auto names = ANEL_TRY(names_of_copies(targets));
    ANEL_TRY(source.folders.close(names));
    for (const auto& copy : copies) ANEL_TRY(copy.finish_filling());
    return report;
}

}  // namespace anel

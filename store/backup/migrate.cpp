#include "store/backup/migrate.hpp"

#include <format>

#include "common/files/data_folder/folder_lock.hpp"
#include "common/files/data_folder/remove_tree.hpp"
#include "common/files/users/privilege.hpp"
#include "ring/ledger/markers.hpp"
#include "ring/ledger/opened_ledger.hpp"
#include "store/backup/backup_steps.hpp"
#include "store/backup/claim.hpp"
#include "store/read/reader_names.hpp"

namespace anel {
namespace {

Result<void> adopt_copy(const Folders& copy, const Progress& progress) {
    RepairOptions options;
    options.folder = copy.path;
    options.mode = RepairMode::adopt;
    options.progress = progress;
    const auto report = ANEL_TRY(repair(options));
    if (report.old_ledger) (void)remove_tree(copy.data, *report.old_ledger);  // the source still has the old ledger
    return {};
}

/// Returns the contents of the `moved` marker: the file identity of each target's ledger. The ledger id would be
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
Result<bool> open_copies(const Folders& source, const std::vector<std::filesystem::path>& targets) {
    const auto names = names_of_copies(targets);
    if (!names || !ANEL_TRY(marker_has_text(source, Marker::moved, *names))) return false;
    bool was_unfinished = false;
    for (const auto& target : targets) {
        const auto copy = ANEL_TRY(open_folder_to_read(target));
        if (ANEL_TRY(has_marker(copy, Marker::unfinished))) was_unfinished = true;
        ANEL_TRY(remove_marker(copy, Marker::unfinished));
    }
    return was_unfinished;
}

}  // namespace

Result<MigrationReport> migrate(const std::filesystem::path& folder, const std::vector<std::filesystem::path>& targets,
                                const Progress& progress) {
    const auto locked = ANEL_TRY(open_folder_to_read(folder));
    ANEL_TRY(take_exclusive_folder_lock(locked.data, locked));
    ANEL_TRY(check_not_closed(locked));
    const auto source = ANEL_TRY(open_to_read(folder));
    for (const auto& target : targets) ANEL_TRY(add_target_folder(target));
    MigrationReport report;
    report.was_copied_before = ANEL_TRY(open_copies(source.folders, targets));
    if (report.was_copied_before) return report;
    ANEL_TRY(check_not_closed(source.folders));
    const bool was_replica = ANEL_TRY(has_marker(source.folders, Marker::replica));
    report.is_adopted = was_replica || !same_file(source.file.present(), source.file.identity().file);

    std::vector<Folders> copies;
    std::vector<File> claims;
    for (const auto& target : targets) {
        auto copy = open_target(source.folders, target);
        auto claim = copy.and_then([&](const Folders& opened) { return claim_target(opened, ""); });
        if (!claim && claim.error().code == ErrorCode::folder_unusable) {
            for (const auto& earlier : copies) ANEL_TRY(remove_marker(earlier, Marker::unfinished));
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
        if (is_first && report.is_adopted) ANEL_TRY(adopt_copy(copy, progress));
        ANEL_TRY(open_inner_folders(copy));
        if (is_first && was_replica) ANEL_TRY(copy_readers(source.folders, copy, report.copy.last_sequence));
        ANEL_TRY(put_marker(copy, Marker::replica));
        ANEL_TRY(put_marker(copy, Marker::newcomer));
        if (is_first) ANEL_TRY(put_marker(copy, Marker::founder));
    }
    // Mark the source as moved before enabling the targets, so that they are never writable at the same time.
    const auto names = ANEL_TRY(names_of_copies(targets));
    ANEL_TRY(put_marker(source.folders, Marker::moved, names));
    for (const auto& copy : copies) ANEL_TRY(remove_marker(copy, Marker::unfinished));
    return report;
}

}  // namespace anel

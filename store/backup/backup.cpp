#include "store/backup/backup.hpp"

#include <algorithm>
#include <format>
#include <initializer_list>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/users/privilege.hpp"
#include "ring/ledger/output/removals.hpp"
#include "store/backup/backup_steps.hpp"
#include "store/backup/claim.hpp"
#include "store/read/copy_list.hpp"
#include "store/repair/backup_commit.hpp"
#include "store/verify/ledger_files.hpp"

namespace anel {
namespace {

/// Recursively restricts the named entries in `copy` to the permissions that they have in `original`.
/// @param usual  the permissions to allow for files that do not exist in the original
void narrow_all(const Folder& original, const Folder& copy, const std::vector<std::string>& names, mode_t usual) {
    std::vector<mode_t> allowed;
    allowed.reserve(names.size());
    for (const auto& name : names) {
        auto status = original.find(name);
        if (!status) status = original.find(name + ".zst");  // it may have been compressed
        allowed.push_back(status ? status->permissions() : usual);
    }
    for (std::size_t at = 0; at < names.size(); ++at) {
        const auto& name = names[at];
        const auto status = copy.find(name).value_or(FileStatus{});
        if ((status.permissions() & ~(allowed[at] | S_IRWXU)) != 0)
            copy.open_file(name, O_RDONLY | O_NONBLOCK).value_or(File{}).restrict_to(allowed[at]);
        if (!status.is_folder()) continue;
        const auto inner = copy.open_folder(name, O_NOFOLLOW).value_or(Folder{});
        narrow_all(original.open_folder(name, O_NOFOLLOW).value_or(Folder{}), inner,
                   inner.names().value_or(std::vector<std::string>{}), usual);
    }
}

/// If the oldest files of the source are missing, lets the copy know that it lacks them too.
Result<void> copy_gap(const LedgerSnapshot& source, const Folders& to) {
    const auto missing = ANEL_TRY(source.output().first_missing());
    return missing ? record_removal(to, missing->number - 1) : Result<void>{};
}

}  // namespace

bool is_as_private(const Folders& source, const Folders& backup) {
    return std::ranges::all_of(std::initializer_list<const char*>{".", ledger_folder, output_name},
                               [&](const char* name) {
                                   const mode_t allowed = source.data.permissions_of(name);
                                   return (backup.data.permissions_of(name) & ~(allowed | S_IRWXU)) == 0;
                               });
}

void narrow_permissions(const Folders& original, const Folders& copy) {
    mode_t usual = original.data.permissions_of(output_name);
    usual |= (usual & (S_IRGRP | S_IROTH)) >> 2U;  // anyone who can read the output may also enter folders
    copy.data.restrict_to(original.data.permissions_of("."));
    auto names = copy.data.names().value_or(std::vector<std::string>{});
    std::erase_if(names, [](const auto& name) {
        return name != ledger_folder && !is_text_name(name) && !is_time_of_check(name);
    });
    narrow_all(original.data, copy.data, names, usual);
}

Result<void> fill_empty_folders(const Folders& copy) {
    const auto names = ANEL_TRY(copy.anel.names());
    for (const auto& name : names) {
        if (copy.anel.find(name).value_or(FileStatus{.mode = S_IFREG}).is_regular()) continue;
        const auto folder = ANEL_TRY(copy.anel.open_folder(name));
        if (!ANEL_TRY(folder.names()).empty()) continue;
        ANEL_TRY(create_file(folder, ".keep", {.kind = "backup", .name = name}, {}));
    }
    return {};
}

Result<BackupReport> report_on(const LedgerSnapshot& source, VerifyReport check) {
    if (check.failure) return std::unexpected{*check.failure};
    const bool is_of_replica = ANEL_TRY(may_be_of_replica(source.folders()));
    const auto end = ANEL_TRY(source.end());
    auto last = ANEL_TRY(source.last_entry());
    return BackupReport{.last_round = end.round,
                        .last_sequence = end.sequence,
                        .output_bytes = end.output_end,
                        .is_of_replica = is_of_replica,
                        .check = std::move(check),
                        .last_entry = last};
}

Result<OpenedLedger> open_source(const std::filesystem::path& folder) {
    auto source = open_ledger(ANEL_TRY(DataFolder::open(folder, Intent::back_up)));
    // A restore that has finished just now has replaced the ledger that we opened.
    if (source && !source->file.check_name(source->folders))
        return failure(ErrorCode::try_again, std::format("the ledger in {} was replaced", folder.string()),
                       "try again");
    return source;
}

Result<void> check_source_contents(const LedgerSnapshot& source) {
    const auto end = ANEL_TRY(source.end());
    VerifyReport report;
    report.last_round = end.round;
    report.last_sequence = end.sequence;
    ANEL_TRY(verify_contents(source.view(), source.output(), report));
    if (report.findings.empty()) return {};
    return modified_externally(report.findings.front().text, "restore an intact copy of the file");
}

Result<LedgerSnapshot> snapshot_for(BackupKind kind, OpenedLedger source) {
    auto snapshot = ANEL_TRY(LedgerSnapshot::take(std::move(source)));
    // If the source lost a round in a power cut, the backup would no longer match its history.
    if (kind == BackupKind::incremental) ANEL_TRY(snapshot.keep_durable_rounds());
    return snapshot;
}

Result<void> check_intact(const BackupReport& report, const std::filesystem::path& folder,
                          const std::filesystem::path& target) {
    const auto fault = std::ranges::find_if(report.check.findings, &VerifyFinding::is_fault);
    if (fault == report.check.findings.end() && report.check.last_round == report.last_round) return {};
    return modified_externally(
        std::format("nothing was backed up, because the copy would be damaged: {}",
                    fault != report.check.findings.end() ? fault->text : "its journal ends too early"),
        std::format("anel verify {} shows the details; if it finds no damage, {} is damaged: {}", folder.string(),
                    target.string(), new_target_hint));
}

Result<BackupReport> copy_ledger(const std::filesystem::path& folder, const std::filesystem::path& target,
                                 BackupKind kind, const Progress& progress) {
    // A migration copies from its first target, which is still marked as unfinished.
    auto opened = ANEL_TRY(kind == BackupKind::incremental ? open_source(folder) : open_to_read(folder));
    const auto source = ANEL_TRY(snapshot_for(kind, std::move(opened)));
    ANEL_TRY(check_source_contents(source));
    auto to = ANEL_TRY(DataFolder::open(target, Intent::enter));
    ANEL_TRY(to.make_ledger_folders());
    ANEL_TRY(copy_checkpoint(source, to));
    const auto journal = ANEL_TRY(journal_files(source));
    for (const auto& file : journal) ANEL_TRY(copy_journal_file(file, to));
    progress("copying", 0, ANEL_TRY(source.end()).output_end);
    ANEL_TRY(copy_indexes(source, to));
    ANEL_TRY(copy_output(source, 1, to, progress));
    ANEL_TRY(copy_gap(source, to));
    ANEL_TRY(complete_output(source, to));
    ANEL_TRY(copy_rest(source, to));
    auto check = ANEL_TRY(verify_ledger(target, VerifyScope::all_of_any_copy, progress));
    auto report = ANEL_TRY(report_on(source, std::move(check)));
    if (kind == BackupKind::one_time) return report;
    ANEL_TRY(check_intact(report, folder, target));
    ANEL_TRY(Marker(to.anel, verified_marker).put());
    return report;
}

BackupContents contents_for(const BackupReport& report) {
    BackupContents contents;
    contents.is_of_replica = report.is_of_replica;
    contents.end = {report.last_round, report.last_sequence, report.output_bytes};
    return contents;
}

Result<DataFolder> open_target(const Folders& original, const std::filesystem::path& target, Intent intent) {
    ANEL_TRY(create_target(target, original.data.permissions_of(".") | S_IRWXU));
    return DataFolder::open(target, intent);
}

void restrict_target(const Folders& original, const Folders& target) {
    const mode_t allowed = original.data.permissions_of(".") | S_IRWXU;
    target.data.restrict_to(allowed);
    // chmod fails if another user owns the folder. In that case, use the umask to protect the files that we create.
    if ((target.data.permissions_of(".") & ~allowed) != 0) restrict_umask_to(original.path);
}

Result<bool> release_if_complete(const DataFolder& target) {
    if (!ANEL_TRY(is_committed(target, ledger_folder))) return false;
    if (ANEL_TRY(target.is_filled_by(Filler::backup))) ANEL_TRY(target.finish_filling());
    return true;
}

Result<BackupReport> create_backup(const DataFolder& original, const std::filesystem::path& target, BackupKind kind,
                                   const Progress& progress, const std::function<void()>& claimed) {
    const auto to = ANEL_TRY(open_target(original, target));
    ANEL_TRY(release_if_complete(to));
    auto marker = ANEL_TRY(claim_target(to, Filler::backup));
    // A network share cannot delete the marker while it is open, so hold the folder's lock in its place.
    ANEL_TRY(take_exclusive_folder_lock(to.data, to));
    marker = {};
    restrict_target(original, to);
    claimed();
    // An erasure that runs meanwhile must know of this copy before it has any text. A journal that we cannot open may be
    // of a later release, whose folder we must not change.
    const ListedCopy copy{CopyKind::backup, place_of_folder(target)};
    const auto listed = open_to_read(original.path)
                            .and_then(std::bind_front(snapshot_for, BackupKind::one_time))
                            .and_then([&](const LedgerSnapshot&) { return list_copy(original, copy); });
    auto report =
        copy_ledger(original.path, target, kind, progress).and_then([&](BackupReport copied) -> Result<BackupReport> {
            const auto folders = ANEL_TRY(DataFolder::open(target, Intent::inspect));
            ANEL_TRY(write_source(folders, original.path));
            if (!listed) copied.unlisted = listed.error().cause;
            else if (original.kind() == FolderKind::backup) copied.unlisted = "its source is a backup itself";
            ANEL_TRY(fill_empty_folders(folders));
            ANEL_TRY(write_contents(folders, folders.data, contents_for(copied)));
            narrow_permissions(original, folders);
            return copied;
        });
    if (report) ANEL_TRY(to.finish_filling());
    else if (!release_if_complete(to).value_or(true) && clear_target(to) && to.finish_filling())
        static_cast<void>(unlist_copies(original, {copy}));
    return report;
}

Result<BackupReport> backup(const std::filesystem::path& folder, const std::filesystem::path& target,
                            const Progress& progress) {
    const auto original = ANEL_TRY(open_source(folder)).folders;  // check the source before creating the target
    ANEL_TRY(add_target_folder(target));
    return create_backup(original, target, BackupKind::one_time, progress);
}

std::unexpected<Error> damaged_copy_error(const std::filesystem::path& folder) {
    return modified_externally("the output differs from the ledger, so the copy does too",
                               std::format("anel verify {} shows the details", folder.string()));
}

}  // namespace anel

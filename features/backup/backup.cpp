#include "features/backup/backup.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>

#include "common/base/descriptor_limit.hpp"
#include "common/files/durable_file.hpp"
#include "common/files/errors.hpp"
#include "common/files/folder_lock.hpp"
#include "common/files/privilege.hpp"
#include "features/backup/backup_steps.hpp"
#include "features/backup/claim.hpp"
#include "features/repair/backup_commit.hpp"
#include "features/repair/ledger_files.hpp"
#include "ring/ledger/markers.hpp"
#include "ring/ledger/output/removals.hpp"

namespace anel {
namespace {

/// Removes group and other permissions that are not in `allowed`. Ignores errors, because FAT and some other file
/// systems have no modes.
void narrow(int folder, const std::string& name, mode_t allowed) {
    const Descriptor file{open_at(folder, name.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC)};
    const mode_t kept = allowed | S_IRWXU | S_ISGID | S_ISVTX;
    struct stat status{};
    if (::fstat(file.get(), &status) == 0 && (status.st_mode & ACCESSPERMS & ~kept) != 0)
        ::fchmod(file.get(), status.st_mode & kept);
}

/// Recursively restricts the named entries in `copy` to the permissions that they have in `original`.
/// @param usual  the permissions to allow for files that do not exist in the original
void narrow_all(int original, int copy, const std::vector<std::string>& names, mode_t usual) {
    std::vector<mode_t> allowed;
    allowed.reserve(names.size());
    for (const AsOwner reading; const auto& name : names) {
        auto status = status_at(original, name.c_str());
        if (!status) status = status_at(original, (name + ".zst").c_str());  // it may have been compressed
        allowed.push_back(status ? status->permissions : usual);
    }
    for (std::size_t at = 0; at < names.size(); ++at) {
        const auto* name = names[at].c_str();
        const auto status = status_at(copy, name).value_or(FileStatus{.is_regular = true});
        if ((status.permissions & ~(allowed[at] | S_IRWXU)) != 0) narrow(copy, name, allowed[at]);
        if (status.is_regular) continue;
        constexpr int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
        const Descriptor inner{open_at(copy, name, flags)};
        const Descriptor of_original{as_owner([&] { return open_at(original, name, flags); })};
        narrow_all(of_original.get(), inner.get(), list_names(inner.get(), name).value_or(std::vector<std::string>{}),
                   usual);
    }
}

/// If the oldest files of the source are missing, lets the copy know that it lacks them too.
Result<void> copy_gap(const LedgerView& from, const OutputReader& output, const Folders& to) {
    const auto missing = ANEL_TRY(with_permissions_for(from.folders.path, [&] { return output.first_missing(); }));
    const PermissionsFor writing{to.path};
    return missing ? record_removal(to, missing->number - 1) : Result<void>{};
}

}  // namespace

void narrow_permissions(const Folders& original, const Folders& copy) {
    mode_t usual = as_owner([&] { return permissions_of(original.data.get(), output_name); });
    usual |= (usual & (S_IRGRP | S_IROTH)) >> 2U;  // anyone who can read the output may also enter folders
    const PermissionsFor writing{copy.path};
    narrow(copy.data.get(), ".", permissions_of(original.data.get(), ""));
    auto names = list_names(copy.data.get(), "the copy").value_or(std::vector<std::string>{});
    std::erase_if(names, [](const auto& name) { return name != ledger_folder && !is_text_name(name); });
    narrow_all(original.data.get(), copy.data.get(), names, usual);
}

Result<void> fill_empty_folders(const Folders& copy) {
    const auto names = ANEL_TRY(list_names(copy.anel.get(), ledger_folder));
    for (const auto& name : names) {
        if (status_at(copy.anel.get(), name.c_str()).value_or(FileStatus{.is_regular = true}).is_regular) continue;
        const auto folder = ANEL_TRY(open_existing(copy.anel.get(), name, O_RDONLY | O_DIRECTORY));
        if (!ANEL_TRY(list_names(folder.get(), name)).empty()) continue;
        ANEL_TRY(create_file(folder.get(), ".keep", {.kind = "backup", .what = name}, {}));
    }
    return {};
}

Result<BackupReport> report_on(const LedgerSnapshot& snapshot, const LedgerView& from, VerifyReport check) {
    if (check.failure) return tl::unexpected{*check.failure};
    const PermissionsFor reading{from.folders.path};
    const bool is_of_replica = ANEL_TRY(may_be_of_replica(from.folders));
    std::optional<IndexEntry> last;
    for (std::size_t at = snapshot.segments.size(); at-- > 0 && !last;) {
        if (snapshot.ends[at].slots == 0) continue;
        last = index_entry(ANEL_TRY(snapshot.segments[at]->header_at(snapshot.ends[at].slots)), {});
        last->rising_from = last->round;
    }
    return BackupReport{.last_round = snapshot.end.round,
                        .last_sequence = snapshot.end.sequence,
                        .output_bytes = snapshot.end.output_end,
                        .is_of_replica = is_of_replica,
                        .check = std::move(check),
                        .last_entry = last};
}

Result<OpenedLedger> open_source(const std::filesystem::path& folder) {
    auto source = open_to_read(folder);
    if (const auto now = ANEL_TRY(open_folder_to_read(folder)); ANEL_TRY(has_marker(now, Marker::unfinished))) {
        return unusable(
            fmt::format("nothing was backed up, because a backup, restore or migration has not finished filling {}",
                        folder.string()),
            "wait for that command, or run it again");
    }
    // A restore that has finished just now has replaced the ledger that we opened.
    if (source && !source->file.check_name(source->folders))
        return failure(ErrorCode::try_again, fmt::format("the ledger in {} was replaced", folder.string()),
                       "try again");
    return source;
}

Result<void> check_source_contents(const LedgerSnapshot& snapshot, const LedgerView& from, const OutputReader& output) {
    const PermissionsFor reading{from.folders.path};
    VerifyReport source;
    source.last_round = snapshot.end.round;
    source.last_sequence = snapshot.end.sequence;
    ANEL_TRY(verify_contents(from, output, source));
    if (source.findings.empty()) return {};
    return modified_externally(source.findings.front().text, "restore an intact copy of the file");
}

Result<BackupReport> copy_snapshot(const LedgerSnapshot& snapshot, const LedgerView& from, OutputReader& output,
                                   const std::filesystem::path& target, const Progress& progress) {
    ANEL_TRY(check_source_contents(snapshot, from, output));
    auto to = ANEL_TRY(with_permissions_for(target, [&] { return open_folder_to_read(target); }));
    ANEL_TRY(with_permissions_for(target, [&] { return make_inner_folders(to); }));
    ANEL_TRY(copy_checkpoint(snapshot, to));
    for (std::size_t at = 0; at < snapshot.segments.size(); ++at) {
        ANEL_TRY(copy_segment(*snapshot.segments[at], snapshot.ends[at], to));
    }
    progress("copying", 0, snapshot.end.output_end);
    auto manifest = manifest_of(snapshot, output);
    // If the newest file has not been renamed to output.txt yet, the snapshot holds the previous file's index.
    const bool waits = manifest.back().number > output.newest().number;
    if (waits) manifest.pop_back();
    ANEL_TRY(copy_text_metadata(from, to, manifest, snapshot.index));
    if (const PermissionsFor writing{target}; waits)
        ANEL_TRY(write_manifest_entry(to.anel.get(), snapshot.newest_file()));
    ANEL_TRY(copy_output(snapshot, from, output, 1, to, progress));
    ANEL_TRY(copy_gap(from, output, to));
    ANEL_TRY(complete_output(snapshot, to));
    ANEL_TRY(copy_rest(snapshot, from, to));
    const PermissionsFor checking{target};
    return report_on(snapshot, from, ANEL_TRY(verify_ledger(target, VerifyScope::all_of_any_copy, progress)));
}

BackupContents contents_for(const BackupReport& report) {
    BackupContents contents;
    contents.is_of_replica = report.is_of_replica;
    contents.end = {report.last_round, report.last_sequence, report.output_bytes};
    return contents;
}

Result<Folders> open_target(const Folders& original, const std::filesystem::path& target) {
    const PermissionsFor writing{target};
    ANEL_TRY(create_target(target, permissions_of(original.data.get(), "") | S_IRWXU));
    return open_folder_to_read(target);
}

void restrict_target(const Folders& original, const Folders& target) {
    const mode_t allowed = permissions_of(original.data.get(), "") | S_IRWXU;
    narrow(target.data.get(), ".", allowed);
    // chmod fails if another user owns the folder. In that case, use the umask to protect the files that we create.
    if ((permissions_of(target.data.get(), "") & ~allowed) != 0) restrict_umask_to(original.path);
}

Result<bool> release_if_complete(const Folders& target) {
    if (!ANEL_TRY(is_committed(target, ledger_folder))) return false;
    if (ANEL_TRY(marker_has_text(target, Marker::unfinished, unfinished_backup)))
        ANEL_TRY(remove_marker(target, Marker::unfinished));
    return true;
}

Result<BackupReport> create_backup(const Folders& original, const std::filesystem::path& target,
                                   const std::function<Result<BackupReport>()>& copy) {
    const PermissionsFor writing{target};
    const auto claimed = ANEL_TRY(open_target(original, target));
    ANEL_TRY(release_if_complete(claimed));
    auto marker = ANEL_TRY(claim_target(claimed, unfinished_backup));
    // A network share cannot delete the marker while it is open, so hold the folder's lock in its place.
    ANEL_TRY(take_exclusive_folder_lock(claimed.data.get(), claimed));
    marker = {};
    restrict_target(original, claimed);
    auto report = copy().and_then([&](BackupReport copied) -> Result<BackupReport> {
        auto folders = ANEL_TRY(open_folder_to_read(target));
        ANEL_TRY(open_inner_folders(folders));
        ANEL_TRY(fill_empty_folders(folders));
        ANEL_TRY(write_contents(folders, folders.data.get(), contents_for(copied)));
        narrow_permissions(original, folders);
        return copied;
    });
    if (report) ANEL_TRY(remove_marker(claimed, Marker::unfinished));
    else if (!release_if_complete(claimed).value_or(true) && clear_target(claimed))
        static_cast<void>(remove_marker(claimed, Marker::unfinished));
    return report;
}

Result<BackupReport> backup(const std::filesystem::path& folder, const std::filesystem::path& target,
                            const Progress& progress) {
    const auto original = ANEL_TRY(open_source(folder)).folders;  // check the source before creating the target
    ANEL_TRY(add_target_folder(target));
    return create_backup(original, target, [&] { return copy_ledger(folder, target, progress); });
}

Result<BackupReport> copy_ledger(const std::filesystem::path& folder, const std::filesystem::path& target,
                                 const Progress& progress) {
    raise_descriptor_limit();  // a snapshot keeps every segment open
    const PermissionsFor reading{folder};
    auto from = ANEL_TRY(open_to_read(folder));
    const LedgerView view = from.view();
    return copy_snapshot(ANEL_TRY(take_snapshot(view, from.output)), view, from.output, target, progress);
}

tl::unexpected<Error> damaged_copy_error(const std::filesystem::path& folder) {
    return modified_externally("the output differs from the ledger, so the copy does too",
                               fmt::format("anel verify {} shows the details", folder.string()));
}

}  // namespace anel

#include "ring/tools/backup/backup.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>

#include "common/descriptor_limit.hpp"
#include "common/files/durable_file.hpp"
#include "common/files/errors.hpp"
#include "common/files/file_lock.hpp"
#include "common/files/privilege.hpp"
#include "ring/ledger/markers.hpp"
#include "ring/services/inspect/ledger_files.hpp"
#include "ring/tools/backup/backup_steps.hpp"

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

Result<void> fill_empty_folders(FileSystem& files, const Folders& copy) {
    const auto names = ANEL_TRY(list_names(copy.anel.get(), ledger_folder));
    for (const auto& name : names) {
        if (status_at(copy.anel.get(), name.c_str()).value_or(FileStatus{.is_regular = true}).is_regular) continue;
        const auto folder = ANEL_TRY(open_existing(files, copy.anel.get(), name, O_RDONLY | O_DIRECTORY));
        if (!ANEL_TRY(list_names(folder.get(), name)).empty()) continue;
        ANEL_TRY(create_file(files, folder.get(), ".keep", {.kind = "backup", .what = name}, {}));
    }
    return {};
}

Result<BackupReport> report_on(const LedgerSnapshot& snapshot, const LedgerView& from, AuditReport check) {
    if (check.failure) return tl::unexpected{*check.failure};
    const PermissionsFor reading{from.folders.path};
    const bool is_of_replica = ANEL_TRY(may_be_of_replica(from.files, from.folders));
    std::optional<IndexEntry> last;
    for (std::size_t at = snapshot.segments.size(); at-- > 0 && !last;) {
        if (snapshot.ends[at].slots == 0) continue;
        last = index_entry(ANEL_TRY(snapshot.segments[at]->header_at(snapshot.ends[at].slots)), {});
        last->rising_from = last->round;
    }
    return BackupReport{
        .checkpoint = snapshot.untrimmed.mark ? std::optional{snapshot.untrimmed.mark->round} : std::nullopt,
        .segments = snapshot.segments.size(),
        .last_round = snapshot.end.round,
        .last_sequence = snapshot.end.sequence,
        .output_bytes = snapshot.end.output_end,
        .is_of_replica = is_of_replica,
        .check = std::move(check),
        .last_entry = last};
}

Result<OpenedLedger> open_source(FileSystem& files, const std::filesystem::path& folder) {
    auto source = open_to_read(files, folder);
    if (const auto now = ANEL_TRY(open_folder_to_read(folder)); ANEL_TRY(has_marker(now, Marker::unfinished))) {
        return unusable(
            fmt::format("nothing was backed up, because anel restore or anel migrate has not finished filling {}",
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
    AuditReport source;
    source.last_round = snapshot.end.round;
    source.last_sequence = snapshot.end.sequence;
    ANEL_TRY(audit_contents(from, output, source));
    if (source.findings.empty()) return {};
    return modified_externally(source.findings.front().text, "restore an intact copy of the file");
}

Result<BackupReport> copy_snapshot(const LedgerSnapshot& snapshot, const LedgerView& from, OutputReader& output,
                                   const std::filesystem::path& target, const Progress& progress) {
    FileSystem& files = from.files;
    ANEL_TRY(check_source_contents(snapshot, from, output));
    auto to = ANEL_TRY(with_permissions_for(target, [&] { return open_folder_to_read(target); }));
    ANEL_TRY(with_permissions_for(target, [&] { return make_inner_folders(files, to); }));
    ANEL_TRY(copy_checkpoint(files, snapshot, to));
    for (std::size_t at = 0; at < snapshot.segments.size(); ++at) {
        ANEL_TRY(copy_segment(files, *snapshot.segments[at], snapshot.ends[at], to));
    }
    progress("copying", 0, snapshot.end.output_end);
    auto manifest = manifest_of(snapshot, output);
    // If the newest file has not been renamed to output.txt yet, the snapshot holds the previous file's index.
    const bool waits = manifest.back().number > output.newest().number;
    if (waits) manifest.pop_back();
    ANEL_TRY(copy_text_metadata(from, to, manifest, snapshot.index));
    if (const PermissionsFor writing{target}; waits)
        ANEL_TRY(write_manifest_entry(files, to.anel.get(), snapshot.newest_file()));
    ANEL_TRY(copy_output(snapshot, from, output, 1, to, progress));
    ANEL_TRY(complete_output(files, snapshot, to));
    ANEL_TRY(copy_rest(snapshot, from, to));
    const PermissionsFor checking{target};
    return report_on(snapshot, from, ANEL_TRY(audit(target, AuditScope::all_of_any_copy, progress)));
}

BackupContents contents_for(const BackupReport& report) {
    BackupContents contents;
    contents.is_of_replica = report.is_of_replica;
    contents.end = {report.last_round, report.last_sequence, report.output_bytes};
    return contents;
}

Result<void> finish_backup(FileSystem& files, const Folders& original, const std::filesystem::path& target,
                           const BackupReport& report) {
    const PermissionsFor writing{target};
    auto copy = ANEL_TRY(open_folder_to_read(target));
    ANEL_TRY(open_inner_folders(copy));
    ANEL_TRY(fill_empty_folders(files, copy));
    ANEL_TRY(write_contents(files, copy, copy.data.get(), contents_for(report)));
    narrow_permissions(original, copy);
    return {};
}

Result<void> make_empty_folder(FileSystem& files, const std::filesystem::path& target,
                               const std::filesystem::path& original) {
    const AsCaller caller;
    std::error_code problem;
    const bool made = mkdir_guarded(target, permissions_of(AT_FDCWD, original) | S_IRWXU) == 0;
    const int error = errno;
    const bool empty = std::all_of(std::filesystem::directory_iterator{reachable(target), problem}, {},
                                   [](const auto& there) { return is_placeholder(there.path().filename()); });
    if (!made && error != EEXIST) problem.assign(error, std::generic_category());
    if (problem || !empty) {
        return failure(ErrorCode::bad_configuration,
                       fmt::format("{} cannot hold a backup: it must be an empty folder or not exist yet{}",
                                   target.string(), problem ? " (" + problem.message() + ")" : ""));
    }
    if (!made) {
        // An existing folder must not have wider permissions than the original.
        const mode_t allowed = permissions_of(AT_FDCWD, original) | S_IRWXU;
        narrow(AT_FDCWD, target, allowed);
        // chmod fails if another user owns the folder. In that case, use the umask to protect the files that we create.
        if ((permissions_of(AT_FDCWD, target) & ~allowed) != 0) restrict_umask_to(original);
    } else {
        const auto parent = ANEL_TRY(open_folder_to_read(target / ".."));
        ANEL_TRY(fsync_folder(files, parent.data.get(), "the name of the copy"));
    }
    return {};
}

Result<BackupReport> backup(const std::filesystem::path& folder, const std::filesystem::path& target,
                            const Progress& progress) {
    FileSystem files;
    const auto original = ANEL_TRY(open_source(files, folder)).folders;  // check the source before creating the target
    ANEL_TRY(add_target_folder(target));
    ANEL_TRY(make_empty_folder(files, target, folder));
    // The target may be the volume of a node that keeps restarting. Lock it so that the node cannot start on a partial
    // copy.
    const auto locked = ANEL_TRY(with_permissions_for(target, [&] { return open_folder_to_read(target); }));
    if (lock_file(locked.data.get(), LockKind::exclusive) == Lock::busy)
        return failure(ErrorCode::folder_unusable, target.string() + " is in use by a node or by another backup");
    auto report = ANEL_TRY(copy_ledger(folder, target, progress));
    ANEL_TRY(finish_backup(files, original, target, report));
    return report;
}

Result<BackupReport> copy_ledger(const std::filesystem::path& folder, const std::filesystem::path& target,
                                 const Progress& progress) {
    allow_all_descriptors();  // a snapshot keeps every segment open
    FileSystem files;
    const PermissionsFor reading{folder};
    auto from = ANEL_TRY(open_to_read(files, folder));
    const LedgerView view = from.view(files);
    return copy_snapshot(ANEL_TRY(take_snapshot(view, from.output)), view, from.output, target, progress);
}

tl::unexpected<Error> unsound_copy_of(const std::filesystem::path& folder) {
    return modified_externally("the output differs from the ledger, so the copy does too",
                               fmt::format("anel verify {} shows the details", folder.string()));
}

}  // namespace anel

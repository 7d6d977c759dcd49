#include "features/repair/ledger_files.hpp"

#include <cstring>

#include <fcntl.h>

#include "common/files/privilege.hpp"
#include "features/keys/shared_key_files.hpp"
#include "features/reading/reader_names.hpp"
#include "features/repair/backup_contents.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/last_backup.hpp"
#include "ring/ledger/markers.hpp"
#include "ring/ledger/output_settings.hpp"

namespace anel {
namespace {

/// Preserves the times of the last backup and upload, so that their alerts still fire after a restore or adoption. The
/// operator needs that reminder, because the new ledger requires a new backup.
Result<void> copy_backup_time(const LedgerView& from, const Folders& to) {
    auto time = read_backup_time(from.folders, last_backup_file);
    const auto uploaded = read_backup_time(from.folders, last_upload_file);
    struct statx updated{};
    if (env().status(from.folders.anel.get(), verified_marker, AT_SYMLINK_NOFOLLOW, STATX_MTIME, updated) == 0)
        time = std::chrono::sys_seconds{std::chrono::seconds{updated.stx_mtime.tv_sec}};
    const PermissionsFor writing{to.path};
    if (uploaded) ANEL_TRY(write_backup_time(to, last_upload_file, *uploaded));
    return time ? write_backup_time(to, last_backup_file, *time) : Result<void>{};
}

}  // namespace

mode_t permissions_of(int folder, const std::string& name) {
    return status_at(folder, name.c_str()).value_or(FileStatus{}).permissions;
}

Bytes counter_page(std::initializer_list<std::pair<std::size_t, std::uint64_t>> counters) {
    Bytes page(MappedPage::bytes);
    for (const auto& [index, value] : counters) std::memcpy(page.data() + index * sizeof value, &value, sizeof value);
    return page;
}

Bytes counter_page_for(const Segment& segment, std::uint64_t slots) {
    if (segment.final_slots()) return counter_page({{0, slots | Segment::sealed_bit}, {1, slots}});
    return counter_page({{0, slots}, {1, slots}, {Segment::partial_copy_counter, 1}});
}

Result<bool> may_be_of_replica(const Folders& folders) {
    const auto contents = ANEL_TRY(read_contents(folders));
    return contents ? contents->is_of_replica : is_replica(folders);
}

Result<void> copy_text_metadata(const LedgerView& from, const Folders& to, const Manifest& manifest,
                                const Descriptor& newest_index) {
    ANEL_TRY(with_permissions_for(to.path, [&] { return write_manifest(to.anel.get(), manifest); }));
    return copy_index(from.folders, to, manifest, newest_index);
}

Result<void> copy_side_files(const LedgerView& from, const Folders& to, CopyPurpose purpose, Sequence end) {
    ANEL_TRY(copy_settings(from.folders, to));
    ANEL_TRY(copy_backup_time(from, to));
    // The keys must be copied, because a ring that has no keys accepts any client.
    ANEL_TRY(copy_keys(from.folders, to));
    if (purpose != CopyPurpose::adoption) ANEL_TRY(copy_shared_keys(from.folders, to));
    // Omit named readers from a replica's backup. It will be restored on another machine, where their cursors would
    // never advance.
    if (purpose != CopyPurpose::backup || !ANEL_TRY(is_replica(from.folders))) {
        ANEL_TRY(copy_readers(from.folders, to, end, purpose == CopyPurpose::take_over));
    }
    if (purpose == CopyPurpose::adoption) return distrust_unverified(from.folders, to, end);
    return purpose == CopyPurpose::take_over ? copy_markers(from.folders, to) : Result<void>{};
}

}  // namespace anel

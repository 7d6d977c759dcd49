#include "ring/services/inspect/ledger_files.hpp"

#include <fcntl.h>

#include "ring/ledger/check_start.hpp"
#include "ring/ledger/last_backup.hpp"
#include "ring/ledger/markers.hpp"
#include "ring/ledger/output_settings.hpp"
#include "ring/os/privilege.hpp"
#include "ring/services/inspect/backup_contents.hpp"
#include "ring/services/keys/shared_key_files.hpp"
#include "ring/services/reading/reader_names.hpp"

namespace anel {
namespace {

/// A ring that has had regular backups keeps their age, and so its alert, just when its updates are certain to be refused.
Result<void> copy_backup_time(const LedgerView& from, const Folders& to) {
    auto time = read_last_backup(from.files, from.folders);
    struct statx updated{};
    if (env().status(from.folders.anel.get(), verified_sign, AT_SYMLINK_NOFOLLOW, STATX_MTIME, updated) == 0)
        time = std::chrono::sys_seconds{std::chrono::seconds{updated.stx_mtime.tv_sec}};
    const RightsFor writing{to.path};
    return time ? write_last_backup(from.files, to, *time) : Result<void>{};
}

}  // namespace

Result<bool> may_be_of_replica(FileSystem& files, const Folders& folders) {
    const auto contents = ANEL_TRY(read_contents(files, folders));
    return contents ? contents->is_of_replica : is_replica(folders);
}

Result<void> copy_text_metadata(const LedgerView& from, const Folders& to, const Manifest& manifest,
                                const Descriptor& newest_index) {
    ANEL_TRY(with_rights_for(to.path, [&] { return write_manifest(from.files, to.anel.get(), manifest); }));
    return copy_index(from.files, from.folders, to, manifest, newest_index);
}

Result<void> copy_side_files(const LedgerView& from, const Folders& to, CopyPurpose purpose, Sequence end) {
    ANEL_TRY(copy_settings(from.files, from.folders, to));
    ANEL_TRY(copy_backup_time(from, to));
    // Without the keys, the ring would serve every client, even those without a key.
    ANEL_TRY(copy_keys(from.files, from.folders, to));
    if (purpose != CopyPurpose::adoption) ANEL_TRY(copy_shared_keys(from.files, from.folders, to));
    // The backup of a replica goes to another machine, where its named readers would never commit again.
    if (purpose != CopyPurpose::backup || !ANEL_TRY(is_replica(from.folders))) {
        ANEL_TRY(copy_readers(from.files, from.folders, to, end));
    }
    return purpose == CopyPurpose::take_over ? copy_markers(from.files, from.folders, to) : Result<void>{};
}

}  // namespace anel

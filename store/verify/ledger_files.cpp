#include "store/verify/ledger_files.hpp"

#include "common/files/io/durable_file.hpp"
#include "ring/ledger/last_backup.hpp"
#include "ring/ledger/output_settings.hpp"
#include "store/keys/shared_key_files.hpp"
#include "store/read/copy_list.hpp"
#include "store/read/erased_list.hpp"
#include "store/read/reader_names.hpp"
#include "store/retention/backup_failures.hpp"
#include "store/verify/backup_contents.hpp"

namespace anel {
namespace {

/// Preserves the times of the last backup, audit and upload, so that their alerts still fire after a restore or adoption.
Result<void> copy_backup_time(const Folders& from, const Folders& to) {
    auto time = read_backup_time(from.anel, last_backup_file);
    if (const auto updated = from.anel.times_of(verified_marker))
        time = std::chrono::sys_seconds{std::chrono::seconds{updated->modified_ns / 1'000'000'000}};
    for (const auto* name : {last_upload_file, last_audit_file}) {
        if (const auto other = read_backup_time(from.anel, name)) ANEL_TRY(write_backup_time(to.anel, name, *other));
    }
    return time ? write_backup_time(to.anel, last_backup_file, *time) : Result<void>{};
}

}  // namespace

Result<bool> may_be_of_replica(const DataFolder& folders) {
    const auto contents = ANEL_TRY(read_contents(folders));
    return contents ? contents->is_of_replica : folders.is_replicated();
}

Result<void> copy_side_files(const DataFolder& from, const DataFolder& to, CopyPurpose purpose, Sequence end) {
    ANEL_TRY(copy_settings(from, to));
    ANEL_TRY(copy_erased(from, to, end));
    for (const auto* name : {erasure_records_name, copy_list_name, offsite_erased_name}) {
        if (const auto file = ANEL_TRY(from.anel.open_file(name, O_RDONLY | O_NONBLOCK)); file.valid())
            ANEL_TRY(copy_whole(file, to.anel, name));
    }
    ANEL_TRY(copy_backup_time(from, to));
    // The keys must be copied, because a ring that has no keys accepts any client.
    ANEL_TRY(copy_keys(from, to));
    if (purpose != CopyPurpose::adoption) ANEL_TRY(copy_shared_keys(from, to));
    // Omit named readers from a replica's backup. It will be restored on another machine, where their cursors would
    // never advance.
    if (purpose != CopyPurpose::backup || !from.is_replicated()) {
        ANEL_TRY(copy_readers(from, to, end, purpose != CopyPurpose::backup));
    }
    if (purpose != CopyPurpose::backup) ANEL_TRY(copy_backup_failures(from, to));
    if (purpose == CopyPurpose::adoption) return distrust_unverified(from, to, end);
    return purpose == CopyPurpose::take_over ? to.join_log(ANEL_TRY(from.role())) : Result<void>{};
}

}  // namespace anel

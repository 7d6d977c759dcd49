#include "store/repair/earlier/format_8.hpp"

#include <fcntl.h>

#include "common/files/data_folder/file_header.hpp"
#include "common/files/data_folder/folder_version.hpp"
#include "common/files/io/durable_file.hpp"
#include "ring/ledger/journal/segment.hpp"
#include "store/repair/backup_commit.hpp"
#include "store/verify/backup_contents.hpp"

namespace anel {
namespace {

bool has_format_8(const Folders& folders, const char* ledger) {
    return old_format_of(folders, ledger).value_or(OldFormat{}).has_current_layout;
}

Result<void> raise_segment_version(const Folders& folders, const std::string& name) {
    const auto segment = ANEL_TRY(folders.journal.open_file(name, O_RDWR | O_NONBLOCK));
    if (ANEL_TRY(read_header<SegmentHeader>(segment, MappedPage::bytes)).version != 8) return {};
    return segment.write_durably(bytes_of(folder_version), MappedPage::bytes + offsetof(SegmentHeader, version),
                                 "segment.version");
}

/// The file `ledger` comes last, because it tells the next run whether there is work left.
Result<void> migrate_ledger(DataFolder& folders, const char* name) {
    ANEL_TRY(folders.make_ledger_folders(name));
    const auto ledger = ANEL_TRY(folders.anel.open_file("ledger", O_RDWR));
    ANEL_TRY(take_exclusive_folder_lock(ledger, folders));
    // Its stream on NATS cannot be continued, so it has to be adopted as a standalone ring.
    if (folders.is_replicated()) ANEL_TRY(folders.close());
    ANEL_TRY(migrate_contents(folders));
    const auto segments = ANEL_TRY(folders.journal.numbers());
    for (const auto number : segments) ANEL_TRY(raise_segment_version(folders, std::to_string(number)));
    return raise_ledger_version(ledger);
}

}  // namespace

Result<bool> needs_migration(const Folders& folders) {
    return has_format_8(folders, ANEL_TRY(folders.data.has(ledger_folder)) ? ledger_folder : unfinished_ledger);
}

Result<void> migrate_format_8(DataFolder folders) {
    for (const auto* name : {staging_folder, unfinished_ledger, ledger_folder}) {
        if (has_format_8(folders, name)) ANEL_TRY(migrate_ledger(folders, name));
    }
    return {};
}

}  // namespace anel

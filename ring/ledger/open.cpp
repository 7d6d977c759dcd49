// Opens or creates the ledger in a data folder, and validates it.
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/data_folder/folders.hpp"
#include "common/files/users/permissions.hpp"
#include "common/text/plural.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/file_ledger.hpp"
#include "ring/ledger/last_block.hpp"

namespace anel {
namespace {

/// Inspects output.txt before a ledger is created. Unless `adopt` is set, the file must be empty or missing.
Result<void> inspect_output(const Folders& folders, bool adopt, LedgerIdentity& identity) {
    auto output = ANEL_TRY(OutputReader::open(folders));
    if (!output) return {};
    auto size = ANEL_TRY(output->size());
    if (size == 0) return {};
    if (!adopt) {
        return unusable(std::format("{} is not empty ({}), and the folder has no ledger",
                                    (folders.path / output_name).string(), plural(size, "byte")),
                        std::format("if its .anel was moved, move it back. Otherwise, move the file away, or keep its "
                                    "text with anel repair --adopt {}; either way, the new ring will have no keys",
                                    folders.path.string()));
    }
    auto whole = ANEL_TRY(output->ends_with_line_feed());
    identity.adopted_bytes = identity.unnumbered_bytes = size;
    identity.base_offset = size + (whole ? 0 : 1);
    return {};
}

/// Keeps other users out of a new ledger's `.anel`, unless they may read its output. A umask is not enough, because the
/// folder may exist already, and a default ACL overrides the umask.
Result<void> close_inner_folder(const Folders& folders) {
    const auto is_open = [&] {
        return folders.anel.status().transform([](auto status) { return (status.mode & S_IRWXO) != 0; });
    };
    if (!ANEL_TRY(is_open()) || may_others_read(folders.path)) return {};
    folders.anel.restrict_to(S_IRWXG);
    if (!ANEL_TRY(is_open())) return {};
    return unusable(std::format("other users could read {}, and this user cannot change that",
                                (folders.path / ledger_folder).string()),
                    "run chmod o-rwx on it as its owner");
}

Result<LedgerFile> open_or_make_ledger(DataFolder& folders, const LedgerOptions& options) {
    auto file = folders.has_ledger() ? ANEL_TRY(LedgerFile::open(folders, true)) : std::nullopt;
    if (file) {
        ANEL_TRY(try_file_system(folders));
    } else {
        ANEL_TRY(FileLedger::make(folders, options));
        ANEL_TRY(folders.reload());
        file = ANEL_TRY(LedgerFile::open(folders, true));
    }
    if (!file) return modified_externally(".anel/ledger was removed while it was being opened");
    return std::move(*file);
}

/// Like check_start(), but first restores the block that a failed write may have destroyed.
Result<void> restore_and_check(const DataFolder& folders, const LedgerFile& file, std::optional<CheckpointMark> mark,
                               OutputWriter& output) {
    ANEL_TRY(check_files(folders, file, output));
    LastBlock block{folders, output, mark};
    // Do not check the tail twice. Another node that is recovering may drop its page in between.
    if (ANEL_TRY(block.restore_if_lost(file.identity().format))) mark->tail_hash = 0;
    ANEL_TRY(check_start(folders, file, mark, output));
    // An adoption leaves no copy. A node must also be able to start on a full disk.
    const auto saved = block.save();
    return !saved && saved.error().code == ErrorCode::disk_full ? Result<void>{} : saved;
}

/// Adds an explanation to the error if the disk is full or access to the folder was denied.
Error as_of_folder(const Folders& folders, Error error) {
    const int number = error.error_number;
    if (number == EACCES || number == EDQUOT) return explain(folders, std::move(error), number).error();
    return error.code == ErrorCode::disk_full ? explain(folders, std::move(error), ENOSPC).error() : error;
}

}  // namespace

Result<void> FileLedger::make(DataFolder& folders, const LedgerOptions& options) {
    LedgerIdentity identity{.id = {}, .format = options.format, .output = {}, .file = {}};
    ANEL_TRY(check_no_remains(folders));
    auto checked =
        check_no_rotated_files(folders).and_then([&] { return inspect_output(folders, options.adopt, identity); });
    if (!checked) {
        // Another node may have created the ledger and written text since we checked.
        return folders.reload() && folders.has_ledger() ? Result<void>{} : checked;
    }
    ANEL_TRY(folders.make_ledger_folders());
    ANEL_TRY(close_inner_folder(folders));
    ANEL_TRY(try_file_system(folders));
    ANEL_TRY(OutputWriter::create(folders));
    const auto output = ANEL_TRY(OutputWriter::reopen(folders));
    identity.output = output.identity();
    identity.id = options.replica_of ? *options.replica_of : LedgerId{env().random()};
    ANEL_TRY(seed_settings(folders, options.settings));
    if (options.replica_of) ANEL_TRY(folders.join_log());
    ANEL_TRY(LedgerFile::create(folders, identity));
    return {};
}

Result<std::unique_ptr<FileLedger>> FileLedger::open(const LedgerOptions& options) {
    const auto intent = options.replica_of ? Intent::replicate : Intent::run;
    auto folders = ANEL_TRY(DataFolder::open(options.folder, intent));
    const auto explained = [&](Error error) { return as_of_folder(folders, std::move(error)); };
    auto file = ANEL_TRY(open_or_make_ledger(folders, options).transform_error(explained));
    ANEL_TRY(share_folder_lock(file.handle(), folders));
    ANEL_TRY(check_inner_folders(folders));
    ANEL_TRY(folders.allows(intent));  // another node may have created a replica meanwhile
    ANEL_TRY(void_unfinished_ledger(folders));
    // The node that created these directory entries may have died before syncing them.
    ANEL_TRY(folders.data.sync());
    ANEL_TRY(folders.anel.sync());
    const auto mark = ANEL_TRY(newest_mark(folders, file.identity().id).transform_error(explained));
    auto output = ANEL_TRY(OutputWriter::open(folders).transform_error(explained));
    if (!output) return output_is_missing(folders);
    ANEL_TRY(restore_and_check(folders, file, mark, *output));
    const auto boot = options.boot ? *options.boot : ANEL_TRY(this_boot());
    const auto rotation = options.replica_of ? OutputRotation{} : ANEL_TRY(read_rotation(folders));
    std::unique_ptr<FileLedger> ledger{
        new FileLedger{std::move(folders), std::move(file), std::move(*output), boot, rotation}};
    ANEL_TRY(ledger->start(options));
    return ledger;
}

Result<void> FileLedger::start(const LedgerOptions& options) {
    is_replica_ = options.replica_of.has_value();
    warn_ = options.warn;
    auto callback = options.durable ? options.durable : [](const std::expected<Round, Error>&) {};
    sync_ = std::make_unique<SyncThread>(file_, std::move(callback), options.sync_took);
    auto own = ANEL_TRY(OutputWriter::reopen(folders_, output_.manifest()));
    ANEL_TRY(go_to_newest());
    if (newest() != nullptr) ANEL_TRY(check_not_from_backup(folders_, *newest()));
    if (newest() != nullptr) ANEL_TRY(recovery_.inspect(*newest()));
    if (newest() != nullptr && !recovery_.may_lack_text()) {
        // If the disk is full, retry on the next write.
        const auto entered = enter_output(*newest());
        if (!entered && entered.error().code != ErrorCode::disk_full) return entered;
    }
    // The output may have rotated since `own` was opened. Open the new file before counting the records below, so that
    // the count includes every round written before the file was opened.
    while (own.newest().number < output_.newest().number) {
        ANEL_TRY(own.open_up_to(output_.newest()));
        ANEL_TRY(go_to_newest());
    }
    Round written;
    if (newest() != nullptr) {
        written = {newest()->base_round().value + ANEL_TRY(newest()->count_records())};
    }
    own.opened_before(written);
    output_.forget_rotated();
    handover_.start(own);
    checkpoints_ = std::make_unique<CheckpointThread>(view(), *sync_, std::move(own));
    return {};
}

}  // namespace anel

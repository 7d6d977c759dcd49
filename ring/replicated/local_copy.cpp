#include "ring/replicated/local_copy.hpp"

#include <fmt/format.h>

#include "common/try.hpp"
#include "ring/inspect/repair.hpp"
#include "ring/ledger/journal/record.hpp"

namespace anel {

Result<std::optional<LedgerId>> LocalCopy::id_of(const std::filesystem::path& folder) {
    FileSystem files;
    auto folders = ANEL_TRY(open_folder_to_read(folder));
    if (!ANEL_TRY(open_inner_folders(folders))) return std::nullopt;
    auto file = ANEL_TRY(LedgerFile::open(files, folders, false));
    return file ? std::optional{file->identity().id} : std::nullopt;
}

Result<std::unique_ptr<LocalCopy>> LocalCopy::open(Options options) {
    std::unique_ptr<LocalCopy> copy{new LocalCopy{std::move(options)}};
    ANEL_TRY(copy->start());
    return copy;
}

/// A ledger of files refuses a copied folder, because the rings on both folders would go on with the same numbers. Here
/// the log decides for all copies.
bool LocalCopy::take_over() const {
    RepairOptions options;
    options.folder = options_.folder;
    options.mode = RepairMode::adopt;
    options.keep_id = true;
    options.boot = options_.boot;
    options.dry_run = true;
    const auto found = repair(options);
    const bool whole = found && found->ledger_copied && !found->output_missing && !found->after &&
                       !found->appended_at && !found->sums_lost_from && found->rewritten.empty() &&
                       found->lost.empty() && found->changed.empty() && found->unchecked.empty();
    if (!whole) return false;
    options.dry_run = false;
    const auto taken = repair(options);
    if (!taken || !taken->old_ledger) return false;
    std::error_code ignored;  // it says the same as the new one
    std::filesystem::remove_all(options_.folder / *taken->old_ledger, ignored);
    return true;
}

Result<void> LocalCopy::start() {
    LedgerOptions options;
    options.folder = options_.folder;
    options.format = options_.format;
    options.copy_of = options_.id;
    options.sync_took = options_.sync_took;
    options.boot = options_.boot;
    auto ledger = FileLedger::open(options);
    if (!ledger && ledger.error().code == ErrorCode::modified_externally && take_over()) {
        ledger = FileLedger::open(options);
    }
    ledger_ = ANEL_TRY(std::move(ledger));
    lock_ = ANEL_TRY(RegisterFiles::open(options_.folder));
    if (auto taken = lock_->take_id(NodeId{0}); !taken) {
        if (taken.error().code != ErrorCode::id_taken) return forward_error(taken);
        return unusable(
            fmt::format("another living node writes {}: each node of a replicated ledger needs a folder of its "
                        "own",
                        options_.folder.string()));
    }
    auto history = ANEL_TRY(ledger_->read(Round{}));
    if (history.snapshot) sessions_.reset(*history.snapshot);
    for (const auto& round : history.rounds) {
        for (const auto& change : round.changes) sessions_.change(change);
    }
    sessions_.forget_ended();
    const auto grant = ANEL_TRY(ledger_->grant(history.tip.epoch));
    segment_ = grant.segment;
    ANEL_TRY(look_at_end());
    synced_ = end_.round;
    return {};
}

Result<void> LocalCopy::look_at_end() {
    auto end = ANEL_TRY(ledger_->end());
    end_ = end.position;
    fill_ = end.fill;
    return {};
}

Bytes LocalCopy::encode(const RoundRecord& record) const {
    Bytes bytes;
    const auto header = encode_record(record, end_, bytes);
    const auto text = as_bytes(record.text);
    bytes.insert(bytes.end(), text.begin(), text.end());
    bytes.resize(header.length);
    return bytes;
}

Result<void> LocalCopy::write(BytesView bytes, bool begins_file) {
    const auto damaged = [&](std::string_view why) {
        return failure(ErrorCode::ledger_damaged,
                       fmt::format("round {} of the replicated log cannot be used: {}", end_.round.next().value, why));
    };
    if (bytes.size() < record_header_bytes) return damaged("it is too short");
    const auto header = decode_header(bytes);
    if (const auto fault = fault_of(header, end_)) return damaged(*fault);
    auto record = decode_record(header, bytes);
    if (!record) return damaged(record.error());
    // The last life of this node may have begun the file and not written the round.
    begins_file = begins_file && fill_.bytes > 0;
    if (begins_file || segment_bytes_ >= 2 * options_.checkpoint_bytes) {
        const auto new_output = begins_file ? std::optional{header.wall_us} : std::nullopt;
        segment_ = ANEL_TRY(ledger_->rotate(segment_, end_.round, new_output));
        segment_bytes_ = 0;
    }
    for (const auto& change : record->changes) sessions_.change(change);
    sessions_.forget_ended();
    ANEL_TRY(ledger_->commit(segment_, {.round = {header.round},
                                        .first = {header.first},
                                        .count = header.count,
                                        .wall_us = header.wall_us,
                                        .text = std::string{record->text},
                                        .changes = std::move(record->changes)}));
    segment_bytes_ += header.length;
    checkpoint_bytes_ += header.length;
    ++checkpoint_rounds_;
    ANEL_TRY(look_at_end());
    if (begins_file || checkpoint_bytes_ >= options_.checkpoint_bytes ||
        checkpoint_rounds_ >= options_.checkpoint_rounds) {
        checkpoint();
    }
    return {};
}

void LocalCopy::checkpoint() {
    checkpoint_bytes_ = checkpoint_rounds_ = 0;
    const auto& entries = sessions_.by_idleness();
    sync();
    ledger_->checkpoint({end_.round, end_.sequence, end_.wall_us, {entries.begin(), entries.end()}});
}

void LocalCopy::sync() {
    ledger_->sync(segment_, end_.round, false);
    synced_ = end_.round;
}

}  // namespace anel

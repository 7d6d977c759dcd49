#include "ring/inspect/repair.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "ring/inspect/repairer.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/disk/folder_lock.hpp"
#include "ring/ledger/disk/random_number.hpp"

namespace anel {

Repairer::Repairer(const RepairOptions& options, const LedgerView& view, std::optional<Output>& output)
    : options_{options}, view_{view}, output_{output} {
    if (output_) {
        audit_.emplace(*output_);
    }
}

Result<RepairReport> Repairer::run() {
    ANEL_TRY(look_at_files());
    ANEL_TRY(walk_journal());
    ANEL_TRY(look_below());
    ANEL_TRY(write());
    return std::move(report_);
}

Result<void> Repairer::write() {
    report_.adopted = options_.mode == RepairMode::adopt && report_.needs_adoption();
    if (options_.dry_run) return {};
    if (report_.adopted) return adopt();
    // Only the ledger's own file is written to, and nothing after a hole: the next look would not find that hole any
    // more.
    const bool ours = !report_.output_missing && !report_.restored() && report_.lost.empty();
    return ours && !report_.rewritten.empty() ? write_journal() : Result<void>{};
}

Result<void> Repairer::write_journal() {
    writing_ = true;
    audit_.emplace(*output_);
    ANEL_TRY(walk());
    return output_->make_durable(kept_from_);
}

Result<void> Repairer::adopt() {
    // Blanks are durable before text is written after them: a power cut must not leave a hole that looks like text.
    for (const auto& range : report_.lost) {
        ANEL_TRY(output_->write_filler(range.begin, range.end));
    }
    if (!report_.lost.empty()) ANEL_TRY(output_->make_durable(kept_from_));
    ANEL_TRY(write_journal());
    ANEL_TRY(end_output());
    const auto& entries = sessions_.by_idleness();
    end_.sessions = {end_.at.round, end_.at.sequence, end_.at.wall_us, {entries.begin(), entries.end()}};
    const auto id = options_.keep_id ? view_.file.identity().id : LedgerId{random_number()};
    report_.old_ledger = ANEL_TRY(replace_ledger(view_, *output_, end_, id));
    return {};
}

Result<void> Repairer::end_output() {
    if (report_.after && !report_.restored() && !report_.appended_at) {
        return output_->write_filler(report_.after->begin, report_.after->end);
    }
    const auto size = ANEL_TRY(output_->size());
    const bool whole = ANEL_TRY(output_->ends_with_line_feed());
    return whole ? Result<void>{} : output_->write_filler(size, size + 1);
}

namespace {

Result<std::optional<Output>> open_output(FileSystem& files, const Folders& folders, const RepairOptions& options) {
    auto output = Output::open(files, folders, !options.dry_run);
    if (!output || *output || options.dry_run || options.mode != RepairMode::adopt) return output;
    ANEL_TRY(Output::create(files, folders));
    return Output::open(files, folders, true);
}

}  // namespace

Result<RepairReport> repair(const RepairOptions& options) {
    static FileSystem real;
    FileSystem& files = options.files != nullptr ? *options.files : real;
    auto folders = ANEL_TRY(options.dry_run ? open_folder_to_read(options.folder)
                                            : open_data_folder(options.folder, std::nullopt));
    if (!options.dry_run) {
        ANEL_TRY(take_folder_lock_alone(folders.data.get(), folders));
        ANEL_TRY(finish_replacement(files, folders));
    }
    const bool inner = ANEL_TRY(open_inner_folders(folders));
    const auto file = inner ? ANEL_TRY(LedgerFile::open(files, folders, !options.dry_run)) : std::nullopt;
    if (!file) {
        ANEL_TRY(check_no_remains(files, folders));
        return failure(ErrorCode::folder_unusable,
                       fmt::format("there is no ledger in {}: nothing to repair", options.folder.string()));
    }
    if (!options.dry_run) ANEL_TRY(take_folder_lock_alone(file->fd(), folders));
    const auto boot = options.boot ? *options.boot : ANEL_TRY(this_boot());
    ANEL_TRY(check_inner_folders(folders));
    const bool missing = ::faccessat(folders.data.get(), Output::name, F_OK, 0) != 0;
    auto output = ANEL_TRY(open_output(files, folders, options));
    auto report = ANEL_TRY(Repairer{options, {files, folders, *file, boot}, output}.run());
    report.output_missing = missing;
    return report;
}

}  // namespace anel

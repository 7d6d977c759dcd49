#include "store/retention/output_check.hpp"

#include <format>

#include "ring/ledger/check_start.hpp"
#include "store/read/folder_reader.hpp"

namespace anel {
namespace {

/// Returns the first of these rounds whose text does not match its checksum.
Result<std::optional<IndexEntry>> first_changed(DurableRounds& rounds, Round from, Round to) {
    const auto& output = rounds.output();
    ReadAhead ahead;
    while (const auto entry = ANEL_TRY(rounds.first_intact(from, to))) {
        const ByteRange text{entry->output_offset, entry->output_end()};
        if (ANEL_TRY(crc_of_text(ahead, output.text(), text)) != entry->text_crc && !ANEL_TRY(output.is_removed(text)))
            return entry;
        from = entry->round.next();
    }
    return std::nullopt;
}

}  // namespace

std::string OutputCheck::run() {
    const auto changed_at = change_time(Folder::open(ledger_.folder).value_or(Folder{}), output_name);
    if (rounds_ && rounds_->is_stale()) rounds_.reset();  // also in an idle ring, which would keep deleted files open
    if (!gate_.opens(changed_at, std::chrono::steady_clock::now()) && fault_.empty()) return {};
    auto fault = find_fault();
    if (fault && fault->empty()) rounds_->close_files();
    else rounds_.reset();  // the next run confirms a fault on its own
    // Other errors are not about output.txt, and the node or its readers report them.
    if (!fault) fault = fault.error().code == ErrorCode::modified_externally ? fault.error().message() : "";
    return std::exchange(fault_, *fault) == *fault ? fault_ : "";
}

Result<std::string> OutputCheck::find_fault() {
    auto opened = ANEL_TRY(open_to_read(ledger_));
    ANEL_TRY(check_files(opened.folders, opened.file, opened.output));
    if (!rounds_ || rounds_->output().identity() != opened.output.identity()) rounds_.emplace(std::move(opened));
    auto& rounds = *rounds_;
    const auto& output = rounds.output();
    ANEL_TRY(rounds.refresh(Evidence::counters));
    const Round last = rounds.last_round();
    if (changed_) changed_ = ANEL_TRY(first_changed(rounds, changed_->round, std::min(changed_->round, last)));
    if (const auto newest = changed_ ? std::nullopt : ANEL_TRY(rounds.first_intact(last, last))) {
        const auto is_near_end = [&](const IndexEntry& entry) {
            return entry.output_end() + OutputReader::tail_bytes > newest->output_end();
        };
        const Round first = ANEL_TRY(first_round_that(rounds, {output.newest().base_round + 1}, last, is_near_end));
        changed_ = ANEL_TRY(first_changed(rounds, first, last));
    }
    if (!changed_) return std::string{};
    return std::format("another program has changed or truncated {} at sequence {}: run anel verify {}",
                       output.name_of(rounds.file_of(changed_->round)), changed_->first.value, ledger_.folder.string());
}

}  // namespace anel

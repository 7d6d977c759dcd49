#include "ring/inspect/audit_index.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "ring/ledger/disk/crc32c.hpp"

namespace anel {
namespace {

/// Calls `each(file, round, entry)` for the rounds from `from` to `to` that are not in a removed file. It gets no entry
/// where that is damaged or missing.
Result<void> for_each_entry(FileSystem& files, const Folders& folders, const Output& output, Round from, Round to,
                            const auto& each) {
    const auto& series = output.series();
    for (const auto& file : series) {
        const Round last = file.number < series.size() ? std::min(to, Round{series[file.number].base_round}) : to;
        // In this order, because retention removes the index after the text.
        auto index = ANEL_TRY(IndexReader::open(files, folders, file));
        if (ANEL_TRY(output.is_removed(file))) continue;
        for (Round round = std::max(from, Round{file.base_round + 1}); round <= last; round = round.next()) {
            const auto entry = ANEL_TRY(index.first_intact(round, round));
            ANEL_TRY(each(file, round, entry));
        }
    }
    return {};
}

}  // namespace

Result<std::vector<IndexDamage>> check_index(const LedgerView& view, const Output& output, Round from, Round to) {
    std::vector<IndexDamage> found;
    Sequence last;
    const auto note = [&](const OutputFile& file, Round round, const std::optional<IndexEntry>& entry) {
        // If two entries had the same sequence, a reader's text for it would depend on where that reader began.
        if (entry && (entry->count == 0 || entry->first > last)) {
            if (entry->count > 0) last = entry->last();
            return Result<void>{};
        }
        if (found.empty() || found.back().file != file.number) found.push_back({file.number, round, round});
        found.back().last = round;
        return Result<void>{};
    };
    ANEL_TRY(for_each_entry(view.files, view.folders, output, from, to, note));
    if (found.empty() || found.back().file != output.newest().number) return found;
    // What `output` knows as output.txt may have been finished since, and removed with its index.
    const auto now = ANEL_TRY(Output::open(view.files, view.folders, false));
    if (now && ANEL_TRY(now->is_removed(output.newest()))) found.pop_back();
    return found;
}

std::string describe(const IndexDamage& damage) {
    return fmt::format("{} is damaged or missing (rounds {} to {})", index_name(damage.file), damage.first.value,
                       damage.last.value);
}

Result<void> adopt_index(FileSystem& files, const Folders& folders, const Output& output, Round last) {
    const ReadAt read = [&](std::span<std::byte> into, std::uint64_t at) { return output.read(into, at); };
    ReadAhead ahead;
    IndexWriter changed;
    IndexEntry before;
    const auto accept = [&](const OutputFile& file, Round round,
                            const std::optional<IndexEntry>& found) -> Result<void> {
        if (round.value == file.base_round + 1) {
            before = {.first = file.base_sequence.next(),
                      .wall_us = file.begun_us,
                      .output_offset = file.base,
                      .rising_from = round,
                      .round = {}};
        }
        auto entry = found.value_or(IndexEntry{.first = before.last().next(),
                                               .wall_us = before.wall_us,
                                               .output_offset = before.output_end(),
                                               .rising_from = before.rising_from,
                                               .round = round});
        const auto text = ANEL_TRY(ahead.get(read, entry.output_offset, entry.text_bytes));
        if (!found || text.size() < entry.text_bytes || crc32c(text) != entry.text_crc) {
            entry.count = entry.text_bytes = entry.text_crc = 0;
            changed.add(file, entry);
        }
        before = entry;
        return {};
    };
    ANEL_TRY(for_each_entry(files, folders, output, {1}, last, accept));
    return changed.write(files, folders);
}

}  // namespace anel

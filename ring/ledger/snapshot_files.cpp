// Copies the files that a snapshot holds open.
#include <cstring>

#include "common/files/io/bytes.hpp"
#include "common/files/io/durable_file.hpp"
#include "ring/ledger/snapshot.hpp"

namespace anel {
namespace {

/// Builds the first page of a segment or ledger file from (counter index, value) pairs.
Bytes counter_page(std::initializer_list<std::pair<std::size_t, std::uint64_t>> counters) {
    Bytes page(MappedPage::bytes);
    for (const auto& [index, value] : counters) std::memcpy(page.data() + index * sizeof value, &value, sizeof value);
    return page;
}

/// Builds the first page for a copy of `segment` that contains `slots` records.
Bytes counter_page_for(const Segment& segment, std::uint64_t slots) {
    if (segment.final_slots()) return counter_page({{0, slots | Segment::sealed_bit}, {1, slots}});
    return counter_page({{0, slots}, {1, slots}, {Segment::partial_copy_counter, 1}});
}

}  // namespace

Result<std::vector<JournalFile>> LedgerSnapshot::journal_files() const {
    std::vector<JournalFile> files;
    const auto add_file = [&](Segment& segment, std::uint64_t slots) -> Result<void> {
        const auto end = ANEL_TRY(segment.position_at(slots));
        const auto header = bytes_of(segment.header());
        files.push_back({std::to_string(segment.number().value),
                         segment.handle(),
                         end.file_offset,
                         counter_page_for(segment, slots),
                         {header.begin(), header.end()}});
        return {};
    };
    ANEL_TRY(walk_journal({.segment = add_file}));
    return files;
}

Result<void> LedgerSnapshot::copy_checkpoint(const Folders& to, std::span<const TextSum> earlier_gaps) const {
    if (!has_checkpoint_) return {};
    auto extended =
        earlier_gaps.empty() ? std::nullopt : ANEL_TRY(read_checkpoint(checkpoint_, view_.id(), mark_.round));
    if (!extended) return copy_whole(checkpoint_, to.checkpoint, std::to_string(mark_.round.value));
    extended->mark.gaps.insert(extended->mark.gaps.begin(), earlier_gaps.begin(), earlier_gaps.end());
    return write_checkpoint(to, view_.id(), *extended);
}

Result<void> LedgerSnapshot::copy_indexes(const Folders& to) const {
    auto files = manifest();
    ANEL_TRY(write_manifest(to.anel, files));
    // If the newest file has not been renamed to output.txt yet, we hold the index of the file before it.
    if (files.back().number > output_->newest().number) files.pop_back();
    return copy_index(folders(), to, files, newest_index_);
}

Result<void> LedgerSnapshot::copy_ledger_file(const Folders& to) const {
    const auto& file = view_.file.handle();
    const auto permissions = ANEL_TRY(file.status()).permissions();
    const Bytes counters = counter_page({{LedgerFile::named_segment_counter, newest_segment().value}});
    return copy_bytes(file.reader(), 2 * MappedPage::bytes, counters, to.anel, "ledger", permissions);
}

}  // namespace anel

#include "store/backup/backup_steps.hpp"

#include <algorithm>

#include "common/files/io/durable_file.hpp"
#include "ring/ledger/output/text_state.hpp"
#include "store/verify/ledger_files.hpp"

namespace anel {
namespace {

/// Writes to the copy's output files, one after the other.
class OutputCopy {
public:
    OutputCopy(const Folder& data, std::uint64_t newest) : data_{data}, newest_{newest} {}

    /// Returns an invalid handle if the file was deleted or compressed.
    Result<File> open(const OutputFile& file) {
        if (number_ == file.number) return file_;
        ANEL_TRY(finish());
        file_ = ANEL_TRY(data_.open_file(file.number == newest_ ? output_name : rotated_name(file.number), O_RDWR));
        number_ = file.number;
        return file_;
    }

    Result<void> write(std::string_view text, std::uint64_t offset, const OutputFile& file) {
        if (!ANEL_TRY(open(file)).valid()) return {};
        is_written_ = true;
        return file_.write({as_bytes(text)}, offset - file.base, "backup.write");
    }

    Result<void> finish() { return std::exchange(is_written_, false) ? file_.sync_data() : Result<void>{}; }

private:
    const Folder& data_;
    std::uint64_t newest_;
    std::uint64_t number_ = 0;  ///< the number of `file_`
    File file_;
    bool is_written_ = false;
};

}  // namespace

Result<void> copy_journal_file(const JournalFile& file, const Folders& to) {
    const auto permissions = ANEL_TRY(file.file.status()).permissions();
    return copy_bytes(file.file.reader(), file.bytes, file.counters, to.journal, file.name, permissions);
}

Result<void> copy_checkpoint(const LedgerSnapshot& source, const Folders& to, std::span<const TextSum> earlier_gaps) {
    if (!source.has_checkpoint()) return {};
    const auto& file = source.checkpoint_file();
    const auto id = source.view().id();
    auto extended = earlier_gaps.empty() ? std::nullopt : ANEL_TRY(read_checkpoint(file, id, source.mark().round));
    if (!extended) return copy_whole(file, to.checkpoint, std::to_string(source.mark().round.value));
    extended->mark.gaps.insert(extended->mark.gaps.begin(), earlier_gaps.begin(), earlier_gaps.end());
    return write_checkpoint(to, id, *extended);
}

Result<void> copy_indexes(const LedgerSnapshot& source, const Folders& to) {
    auto files = source.manifest();
    ANEL_TRY(write_manifest(to.anel, files));
    // If the newest file has not been renamed to output.txt yet, we hold the index of the file before it.
    if (files.back().number > source.output().newest().number) files.pop_back();
    return copy_index(source.folders(), to, files, source.newest_index());
}

Result<void> copy_output(const LedgerSnapshot& source, std::uint64_t first, const Folders& to,
                         const Progress& progress) {
    const auto& output = source.output();
    const auto manifest = source.manifest();
    const std::uint64_t end = ANEL_TRY(source.end()).output_end;
    const std::uint64_t begin = std::max(ANEL_TRY(output.begin()), manifest.file(first).base);
    const std::uint64_t total = end - std::min(begin, end);
    std::uint64_t done = 0;
    // Copy the newest file first. If retention deletes files while we copy, the backup then lacks only the oldest files
    // and has no gap in the middle.
    for (auto next = manifest.end(); next != manifest.begin() && std::prev(next)->number >= first; --next) {
        const auto& one = *std::prev(next);
        const bool last = next == manifest.end();
        const auto read = [&](std::span<std::byte> into, std::uint64_t at) {
            progress("copying", done += into.size(), total);
            return output.read(into, one.base + at);
        };
        const std::uint64_t bytes = (last ? end : next->base) - one.base;
        const bool exists = last || (!ANEL_TRY(output.is_removed(one)) && ANEL_TRY(output.size_of(one)));
        if (const auto archive = exists && !last ? output.archive_of(one) : std::nullopt) {
            ANEL_TRY(copy_whole(*archive, to.data, archive_name(one.number)));
            progress("copying", done += bytes, total);
        } else if (exists) {
            const auto permissions = source.folders().data.permissions_of(last ? output_name : output.name_of(one));
            ANEL_TRY(copy_bytes(read, bytes, {}, to.data, last ? output_name : rotated_name(one.number), permissions));
        }
    }
    return {};
}

Result<void> complete_output(const LedgerSnapshot& source, const Folders& to) {
    const Round last = ANEL_TRY(source.end()).round;
    OutputCopy copy{to.data, source.manifest().back().number};
    Bytes found;
    const auto complete = [&](const JournalRound& round) -> Result<void> {
        const auto file = ANEL_TRY(copy.open(round.file));
        if (!file.valid()) return {};
        const auto text = round.record.text;
        found.resize(text.size());
        found.resize(ANEL_TRY(file.read(found, round.entry.output_offset - round.file.base)));
        const PendingRewrite pending{.is_last_round = round.entry.round == last,
                                     .is_after_reboot = source.is_after_reboot()};
        if (classify_text(found, text, pending) != TextState::unwritten) return {};
        return copy.write(text, round.entry.output_offset, round.file);
    };
    ANEL_TRY(source.walk_journal({.padding = std::bind_front(&OutputCopy::write, &copy), .round = complete},
                                 LedgerSnapshot::From::checkpoint));
    return copy.finish();
}

Result<void> copy_rest(const LedgerSnapshot& source, const DataFolder& to) {
    const auto end = ANEL_TRY(source.end());
    ANEL_TRY(copy_side_files(source.folders(), to, CopyPurpose::backup, end.sequence));
    const auto& file = source.view().file.handle();
    const auto permissions = ANEL_TRY(file.status()).permissions();
    const Bytes counters = counter_page({{LedgerFile::named_segment_counter, source.newest_segment().value}});
    return copy_bytes(file.reader(), 2 * MappedPage::bytes, counters, to.anel, "ledger", permissions);
}

}  // namespace anel

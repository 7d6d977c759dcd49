#include "store/read/erased_text.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>

#include "common/base/assert.hpp"
#include "common/hash/crc32c.hpp"
#include "common/hash/sha256.hpp"
#include "common/reading/erased_line.hpp"
#include "common/text/base64.hpp"

namespace anel {
namespace {

/// Flipping any of these bits in `D` gives another letter.
constexpr std::array<char, 4> free_bits{0x01, 0x02, 0x08, 0x20};

/// Flips the free bits that are set in `flips`.
void flip_letters(std::span<char> line, std::uint64_t flips) {
    const auto letters = line.last(erased_letters + erased_ending.size());
    for (; flips != 0; flips &= flips - 1) {
        const auto bit = static_cast<std::size_t>(std::countr_zero(flips));
        letters[bit / free_bits.size()] ^= free_bits[bit % free_bits.size()];
    }
}

/// Returns the flips that change a line's CRC by `change`. A CRC is linear, and the letters are always equally far from
/// the end of the line, so one Gaussian elimination serves all lines.
std::uint64_t flips_for(std::uint32_t change) {
    struct Row {
        std::uint32_t change = 0;
        std::uint64_t flips = 0;
    };
    using Rows = std::array<Row, 33>;  // by the width of their change
    static constexpr auto reduced = [](const Rows& rows, Row row) {
        while (const auto known = rows[static_cast<std::size_t>(std::bit_width(row.change))].change)
            row = {row.change ^ known, row.flips ^ rows[static_cast<std::size_t>(std::bit_width(known))].flips};
        return row;
    };
    static const Rows basis = [] {
        Rows rows{};
        for (std::size_t bit = 0; bit < erased_letters * free_bits.size(); ++bit) {
            std::string tail(erased_letters + erased_ending.size(), '\0');
            const auto before = crc32c(as_bytes(tail));
            flip_letters(tail, std::uint64_t{1} << bit);
            const auto row = reduced(rows, {crc32c(as_bytes(tail)) ^ before, std::uint64_t{1} << bit});
            rows[static_cast<std::size_t>(std::bit_width(row.change))] = row;
        }
        return rows;
    }();
    const auto solved = reduced(basis, {change, 0});
    ANEL_ASSERT(solved.change == 0);
    return solved.flips;
}

void erase_line(std::span<char> line, std::size_t kept) {
    const std::string_view text{line.data(), line.size()};
    const auto crc = crc32c(as_bytes(text));
    const auto tail = std::string{erased_key} + to_base64(hash_bytes(sha256({std::string_view{"\0", 1}, text}))) +
                      std::string(erased_letters, 'D') + std::string{erased_ending};
    std::ranges::fill(line.subspan(kept), ' ');
    std::ranges::copy(tail, line.last(tail.size()).begin());
    flip_letters(line, flips_for(crc ^ crc32c(as_bytes(text))));
}

std::span<char> as_characters(Bytes& bytes) { return {reinterpret_cast<char*>(bytes.data()), bytes.size()}; }

constexpr std::size_t line_step_bytes = 4096;

/// Returns where the line with the byte at `at` begins. Text that cannot be read counts as a line break.
Result<std::uint64_t> begin_of_line(const ReadAt& read, std::uint64_t at) {
    for (Bytes before; at > 0; at -= before.size()) {
        before.resize(std::min<std::uint64_t>(at, std::max(line_step_bytes, 2 * before.size())));
        // After a deleted file, only the bytes next to `at` can be read.
        while (ANEL_TRY(read(before, at - before.size())) < before.size()) before.resize(before.size() / 2);
        const auto found = as_text(before).rfind('\n');
        if (before.empty() || found != std::string_view::npos) return at - before.size() + (found + 1);
    }
    return 0;
}

}  // namespace

SequenceSet erase_lines(std::span<char> lines, const SequenceSet& listed) {
    SequenceSet erased;
    const std::string_view text{lines.data(), lines.size()};
    for (std::size_t at = 0, end = 0; (end = text.find('\n', at)) != text.npos; at = end + 1) {
        const auto line = text.substr(at, end + 1 - at);
        constexpr std::string_view opening = R"({"sequence":)";
        if (!line.starts_with(opening)) continue;
        Sequence sequence;
        std::from_chars(line.data() + opening.size(), line.data() + line.size(), sequence.value);
        if (!listed.contains(sequence) || hash_of_erased(line)) continue;
        const auto kept = kept_part_of(line).size();
        if (kept == 0 || kept + erased_tail_bytes > line.size()) continue;  // no node has written this
        erase_line(lines.subspan(at, line.size()), kept);
        erased.add(sequence);
    }
    return erased;
}

Result<void> erase_in_place(const File& file, const ByteRange& range, const SequenceSet& listed) {
    std::string lines;
    return for_each_chunk(file.reader(), range, [&](BytesView chunk, std::uint64_t at) -> Result<void> {
        lines += as_text(chunk);
        if (!erase_lines(lines, listed).empty())
            ANEL_TRY(file.write({as_bytes(lines)}, at + chunk.size() - lines.size(), "erase.write"));
        lines.erase(0, lines.rfind('\n') + 1);
        return {};
    });
}

ReadAt with_erasures(ReadAt read, const SequenceSet& listed) {
    if (listed.empty()) return read;
    return [read = std::move(read), &listed](std::span<std::byte> into, std::uint64_t at) -> Result<std::size_t> {
        const std::uint64_t begin = ANEL_TRY(begin_of_line(read, at));
        const std::size_t skipped = at - begin;
        Bytes text;
        for (std::size_t more = skipped + into.size() + line_step_bytes;; more = text.size()) {
            const std::size_t had = text.size();
            text.resize(had + more);
            const std::size_t got = ANEL_TRY(read(std::span{text}.subspan(had), begin + had));
            text.resize(had + got);
            if (got < more || as_text(text).find('\n', skipped + into.size()) != std::string_view::npos) break;
        }
        erase_lines(as_characters(text), listed);
        const auto wanted = std::span{text}.subspan(std::min(skipped, text.size()));
        const std::size_t size = std::min(into.size(), wanted.size());
        std::ranges::copy(wanted.first(size), into.begin());
        return size;
    };
}

Result<std::vector<ListedText>> locate_listed(FolderReader& reader, const SequenceSet& listed) {
    std::vector<ListedText> files;
    for (auto next = listed.first_from({1}); next && *next <= reader.end();) {
        const OutputFile file = reader.manifest().with_sequence(*next);
        const bool is_newest = file == reader.manifest().back();
        const Sequence last = is_newest ? reader.end() : reader.manifest().after(file.number).base_sequence;
        if (!ANEL_TRY(reader.output().is_removed(file))) files.push_back({file, {}});
        while (!files.empty() && files.back().file == file && next && *next <= last) {
            const auto entry = ANEL_TRY(reader.round_of(*next));
            if (!entry) {  // without the index, the message may be anywhere in the file
                files.back().ranges = {{0, reader.output().end_of(file.number) - file.base}};
                break;
            }
            extend_ranges(files.back().ranges, {entry->output_offset - file.base, entry->output_end() - file.base});
            next = listed.first_from(entry->last().next());
        }
        next = listed.first_from(last.next());
    }
    return files;
}

Result<std::optional<StoredText>> StoredText::open(const Folder& data, const std::string& name, std::uint64_t bytes) {
    const auto file = ANEL_TRY(data.open_file(name, O_RDONLY | O_NONBLOCK));
    if (!file.valid()) return std::nullopt;
    return ANEL_TRY(of(file, name.ends_with(".zst"), bytes));
}

Result<StoredText> StoredText::of(const File& file, bool is_archive, std::uint64_t bytes) {
    StoredText text;
    text.file_ = file;
    if (is_archive) text.archive_ = ANEL_TRY(ArchiveReader::open(file, bytes));
    return text;
}

ReadAt StoredText::reader() {
    if (!archive_) return file_.reader();
    return [this](std::span<std::byte> into, std::uint64_t at) { return archive_->read(file_, into, at); };
}

Result<SequenceSet> StoredText::find_unerased(const ListedText& text, const SequenceSet& listed) {
    SequenceSet found;
    for (const auto& range : text.ranges) {
        std::string lines;
        const auto take = [&](BytesView chunk, std::uint64_t) {
            lines += as_text(chunk);
            found.add(erase_lines(lines, listed));
            lines.erase(0, lines.rfind('\n') + 1);
            return Result<void>{};
        };
        ANEL_TRY(for_each_chunk(reader(), range, take));
    }
    return found;
}

Result<SequenceSet> find_unerased(FolderReader& reader, const SequenceSet& listed) {
    SequenceSet found;
    for (const auto& text : ANEL_TRY(locate_listed(reader, listed))) {
        const auto number = text.file.number;
        const std::string plain = text.file == reader.manifest().back() ? output_name : rotated_name(number);
        for (const auto& name : {plain, archive_name(number)}) {
            const auto bytes = reader.output().end_of(number) - text.file.base;
            if (auto stored = ANEL_TRY(StoredText::open(reader.folders().data, name, bytes)))
                found.add(ANEL_TRY(stored->find_unerased(text, listed)));
        }
    }
    return found;
}

}  // namespace anel

#include "ring/ledger/index/round_index.hpp"

#include <fcntl.h>

#include <algorithm>
#include <format>

#include "common/files/io/bytes.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/hash/crc32c.hpp"
#include "common/text/lines.hpp"

namespace anel {
namespace {

constexpr std::uint64_t index_entry_bytes = offsetof(IndexEntry, round);
constexpr std::uint64_t entries_at_once = 256;
constexpr const char* last_kind = "index.last";

std::string last_name(std::uint64_t file) { return std::format("{}{}", file, last_ending); }

Result<File> open_index(const Folders& folders, const std::string& name, int flags = O_RDONLY) {
    return folders.anel.open_file(std::format("{}/{}", index_folder, name), flags);
}

/// The folder may not exist yet.
Result<Folder> open_index_folder(const Folders& folders) { return folders.anel.open_folder(index_folder); }

}  // namespace

IndexEntry IndexEntry::as_lost() const {
    auto entry = *this;
    entry.count |= lost_bit;
    return entry;
}

IndexEntry IndexEntry::as_written() const {
    auto entry = *this;
    entry.count &= ~lost_bit;
    return entry;
}

IndexEntry IndexEntry::as_served() const {
    auto entry = *this;
    if (is_lost()) entry.count = entry.text_bytes = entry.text_crc = 0;
    return entry;
}

IndexEntry placeholder_after(const IndexEntry& before, Round round) {
    return {.first = before.as_written().last().next(),
            .wall_us = before.wall_us,
            .output_offset = before.output_end(),
            .rising_from = before.rising_from,
            .round = round};
}

IndexEntry entry_before(const OutputFile& file) {
    return {.first = file.base_sequence.next(),
            .wall_us = file.begun_us,
            .output_offset = file.base,
            .rising_from = {file.base_round + 1},
            .round = {file.base_round}};
}

std::uint32_t crc_of_entry(IndexEntry entry) {
    entry.crc = 0;
    return crc32c(bytes_of(entry));
}

IndexEntry index_entry(const RecordHeader& header, const IndexEntry& before) {
    return {.first = {header.first},
            .wall_us = header.wall_us,
            .output_offset = header.output_offset,
            .hash = position_after(header, {}).hash,
            .rising_from = header.wall_us < before.wall_us ? Round{header.round} : before.rising_from,
            .count = static_cast<std::uint32_t>(header.count),
            .text_bytes = static_cast<std::uint32_t>(header.text_bytes),
            .text_crc = header.text_crc,
            .round = {header.round}};
}

void IndexWriter::add(const OutputFile& file, const IndexEntry& entry) {
    const std::uint64_t offset = (entry.round.value - file.base_round - 1) * index_entry_bytes;
    if (runs_.empty() || runs_.back().file != file.number ||
        runs_.back().offset + runs_.back().bytes.size() != offset) {
        runs_.push_back({file.number, offset, {}});
    }
    IndexEntry stored = entry;
    stored.crc = crc_of_entry(entry);
    const auto bytes = bytes_of(stored).first(index_entry_bytes);
    runs_.back().bytes.insert(runs_.back().bytes.end(), bytes.begin(), bytes.end());
}

Result<void> IndexWriter::write(const Folders& folders) const {
    for (const auto& run : runs_) {
        auto handle = ANEL_TRY(open_index(folders, std::to_string(run.file), O_RDWR));
        // The directory entry must be durable before the first write. If the file is empty, its creator may have died
        // before syncing the folder.
        if (!handle.valid() || ANEL_TRY(handle.status()).bytes == 0) {
            const auto folder = ANEL_TRY(make_folder(folders, folders.anel, index_folder));
            handle = ANEL_TRY(folder.open_or_create(std::to_string(run.file)));
            ANEL_TRY(folder.sync());
        }
        if (!handle.valid()) continue;  // retention deleted the file while this node was paused
        ANEL_TRY(handle.write_durably(run.bytes, run.offset, "index.write"));
    }
    return {};
}

Result<IndexReader> IndexReader::open(const Folders& folders, const OutputFile& file) {
    IndexReader reader;
    reader.handle_ = ANEL_TRY(open_index(folders, std::to_string(file.number)));
    reader.file_ = file.number;
    reader.base_round_ = file.base_round;
    if (reader.handle_.valid()) return reader;
    reader.handle_ = ANEL_TRY(open_index(folders, last_name(file.number)));
    if (!reader.handle_.valid()) return reader;
    // A `.last` file stores the round number after its only entry. The entry's checksum covers it.
    Round round;
    ANEL_TRY(reader.handle_.read(std::as_writable_bytes(std::span{&round, 1}), index_entry_bytes));
    reader.base_round_ = round.value - 1;
    return reader;
}

Result<std::optional<IndexEntry>> IndexReader::first_intact(Round from, Round to) {
    const auto entry = ANEL_TRY(stored(from, to));
    return entry ? std::optional{entry->as_served()} : std::nullopt;
}

Result<std::optional<IndexEntry>> IndexReader::stored(Round from, Round to) {
    for (Round round = std::max(from, Round{base_round_ + 1}); round <= to && handle_.valid(); round = round.next()) {
        const std::uint64_t offset = (round.value - base_round_ - 1) * index_entry_bytes;
        if (offset < buffer_offset_ || offset + index_entry_bytes > buffer_offset_ + buffer_.size()) {
            buffer_offset_ = offset;
            buffer_.resize(entries_at_once * index_entry_bytes);
            const auto got = handle_.read(buffer_, offset);
            buffer_.resize(got.value_or(0));
            if (ANEL_TRY(got) < index_entry_bytes) break;
        }
        IndexEntry entry{.first = {}, .rising_from = {}, .round = round};
        std::memcpy(static_cast<void*>(&entry), buffer_.data() + (offset - buffer_offset_), index_entry_bytes);
        if (entry.crc == crc_of_entry(entry)) return entry;
    }
    return std::nullopt;
}

Result<std::optional<IndexEntry>> IndexLookup::first_intact(const Folders& folders, const Manifest& manifest,
                                                            Round from, Round to) {
    while (from <= to) {
        const auto& file = manifest.with_round(from);
        if (!index_ || file_ != file.number) {
            index_.reset();
            index_ = ANEL_TRY(IndexReader::open(folders, file));
            file_ = file.number;
        }
        const bool is_rotated = file.number < manifest.back().number;
        const Round last = is_rotated ? std::min(to, Round{manifest.after(file.number).base_round}) : to;
        if (const auto entry = ANEL_TRY(index_->first_intact(from, last))) return entry;
        from = last.next();
    }
    return std::nullopt;
}

Result<std::vector<std::uint64_t>> list_indexed(const Folders& folders) {
    return ANEL_TRY(open_index_folder(folders)).numbers();
}

Result<std::optional<IndexEntry>> last_with_messages(const Folders& folders, const OutputFile& file,
                                                     const OutputFile& next) {
    if (file.base_sequence == next.base_sequence) return std::nullopt;
    auto index = ANEL_TRY(IndexReader::open(folders, file));
    for (Round round{next.base_round}; round.value > file.base_round; --round.value) {
        const auto entry = ANEL_TRY(index.first_intact(round, round));
        if (!entry || entry->count > 0) return entry;
    }
    return std::nullopt;
}

Result<void> drop_index(const Folders& folders, const OutputFile& file, const OutputFile& next) {
    const auto folder = ANEL_TRY(open_index_folder(folders));
    if (!folder.valid()) return {};
    const auto last = ANEL_TRY(last_with_messages(folders, file, next));
    ANEL_TRY(create_file(folder, last_name(file.number), {.kind = last_kind, .sweeps = false},
                         {last ? bytes_of(*last) : BytesView{}}));
    ANEL_TRY(folder.remove(std::to_string(file.number)));
    return folder.sync();
}

Result<void> trim_last_entries(const Folders& folders) {
    const auto folder = ANEL_TRY(open_index_folder(folders));
    if (!folder.valid()) return {};
    const auto names = ANEL_TRY(folder.names());
    if (std::ranges::any_of(names, is_hidden_name)) remove_abandoned(folder, last_kind);
    std::vector<std::uint64_t> superseded;
    std::uint64_t newest = 0;  // the highest number whose `.last` file is not empty
    for (const auto& name : names) {
        if (!name.ends_with(last_ending)) continue;
        const auto number = parse_number(std::string_view{name}.substr(0, name.find('.')));
        if (!number || name != last_name(*number)) continue;
        superseded.push_back(*number);
        if (folder.size_of(name) > 0) newest = std::max(newest, *number);
    }
    std::erase_if(superseded, [&](std::uint64_t number) { return number >= newest; });
    if (superseded.empty()) return {};
    // Another process may have created the newest file without syncing the folder yet.
    ANEL_TRY(folder.sync());
    for (const auto number : superseded) ANEL_TRY(folder.remove(last_name(number)));
    return folder.sync();
}

Result<File> hold_index(const Folders& folders, const OutputFile& file) {
    return open_index(folders, std::to_string(file.number));
}

Result<void> copy_index(const Folders& from, const Folders& to, const Manifest& manifest, const File& newest) {
    const auto folder = ANEL_TRY(make_folder(to, to.anel, index_folder));
    if (newest.valid()) ANEL_TRY(copy_whole(newest, folder, std::to_string(manifest.back().number)));
    for (const auto& file : std::span{manifest.begin(), manifest.end() - 1}) {
        for (const auto& name : {std::to_string(file.number), last_name(file.number)}) {
            const auto handle = ANEL_TRY(open_index(from, name));
            if (handle.valid()) ANEL_TRY(copy_whole(handle, folder, name));
        }
    }
    return {};
}

}  // namespace anel

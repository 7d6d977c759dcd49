#include "ring/ledger/journal/round_index.hpp"

#include <fcntl.h>

#include <cerrno>

#include "ring/ledger/disk/bytes.hpp"
#include "ring/ledger/disk/crc32c.hpp"

namespace anel {
namespace {

constexpr const char* index_folder = "index";
constexpr std::uint64_t index_entry_bytes = offsetof(IndexEntry, round);
constexpr std::uint64_t entries_at_once = 256;

std::uint32_t crc_of_entry(IndexEntry entry) {
    entry.crc = 0;
    return crc32c(bytes_of(entry));
}

Result<Descriptor> open_index(FileSystem& files, const Folders& folders, std::uint64_t file, int flags = O_RDONLY) {
    return open_existing(files, folders.anel.get(), fmt::format("{}/{}", index_folder, file), flags);
}

}  // namespace

std::string index_name(std::uint64_t file) { return fmt::format("{}/{}/{}", ledger_folder, index_folder, file); }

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

Result<void> IndexWriter::write(FileSystem& files, const Folders& folders) const {
    for (const auto& run : runs_) {
        const auto name = index_name(run.file);
        // The checkpoint that wrote the first entries of a file has made its name durable.
        auto fd = run.offset > 0 ? ANEL_TRY(open_index(files, folders, run.file, O_RDWR)) : Descriptor{};
        Descriptor folder;
        if (!fd.valid()) {
            folder = ANEL_TRY(make_folder(files, folders, folders.anel.get(), index_folder));
            fd = ANEL_TRY(open_or_make(files, folder.get(), std::to_string(run.file)));
        }
        ANEL_TRY(write_all(files, fd.get(), {run.bytes}, run.offset, "index.write", name));
        if (files.fdatasync(fd.get()) != 0) return sync_failure(name, errno);
        if (folder.valid()) ANEL_TRY(fsync_folder(files, folder.get(), ".anel/index"));
    }
    return {};
}

Result<IndexReader> IndexReader::open(FileSystem& files, const Folders& folders, const OutputFile& file) {
    IndexReader reader;
    reader.fd_ = ANEL_TRY(open_index(files, folders, file.number));
    reader.file_ = file.number;
    reader.base_round_ = file.base_round;
    return reader;
}

Result<std::optional<IndexEntry>> IndexReader::first_intact(Round from, Round to) {
    for (Round round = from; round <= to && fd_.valid(); round = round.next()) {
        const std::uint64_t offset = (round.value - base_round_ - 1) * index_entry_bytes;
        if (offset < buffer_offset_ || offset + index_entry_bytes > buffer_offset_ + buffer_.size()) {
            buffer_offset_ = offset;
            buffer_.resize(entries_at_once * index_entry_bytes);
            const auto got = read_at(fd_.get(), buffer_, offset, index_name(file_));
            buffer_.resize(got.value_or(0));
            if (ANEL_TRY(got) < index_entry_bytes) break;
        }
        IndexEntry entry{.first = {}, .rising_from = {}, .round = round};
        std::memcpy(static_cast<void*>(&entry), buffer_.data() + (offset - buffer_offset_), index_entry_bytes);
        if (entry.crc == crc_of_entry(entry)) return entry;
    }
    return std::nullopt;
}

Result<void> copy_index(FileSystem& files, const Folders& from, const Folders& to,
                        const std::vector<OutputFile>& series) {
    const auto folder = ANEL_TRY(make_folder(files, to, to.anel.get(), index_folder));
    for (const auto& file : series) {
        const auto fd = ANEL_TRY(open_index(files, from, file.number));
        if (fd.valid()) ANEL_TRY(copy_whole(files, fd.get(), folder.get(), std::to_string(file.number)));
    }
    return fsync_folder(files, folder.get(), ".anel/index");
}

}  // namespace anel

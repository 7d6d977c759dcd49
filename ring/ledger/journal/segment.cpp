#include "ring/ledger/journal/segment.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "common/assert.hpp"
#include "ring/ledger/disk/bytes.hpp"
#include "ring/ledger/disk/crc32c.hpp"
#include "ring/ledger/disk/errors.hpp"
#include "ring/ledger/disk/fail_points.hpp"
#include "ring/ledger/disk/file_header.hpp"

namespace anel {
namespace {

constexpr std::array<char, 8> segment_magic{'A', 'N', 'E', 'L', 'S', 'E', 'G', '\n'};

/// A read error must not be taken for the end of the records.
Result<std::size_t> read_record(int fd, std::span<std::byte> into, std::uint64_t offset) {
    if (const auto effect = fail_points::pass("record.read"); effect.error != 0) {
        return io_failure("read a record of the journal", effect.error);
    }
    return read_at(fd, into, offset, "a record of the journal");
}

/// How many bytes to read for a record whose header says that it has `length`. A header may claim 2 GiB in a file that
/// ends right after it. A short length is trusted, which saves a system call per record.
Result<std::uint64_t> bytes_to_read(int fd, std::uint64_t offset, std::uint64_t length) {
    constexpr std::uint64_t believed_bytes_max = 8 * 1024 * 1024;
    if (length <= believed_bytes_max) return length;
    const std::uint64_t end = ANEL_TRY(status_of(fd, "a segment of the journal")).bytes;
    return std::min(length, std::max(end, offset + record_header_bytes) - offset);
}

}  // namespace

Result<BootId> this_boot() {
    const auto id = env().boot();
    if (!id) return io_failure("read /proc/sys/kernel/random/boot_id", errno);
    BootId boot{};
    id->copy(boot.data(), boot.size() - 1);
    return boot;
}

Bytes Segment::first_pages(SegmentHeader header) {
    header.magic = segment_magic;
    header.version = folder_version;
    header.crc = crc_of_header(header);
    Bytes pages(records_begin);
    std::memcpy(pages.data() + MappedPage::bytes, &header, sizeof header);
    return pages;
}

Result<std::unique_ptr<Segment>> Segment::open(FileSystem& files, int journal, SegmentNumber number, LedgerId ledger,
                                               const BootId& boot, Access access) {
    const bool write = access == Access::write;
    const std::string name = std::to_string(number.value);
    const std::string what = fmt::format(".anel/journal/{}", name);
    auto fd = ANEL_TRY(open_existing(files, journal, name, write ? O_RDWR : O_RDONLY));
    if (!fd.valid()) return nullptr;
    std::unique_ptr<Segment> segment{new Segment};
    segment->inode_ = ANEL_TRY(status_of(fd.get(), what)).inode;
    segment->fd_ = std::move(fd);
    auto& header = segment->header_ = ANEL_TRY(read_header<SegmentHeader>(segment->fd(), MappedPage::bytes, what));
    if (header.magic != segment_magic) {
        return ledger_damaged(fmt::format("{} is not a segment of a journal", what), hints::good_copy);
    }
    ANEL_TRY(check_version(header.version, what));
    if (header.crc != crc_of_header(header) || header.number != number.value || header.ledger != ledger.value) {
        return ledger_damaged(fmt::format("the header of {} is damaged or belongs to another ledger", what),
                              hints::good_copy);
    }
    segment->words_ = ANEL_TRY(MappedPage::map(segment->fd(), write, what));
    segment->from_earlier_boot_ = header.boot != boot;
    segment->end_ = segment->base();
    return segment;
}

std::optional<FileStatus> Segment::status_in(int journal) const {
    return status_if_same(journal, std::to_string(header_.number).c_str(), inode_);
}

Position Segment::base() const {
    return {.slots = 0,
            .file_offset = records_begin,
            .round = {header_.base_round},
            .sequence = {header_.base_sequence},
            .wall_us = header_.base_wall_us,
            .output_end = header_.base_offset,
            .hash = header_.base_hash};
}

Result<bool> Segment::try_decide(std::uint64_t slots) { return words_.exchange(0, slots, slots + 1); }
Result<bool> Segment::try_seal(std::uint64_t slots) { return words_.exchange(0, slots, slots | sealed_bit); }

Result<void> Segment::seal() {
    std::optional<std::uint64_t> valid;
    if (from_earlier_boot_) {
        valid = ANEL_TRY(slots());
    }
    std::uint64_t seen = word();
    while (seen != (valid.value_or(seen & ~sealed_bit) | sealed_bit)) {
        if (ANEL_TRY(words_.exchange(0, seen, valid.value_or(seen & ~sealed_bit) | sealed_bit))) break;
    }
    return {};
}

void Segment::raise_durable(std::uint64_t slots) {
    // On a full disk the word stays too low. At worst, another node then does a sync that it could have skipped.
    static_cast<void>(words_.raise(1, slots));
}

Result<std::uint64_t> Segment::slots() {
    if (final_slots_) return *final_slots_;
    if (!from_earlier_boot_) return decided();
    if (!valid_records_) {
        Bytes buffer;
        Position at = end_;
        while (const auto next = ANEL_TRY(valid_after(at, buffer))) at = position_after(*next, at);
        if (at.slots < durable()) {
            return damaged(at.slots + 1, at.file_offset,
                           fmt::format("{} slots were durable before the restart of the machine", durable()));
        }
        valid_records_ = at.slots;
    }
    return *valid_records_;
}

Result<std::optional<RecordHeader>> Segment::valid_after(const Position& before, Bytes& buffer) {
    buffer.resize(record_header_bytes);
    auto got = ANEL_TRY(read_record(fd(), buffer, before.file_offset));
    if (got < record_header_bytes) return std::optional<RecordHeader>{};
    const RecordHeader header = header_in(buffer);
    if (fault_of(header, before)) return std::optional<RecordHeader>{};
    buffer.resize(ANEL_TRY(bytes_to_read(fd(), before.file_offset, header.length)));
    got = ANEL_TRY(read_record(fd(), buffer, before.file_offset));
    if (got < header.length || !decode_record(header, buffer)) return std::optional<RecordHeader>{};
    return std::optional{header};
}

Result<Position> Segment::position_at(std::uint64_t slots) {
    std::array<std::byte, 16 * 1024> buffer;  // one read brings the headers of many small records
    BytesView ahead;
    while (end_.slots < slots) {
        if (ahead.size() < record_header_bytes) {
            const auto into = std::span{buffer}.first(end_.slots + 1 < slots ? buffer.size() : record_header_bytes);
            ahead = into.first(ANEL_TRY(read_record(fd(), into, end_.file_offset)));
        }
        if (ahead.size() < record_header_bytes) {
            return damaged(end_.slots + 1, end_.file_offset, "the file ends before it");
        }
        const RecordHeader header = header_in(ahead);
        if (const auto fault = fault_of(header, end_)) return damaged(end_.slots + 1, end_.file_offset, *fault);
        append(header);
        ahead = ahead.subspan(std::min<std::uint64_t>(header.length, ahead.size()));
    }
    if (slots == end_.slots) return end_;
    if (slots == 0) return base();
    auto header = ANEL_TRY(header_at(slots));
    Position before;
    before.slots = slots - 1;
    before.file_offset = starts_[slots - 1];
    return position_after(header, before);
}

Result<RecordHeader> Segment::header_at(std::uint64_t slot) {
    ANEL_ASSERT(slot >= 1);
    ANEL_ASSERT(slot <= starts_.size());
    std::array<std::byte, record_header_bytes> bytes{};
    ANEL_TRY(read_record(fd(), bytes, starts_[slot - 1]));
    return header_in(bytes);
}

Result<RecordHeader> Segment::load(std::uint64_t slot, Bytes& buffer) {
    ANEL_ASSERT(slot >= 1);
    auto before = ANEL_TRY(position_at(slot - 1));
    auto after = ANEL_TRY(position_at(slot));
    buffer.resize(ANEL_TRY(bytes_to_read(fd(), before.file_offset, after.file_offset - before.file_offset)));
    auto got = ANEL_TRY(read_record(fd(), buffer, before.file_offset));
    if (got < record_header_bytes) return damaged(slot, before.file_offset, "the file ends before it");
    buffer.resize(std::min(got, buffer.size()));
    const RecordHeader header = header_in(buffer);
    if (const auto fault = fault_of(header, before)) return damaged(slot, before.file_offset, *fault);
    return header;
}

Result<Record> Segment::read(std::uint64_t slot, Bytes& buffer) {
    auto header = ANEL_TRY(load(slot, buffer));
    auto record = decode_record(header, buffer);
    if (!record) return damaged(slot, starts_[slot - 1], record.error());
    return std::move(*record);
}

Result<Record> Segment::next(ReadAhead& ahead) {
    const std::uint64_t slot = end_.slots + 1;
    const std::uint64_t offset = end_.file_offset;
    const ReadAt read = [this](std::span<std::byte> into, std::uint64_t at) { return read_record(fd(), into, at); };
    auto bytes = ANEL_TRY(ahead.get(read, offset, record_header_bytes));
    if (bytes.size() < record_header_bytes) return damaged(slot, offset, "the file ends before it");
    const RecordHeader header = header_in(bytes);
    if (const auto fault = fault_of(header, end_)) return damaged(slot, offset, *fault);
    const auto length = ANEL_TRY(bytes_to_read(fd(), offset, header.length));
    bytes = ANEL_TRY(ahead.get(read, offset, length));
    auto record = decode_record(header, bytes);
    if (!record) return damaged(slot, offset, record.error());
    append(header);
    return std::move(*record);
}

void Segment::append(const RecordHeader& header) {
    starts_.push_back(end_.file_offset);
    end_ = position_after(header, end_);
}

tl::unexpected<Error> Segment::damaged(std::uint64_t slot, std::uint64_t offset, std::string_view why) const {
    return ledger_damaged(
        fmt::format("the record of round {} (.anel/journal/{}, slot {}, byte {}) cannot be read back: {}",
                    header_.base_round + slot, header_.number, slot, offset, why),
        hints::good_copy);
}

}  // namespace anel

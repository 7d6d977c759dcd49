#include "ring/ledger/journal/segment.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <format>

#include "common/base/assert.hpp"
#include "common/files/data_folder/errors.hpp"
#include "common/files/data_folder/file_header.hpp"
#include "common/files/io/bytes.hpp"
#include "common/files/io/fail_points.hpp"
#include "common/files/io/file_lock.hpp"
#include "common/files/io/stored_bytes.hpp"
#include "common/hash/crc32c.hpp"

namespace anel {
namespace {

constexpr std::array<char, 8> segment_magic{'A', 'N', 'E', 'L', 'S', 'E', 'G', '\n'};

/// This counter is always 0. It is written only to dirty its page.
constexpr std::size_t unused_counter = 2;

/// Pinning slot N locks byte N of the file. Higher offsets are reserved for other locks.
constexpr LockRange all_slots{1, off_t{1} << 40U};

/// Like File::read(), but lets tests inject an error, to check that callers do not mistake it for the end of the records.
Result<std::size_t> read_record(const File& handle, std::span<std::byte> into, std::uint64_t offset) {
    if (const auto effect = fail_points::pass("record.read"); effect.error != 0) {
        return io_failure("read a journal record", effect.error);
    }
    return handle.read(into, offset);
}

/// Limits `length` to the bytes left in the file, so that a corrupt header cannot make us allocate up to 2 GiB. Small
/// lengths are trusted, which saves a system call per record.
Result<std::uint64_t> bytes_to_read(const File& handle, std::uint64_t offset, std::uint64_t length) {
    constexpr std::uint64_t trusted_bytes_max = 8 * 1024 * 1024;
    if (length <= trusted_bytes_max) return length;
    const std::uint64_t end = ANEL_TRY(handle.status()).bytes;
    return std::min(length, std::max(end, offset + record_header_bytes) - offset);
}

}  // namespace

Bytes Segment::first_pages(SegmentHeader header) {
    header.magic = segment_magic;
    header.version = folder_version;
    header.crc = crc_of_header(header);
    Bytes pages(records_begin);
    std::memcpy(pages.data() + MappedPage::bytes, &header, sizeof header);
    return pages;
}

Result<std::unique_ptr<Segment>> Segment::open(const Folders& folders, SegmentNumber number, LedgerId ledger,
                                               const BootId& boot, Access access) {
    const bool write = access == Access::write;
    const std::string name = std::to_string(number.value);
    const std::string what = std::format(".anel/journal/{}", name);
    auto handle = ANEL_TRY(folders.journal.open_file(name, write ? O_RDWR : O_RDONLY));
    if (!handle.valid()) return nullptr;
    std::unique_ptr<Segment> segment{new Segment};
    segment->inode_ = ANEL_TRY(handle.status()).inode;
    segment->folder_ = folders.path;
    segment->handle_ = std::move(handle);
    auto& header = segment->header_ = ANEL_TRY(read_header<SegmentHeader>(segment->handle_, MappedPage::bytes));
    if (header.magic != segment_magic) {
        return ledger_damaged(std::format("{} is not a journal segment", what), hints::salvage(folders.path));
    }
    ANEL_TRY(check_not_newer(header.version, folder_version, what));
    if (header.version != folder_version || header.crc != crc_of_header(header) || header.number != number.value ||
        header.ledger != ledger.value) {
        return ledger_damaged(std::format("the header of {} is damaged or belongs to another ledger", what),
                              hints::salvage(folders.path));
    }
    segment->counters_ = ANEL_TRY(MappedPage::map(segment->handle(), write));
    segment->from_earlier_boot_ = header.boot != boot;
    segment->end_ = base_of(header);
    return segment;
}

std::optional<FileStatus> Segment::status_in(const Folder& journal) const {
    return journal.find_same(std::to_string(header_.number), inode_);
}

Position Segment::base_of(const SegmentHeader& header) {
    return {.slots = 0,
            .file_offset = records_begin,
            .round = {header.base_round},
            .sequence = {header.base_sequence},
            .wall_us = header.base_wall_us,
            .output_end = header.base_offset,
            .hash = header.base_hash};
}

Result<bool> Segment::try_decide(std::uint64_t slots) { return counters_.exchange(0, slots, slots + 1); }
Result<bool> Segment::try_seal(std::uint64_t slots) { return counters_.exchange(0, slots, slots | sealed_bit); }

Result<void> Segment::touch_counters() {
    std::uint64_t seen = 0;
    return counters_.exchange(unused_counter, seen, 0).transform([](bool) {});
}

Result<void> Segment::seal() {
    // Raise the decided counter to the number of records while sealing. Until the next segment exists, readers use this
    // counter to find the last round.
    const std::uint64_t records = ANEL_TRY(count_records());
    for (std::uint64_t seen = state(); (seen & sealed_bit) == 0;) {
        if (ANEL_TRY(counters_.exchange(0, seen, std::max(seen, records) | sealed_bit))) break;
    }
    return {};
}

Result<std::uint64_t> Segment::complete() {
    const auto name = std::format(".anel/journal/{}", header_.number);
    // Dirty the counter page, so that the sync below fails if the page is lost from now on. The seal may already have
    // been lost, so check it afterwards.
    ANEL_TRY(touch_counters());
    if (!sealed()) return epoch_must_end("{} was corrupted by a disk failure", name);
    // Find the slot, if any, whose text a token holder may still write (see pin()). Later pins do not matter, because
    // that holder will find the segment sealed and write nothing.
    const auto pinned_slot = static_cast<std::uint64_t>(find_write_lock(handle_, all_slots).value_or(0));
    std::uint64_t slots = ANEL_TRY(count_records());
    if (slots < pinned_slot) {
        return failure(
            ErrorCode::epoch_must_end,
            std::format("round {} was lost in a disk failure, but a paused node may still write it to output.txt",
                        header_.base_round + pinned_slot),
            "resume or kill the paused node");
    }
    // If records were lost, lower the decided counter to match, because readers and other candidates rely on it.
    // Recount after lowering it, because another candidate may have rewritten a lost record.
    while (slots < decided()) {
        ANEL_TRY(counters_.store(0, slots | sealed_bit));
        slots = ANEL_TRY(count_records());
    }
    const std::uint64_t synced = durable();
    const auto records = ANEL_TRY(write_again(synced + 1, slots));
    // ensure_stored() may drop cached pages before rewriting them, and it is safe to crash in between. Only unacked
    // records would be lost, which could also happen if the kernel evicted the pages.
    const auto end = ANEL_TRY(position_at(slots)).file_offset;
    ANEL_TRY(ensure_stored(handle_, records, end - records.size()));
    const auto effect = fail_points::pass(synced < slots ? "segment.sync" : "seal.sync");
    if (effect.error != 0) return sync_failure(handle_.path(), effect.error);
    ANEL_TRY(handle_.sync_data());
    // Ignore errors, because this counter is only an optimization.
    static_cast<void>(counters_.raise(stored_bytes_counter, end));
    return slots;
}

bool Segment::pin(std::uint64_t slot) {
    return lock_range(handle_, LockKind::exclusive, {static_cast<off_t>(slot), 1}) == Lock::taken;
}

void Segment::unpin() { unlock_range(handle_, all_slots); }

Result<Bytes> Segment::write_again(std::uint64_t first, std::uint64_t last) {
    Bytes records;
    Bytes buffer;
    for (std::uint64_t slot = first; slot <= last; ++slot) {
        ANEL_TRY(read(slot, buffer));
        records.append_range(buffer);
    }
    if (records.empty()) return records;
    ANEL_TRY(handle_.write({records}, starts_[first - 1], "segment.write_again"));
    return records;
}

void Segment::raise_durable(std::uint64_t slots) {
    // On a full disk the counter stays too low. Other nodes and readers then have to repeat the sync.
    static_cast<void>(counters_.raise(1, slots));
}

Result<std::uint64_t> Segment::count_records(std::uint64_t known) {
    const auto read = [this](std::span<std::byte> into, std::uint64_t at) { return read_record(handle_, into, at); };
    return count_from(ANEL_TRY(position_at(std::max(known, durable()))), UINT64_MAX, read);
}

Result<std::uint64_t> Segment::count_stored(std::uint64_t known, std::uint64_t slots) {
    const ReadAt direct = [this](std::span<std::byte> into, std::uint64_t at) {
        return read_from_disk(handle_, into, at);
    };
    ReadAhead ahead;
    const auto read = [&](std::span<std::byte> into, std::uint64_t at) -> Result<std::size_t> {
        const auto bytes = ANEL_TRY(ahead.get(direct, at, into.size()));
        std::ranges::copy(bytes, into.begin());
        return bytes.size();
    };
    return count_from(ANEL_TRY(position_at(known)), slots, read);
}

Result<std::uint64_t> Segment::count_from(Position at, std::uint64_t last, const ReadAt& read) const {
    Bytes buffer;
    while (at.slots < last) {
        buffer.resize(record_header_bytes);
        if (ANEL_TRY(read(buffer, at.file_offset)) < record_header_bytes) break;
        const RecordHeader header = header_in(buffer);
        if (fault_of(header, at)) break;
        buffer.resize(ANEL_TRY(bytes_to_read(handle_, at.file_offset, header.length)));
        if (ANEL_TRY(read(buffer, at.file_offset)) < header.length || !decode_record(header, buffer)) break;
        at = position_after(header, at);
    }
    return at.slots;
}

Result<std::uint64_t> Segment::count_kept(std::uint64_t known) {
    const std::uint64_t slots = ANEL_TRY(count_records(known));
    // Records written after the segment was sealed may still be discarded. Check the seal after counting: if it is not
    // set by now, any node that seals the segment later will keep all the records that we counted.
    return sealed() && !from_earlier_boot() ? std::max(known, std::min(slots, decided())) : slots;
}

Result<std::uint64_t> Segment::count_durable(std::uint64_t known) {
    const std::uint64_t slots = ANEL_TRY(count_kept(known));
    if (slots == known) return slots;
    // A successful sync does not prove that the records were written, so read them back. Do this before the sync,
    // because the data that we read may still be in the drive's volatile write cache. Retry once, since the first sync
    // may report an old error.
    auto stored = count_stored(known, slots);
    if (handle_.sync_if_possible()) return stored;
    stored = count_stored(known, slots);
    ANEL_TRY(handle_.sync_if_possible());
    return stored;
}

Result<Position> Segment::position_at(std::uint64_t slots) {
    std::array<std::byte, 16 * 1024> buffer;  // large enough to fetch many small records in one read
    BytesView ahead;
    while (end_.slots < slots) {
        if (ahead.size() < record_header_bytes) {
            const auto into = std::span{buffer}.first(end_.slots + 1 < slots ? buffer.size() : record_header_bytes);
            ahead = into.first(ANEL_TRY(read_record(handle_, into, end_.file_offset)));
        }
        if (ahead.size() < record_header_bytes) {
            return damaged(end_.slots + 1, end_.file_offset, "the file is truncated");
        }
        const RecordHeader header = header_in(ahead);
        if (const auto fault = fault_of(header, end_)) return damaged(end_.slots + 1, end_.file_offset, *fault);
        append(header);
        ahead = ahead.subspan(std::min<std::uint64_t>(header.length, ahead.size()));
    }
    if (slots == end_.slots) return end_;
    if (slots == 0) return base_of(header_);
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
    ANEL_TRY(read_record(handle_, bytes, starts_[slot - 1]));
    return header_in(bytes);
}

Result<Record> Segment::read(std::uint64_t slot, Bytes& buffer) {
    ANEL_ASSERT(slot >= 1);
    auto before = ANEL_TRY(position_at(slot - 1));
    auto after = ANEL_TRY(position_at(slot));
    buffer.resize(ANEL_TRY(bytes_to_read(handle_, before.file_offset, after.file_offset - before.file_offset)));
    auto got = ANEL_TRY(read_record(handle_, buffer, before.file_offset));
    if (got < record_header_bytes) return damaged(slot, before.file_offset, "the file is truncated");
    buffer.resize(std::min(got, buffer.size()));
    const RecordHeader header = header_in(buffer);
    if (const auto fault = fault_of(header, before)) return damaged(slot, before.file_offset, *fault);
    auto record = decode_record(header, buffer);
    if (!record) return damaged(slot, starts_[slot - 1], record.error());
    return std::move(*record);
}

Result<Record> Segment::read_after(const Position& before, ReadAhead& ahead) const {
    const std::uint64_t slot = before.slots + 1;
    const std::uint64_t offset = before.file_offset;
    const ReadAt read = [this](std::span<std::byte> into, std::uint64_t at) { return read_record(handle_, into, at); };
    auto bytes = ANEL_TRY(ahead.get(read, offset, record_header_bytes));
    if (bytes.size() < record_header_bytes) return damaged(slot, offset, "the file is truncated");
    const RecordHeader header = header_in(bytes);
    if (const auto fault = fault_of(header, before)) return damaged(slot, offset, *fault);
    const auto length = ANEL_TRY(bytes_to_read(handle_, offset, header.length));
    bytes = ANEL_TRY(ahead.get(read, offset, length));
    auto record = decode_record(header, bytes);
    if (!record) return damaged(slot, offset, record.error());
    return std::move(*record);
}

void Segment::append(const RecordHeader& header) {
    starts_.push_back(end_.file_offset);
    end_ = position_after(header, end_);
}

std::unexpected<Error> Segment::damaged(std::uint64_t slot, std::uint64_t offset, std::string_view why) const {
    auto cause = std::format("the record of round {} (.anel/journal/{}, slot {}, byte {}) cannot be read back: {}",
                             header_.base_round + slot, header_.number, slot, offset, why);
    if (slot <= final_slots_.value_or(durable())) {
        auto hint = hints::salvage(folder_);
        hint.for_replica =
            "restart its node, which fetches the round from the servers if they still have it. If that fails, " +
            hint.for_replica;
        return ledger_damaged(std::move(cause), std::move(hint));
    }
    return failure(ErrorCode::sync_failed, std::move(cause),
                   "the disk has lost a write that was not synced yet; check the disk, and restart the node");
}

}  // namespace anel

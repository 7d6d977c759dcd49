// A segment is one numbered file of the journal. See docs/internals/disk-format.md for the exact layout.
//
// Page 0 holds two counters that all nodes map into memory. Counter 0 holds the number of decided slots and the sealed
// bit, and counter 1 holds the number of durable slots. Page 1 holds the immutable header, and the records follow. Slot
// k contains round base_round + k.
//
// For example, counter 0 is 7 and the holder has written the record for slot 8. The holder decides the round with a
// compare-and-set from 7 to 8. A node that wants a new epoch seals the segment with a compare-and-set from 7 to "7,
// sealed". Only one of the two operations can succeed, and the other node can tell from the counter what happened.
//
// The counters coordinate running processes, but they are not synced along with the records. If an unsynced page is
// lost, the counters may show more or fewer rounds than the file contains. The number of rounds is therefore always
// determined by the records, never by a counter (docs/internals/decisions/0057).
#pragma once

#include <array>
#include <memory>

#include "common/files/io/boot_id.hpp"
#include "common/files/io/folder.hpp"
#include "common/files/io/mapped_page.hpp"
#include "common/protocol/format.hpp"
#include "ring/ledger/output/output_file.hpp"
#include "ring/ledger/record.hpp"

namespace anel {

/// Summarizes the ledger's state at the start of the segment. The header is synced before the file is added to the
/// journal.
struct SegmentHeader {
    std::array<char, 8> magic{};
    std::uint32_t version = 0;
    std::uint32_t crc = 0;  ///< CRC32C of the fields that follow
    std::uint64_t ledger = 0;
    std::uint64_t number = 0;
    std::uint64_t epoch = 0;
    BootId boot{};
    std::uint64_t previous_slots = 0;  ///< the final count of decided slots in the previous segment
    std::uint64_t base_round = 0;
    std::uint64_t base_sequence = 0;
    std::int64_t base_wall_us = 0;
    std::uint64_t gap_begin = 0;    ///< the output offset at which the text of earlier rounds ends
    std::uint64_t base_offset = 0;  ///< where this segment's text starts; bytes from `gap_begin` to here are padding
    std::uint64_t base_hash = 0;    ///< the hash of the last record before this segment
    OutputFile output;              ///< the output file that receives this segment's text
    /// A random value if the file is reused, or 0 if it is new. Records are tagged with this value to distinguish them
    /// from old data in the file (see toggle_tag).
    std::uint64_t life = 0;
};

enum class Access { read, write };

/// An open segment. Caches the offsets of the records read so far. Not thread-safe.
///
/// All functions can fail with `io_failed`. Those that change a counter or write a record can fail with `disk_full`.
/// Those that read records fail with `ledger_damaged` if a durable record is damaged, or with `sync_failed` if the
/// record was not durable yet.
class Segment {
public:
    static constexpr std::uint64_t sealed_bit = std::uint64_t{1} << 63U;
    static constexpr std::uint64_t records_begin = 8192;
    /// The index of the counter in which complete() records how many bytes are known to be on disk.
    static constexpr std::size_t stored_bytes_counter = 3;
    /// The index of the counter that `anel backup` sets in its copy of a segment that may still grow.
    static constexpr std::size_t partial_copy_counter = 4;

    /// Returns null if the file does not exist. Fails with `ledger_damaged` for a bad header, or `unsupported` for an
    /// unknown version. Prefer LedgerView::open_segment(), which also detects trimmed segments.
    static Result<std::unique_ptr<Segment>> open(const Folders& folders, SegmentNumber number, LedgerId ledger,
                                                 const BootId& boot, Access access);
    /// The first two pages of a new segment.
    [[nodiscard]] static Bytes first_pages(SegmentHeader header);
    /// The position before the first record of a segment with this header.
    [[nodiscard]] static Position base_of(const SegmentHeader& header);

    [[nodiscard]] SegmentNumber number() const { return {header_.number}; }
    [[nodiscard]] Epoch epoch() const { return {header_.epoch}; }
    [[nodiscard]] Round base_round() const { return {header_.base_round}; }
    [[nodiscard]] const SegmentHeader& header() const { return header_; }
    [[nodiscard]] const File& handle() const { return handle_; }
    /// Returns the file's status, or nullopt if it has been removed from the `journal` folder or replaced.
    [[nodiscard]] std::optional<FileStatus> status_in(const Folder& journal) const;
    /// Whether the machine has rebooted since the segment was created. If so, no process can still be writing to it.
    /// Note that unsynced data can also be lost without a reboot.
    [[nodiscard]] bool from_earlier_boot() const { return from_earlier_boot_; }

    [[nodiscard]] std::uint64_t state() const { return counters_.load(0); }
    [[nodiscard]] std::uint64_t decided() const { return state() & ~sealed_bit; }
    [[nodiscard]] bool sealed() const { return (state() & sealed_bit) != 0; }
    [[nodiscard]] bool is_partial_copy() const { return counters_.load(partial_copy_counter) != 0; }
    /// At least this many slots are durable.
    [[nodiscard]] std::uint64_t durable() const { return counters_.load(1); }
    /// Returns the total size of the records that are decided but not yet synced, including those written by other
    /// nodes. Only records with cached offsets are counted.
    [[nodiscard]] std::uint64_t undurable_bytes() const {
        const std::uint64_t slots = durable();  // read only once, because other nodes may change the value
        return slots < starts_.size() ? end_.file_offset - starts_[slots] : 0;
    }
    /// Marks the page that holds the counters as dirty. This allocates disk space for the counters, and ensures that
    /// the next full sync writes them even if an earlier write failed. May fail with `disk_full`.
    Result<void> touch_counters();
    /// Decides slot `slots` + 1. Returns false if the segment is sealed or the slot is taken. May fail with
    /// `disk_full`.
    Result<bool> try_decide(std::uint64_t slots);
    /// Seals the segment, but only if exactly `slots` are decided and nobody has sealed it.
    Result<bool> try_seal(std::uint64_t slots);
    /// Seals the segment unconditionally.
    Result<void> seal();
    /// Counts the records in a sealed segment, and syncs them along with the seal. Nodes that race to start the next
    /// epoch may get different counts, but every count includes all acked rounds. The node that creates the next
    /// segment stores its count there, which makes it final. Fails with `sync_failed`, `ledger_damaged` or `disk_full`,
    /// or with `epoch_must_end` if a pinned record was lost.
    Result<std::uint64_t> complete();
    void raise_durable(std::uint64_t slots);

    /// Signals to any node starting a new epoch that it must keep this slot's record, because this process may still
    /// write the text to the output. The pin is a file lock, so it is released on exit and does not depend on the page
    /// cache. Returns false if locking fails.
    [[nodiscard]] bool pin(std::uint64_t slot);
    void unpin();
    /// Rewrites the records in these slots, so that the next sync covers them. See sync_thread.hpp.
    /// @return the rewritten bytes, which start at position_at(first - 1)
    Result<Bytes> write_again(std::uint64_t first, std::uint64_t last);

    /// Sets the final count of decided slots, which is in the header of the next segment.
    void set_final_slots(std::uint64_t slots) { final_slots_ = slots; }
    [[nodiscard]] std::optional<std::uint64_t> final_slots() const { return final_slots_; }
    /// Counts the consecutive valid records. The first max(durable(), known) records must exist, or the call fails with
    /// `ledger_damaged`. Only their headers are verified.
    Result<std::uint64_t> count_records(std::uint64_t known = 0);
    /// Counts how many of the first `slots` records are on disk, bypassing the page cache.
    Result<std::uint64_t> count_stored(std::uint64_t known, std::uint64_t slots);
    /// Counts the records that no later epoch can discard, unless a power cut loses them.
    Result<std::uint64_t> count_kept(std::uint64_t known);
    /// Like count_kept(), but only the records that are on disk. It syncs those after the first `known`, and needs no
    /// write access.
    Result<std::uint64_t> count_durable(std::uint64_t known);
    /// Returns the final slot count if it is known. Otherwise, counts the valid records, as recovery would. A complete
    /// last record is included even if the counter does not show it as decided, because the counter update may have
    /// been lost.
    Result<std::uint64_t> slots() { return final_slots_ ? *final_slots_ : count_records(); }

    /// Returns the position after `slots` records, reading headers as needed. May fail with `ledger_damaged`.
    Result<Position> position_at(std::uint64_t slots);
    /// Returns the position after slots() records.
    Result<Position> tip() { return position_at(ANEL_TRY(slots())); }
    Result<RecordHeader> header_at(std::uint64_t slot);
    /// Reads and verifies a record. Slots start at 1. The result points into `buffer`. May fail with `ledger_damaged`.
    Result<Record> read(std::uint64_t slot, Bytes& buffer);
    /// Reads and verifies the record that starts at the given position. Use this for sequential scans. The result
    /// points into `ahead`.
    Result<Record> read_after(const Position& before, ReadAhead& ahead) const;
    /// Adds a newly decided record to the cached offsets.
    void append(const RecordHeader& header);
    /// Returns the error for an unreadable record: `ledger_damaged` if the record is known to have been durable, and
    /// `sync_failed` otherwise.
    [[nodiscard]] std::unexpected<Error> damaged(std::uint64_t slot, std::uint64_t offset, std::string_view why) const;

private:
    Segment() = default;
    /// Decodes the header at the start of `bytes` and removes its tag.
    [[nodiscard]] RecordHeader header_in(BytesView bytes) const {
        return toggle_tag(decode_header(bytes), header_.life);
    }
    /// Counts the valid records, scanning from `at` up to slot `last`.
    Result<std::uint64_t> count_from(Position at, std::uint64_t last, const ReadAt& read) const;

    std::filesystem::path folder_;  ///< the data folder, for hints
    File handle_;
    std::uint64_t inode_ = 0;
    MappedPage counters_;
    SegmentHeader header_;
    bool from_earlier_boot_ = false;
    std::optional<std::uint64_t> final_slots_;
    std::vector<std::uint64_t> starts_;  ///< file offsets of the slots read so far
    Position end_;                       ///< the position after the last slot read
};

}  // namespace anel

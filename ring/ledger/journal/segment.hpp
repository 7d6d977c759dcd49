// A segment: a numbered file of the journal. docs/reference/DISK.md has it byte by byte.
//
// Page 0 has two words that all nodes map: word 0 counts the decided slots and has the sealed bit, word 1 counts the
// durable slots. Page 1 has the header, which never changes. Then come the records. Slot k has round base_round + k.
//
// For example, word 0 is 7 and a holder has written the record of slot 8. It decides the round by a compare-and-set of
// word 0 from 7 to 8. A node that wants a new epoch seals the segment: a compare-and-set from 7 to "7, sealed". The
// node that comes second fails and sees why.
//
// The words order the steps of living processes, but they are not synced with the records. Once the page cache has
// lost a page, they may be behind the records or ahead of them, and nothing tells when that has happened. So a word
// never says how many rounds there are: the records do (docs/decisions/0057).
#pragma once

#include <array>
#include <memory>

#include "ring/ledger/journal/record.hpp"
#include "ring/ledger/output/output_file.hpp"
#include "ring/os/files.hpp"
#include "ring/os/mapped_page.hpp"

namespace anel {

/// Identifies one boot of the machine: /proc/sys/kernel/random/boot_id, padded with zeros.
using BootId = std::array<char, 40>;
[[nodiscard]] Result<BootId> this_boot();

/// Where the segment begins: everything that came before it, in a few numbers. Durable before the segment has its name.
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
    std::uint64_t gap_begin = 0;    ///< where the text of earlier rounds ends in the output, bytes
    std::uint64_t base_offset = 0;  ///< where the text of this segment begins; blanks and a line feed in between
    std::uint64_t base_hash = 0;    ///< of the last record before this segment
    OutputFile output;              ///< the file that the text of its rounds goes to
    /// 0: the file is new. Otherwise it was another segment before, whose bytes are still there after the last record,
    /// and this is a random number that all records of this segment are tagged with (toggle_tag).
    std::uint64_t life = 0;
};

enum class Access { read, write };

/// One open segment. It remembers where the records are that were read so far. For one thread.
class Segment {
public:
    static constexpr std::uint64_t sealed_bit = std::uint64_t{1} << 63U;
    static constexpr std::uint64_t records_begin = 8192;
    /// This word of page 0 says up to which byte the disk is known to have the file. complete() sets it.
    static constexpr std::size_t stored_bytes_word = 3;

    /// None: there is no such file. `ledger_damaged` if its header is wrong, `unsupported` if it has another version.
    /// Only LedgerView::open_segment() knows whether the file counts, so use that.
    [[nodiscard]] static Result<std::unique_ptr<Segment>> open(FileSystem& files, int journal, SegmentNumber number,
                                                               LedgerId ledger, const BootId& boot, Access access);
    /// The first two pages of a new segment.
    [[nodiscard]] static Bytes first_pages(SegmentHeader header);

    [[nodiscard]] SegmentNumber number() const { return {header_.number}; }
    [[nodiscard]] Epoch epoch() const { return {header_.epoch}; }
    [[nodiscard]] Round base_round() const { return {header_.base_round}; }
    [[nodiscard]] const SegmentHeader& header() const { return header_; }
    [[nodiscard]] int fd() const { return fd_.get(); }
    /// None: the file does not have this segment's name in the folder `journal` now. It may have other names.
    [[nodiscard]] std::optional<FileStatus> status_in(int journal) const;
    /// The machine was restarted since the segment was made, so nobody writes it any more. False proves nothing: the
    /// page cache may have been lost all the same.
    [[nodiscard]] bool from_earlier_boot() const { return from_earlier_boot_; }

    [[nodiscard]] std::uint64_t word() const { return words_.load(0); }
    [[nodiscard]] std::uint64_t decided() const { return word() & ~sealed_bit; }
    [[nodiscard]] bool sealed() const { return (word() & sealed_bit) != 0; }
    /// At least this many slots are durable.
    [[nodiscard]] std::uint64_t durable() const { return words_.load(1); }
    /// The bytes that are decided but not durable, from any writer, as far as this object has read the segment.
    [[nodiscard]] std::uint64_t undurable_bytes() const {
        const std::uint64_t slots = durable();  // read once: other nodes raise it
        return slots < starts_.size() ? end_.file_offset - starts_[slots] : 0;
    }
    /// Makes page 0 dirty. So the words have their space on the disk, and the next sync of the whole file writes them,
    /// even if an earlier write has failed. `disk_full`.
    [[nodiscard]] Result<void> touch_words();
    /// Decides slot `slots` + 1. False: the segment is sealed, or another record was decided there. `disk_full`.
    [[nodiscard]] Result<bool> try_decide(std::uint64_t slots);
    /// Seals the segment, but only if exactly `slots` are decided and nobody has sealed it.
    [[nodiscard]] Result<bool> try_seal(std::uint64_t slots);
    /// Seals the segment, however many slots are decided.
    [[nodiscard]] Result<void> seal();
    /// Counts the records of a sealed segment, and makes them and the seal durable. Two candidates may get different
    /// counts, each with all acked rounds. The one that names the next segment is right.
    /// `sync_failed`, `ledger_damaged`, `disk_full`. `fenced`: a record is lost, and its slot is pinned.
    [[nodiscard]] Result<std::uint64_t> complete(FileSystem& files);
    void raise_durable(std::uint64_t slots);

    /// Tells candidates that this process may still write the text of this slot, whose record is complete. It is a
    /// lock, so it ends with the process, and does not depend on the page cache. False: it cannot be had.
    [[nodiscard]] bool pin(std::uint64_t slot);
    void unpin();
    /// Writes the records of these slots once more, so that the next sync covers them. See sync_thread.hpp.
    /// @return their bytes, which begin at position_at(first - 1)
    [[nodiscard]] Result<Bytes> write_again(FileSystem& files, std::uint64_t first, std::uint64_t last);

    /// Sets the final count of decided slots, which is in the header of the next segment.
    void set_final_slots(std::uint64_t slots) { final_slots_ = slots; }
    [[nodiscard]] std::optional<std::uint64_t> final_slots() const { return final_slots_; }
    /// How many records are complete and continue each other. Those up to the durable word, or up to slot `known`, are
    /// taken as complete; `ledger_damaged` if they are missing.
    [[nodiscard]] Result<std::uint64_t> count_records(std::uint64_t known = 0);
    /// How many of the first `slots` records the disk itself has, whatever the page cache shows.
    [[nodiscard]] Result<std::uint64_t> count_stored(std::uint64_t known, std::uint64_t slots);
    /// How many slots count: the final number, or else what the next grant will keep. That includes a last record whose
    /// holder has not decided it yet, because it cannot be told from one whose decision the word has lost.
    [[nodiscard]] Result<std::uint64_t> slots() { return final_slots_ ? *final_slots_ : count_records(); }

    /// The position after that many slots. Reads headers that were not read before. `ledger_damaged`.
    [[nodiscard]] Result<Position> position_at(std::uint64_t slots);
    /// The position after the last slot that counts.
    [[nodiscard]] Result<Position> tip() { return position_at(ANEL_TRY(slots())); }
    [[nodiscard]] Result<RecordHeader> header_at(std::uint64_t slot);
    /// Reads and checks a whole record; the first slot is 1. The record points into `buffer`. `ledger_damaged`.
    [[nodiscard]] Result<Record> read(std::uint64_t slot, Bytes& buffer);
    /// Reads and checks the record after `before`, for a caller that reads many in a row. It points into `ahead`.
    [[nodiscard]] Result<Record> read_after(const Position& before, ReadAhead& ahead) const;
    /// Remembers a record that this process has just decided, after the last one that was read.
    void append(const RecordHeader& header);
    /// The error for the record in this slot, which begins at this byte of the file: `ledger_damaged` if it is known to
    /// have been durable, otherwise `sync_failed`.
    [[nodiscard]] tl::unexpected<Error> damaged(std::uint64_t slot, std::uint64_t offset, std::string_view why) const;

private:
    Segment() = default;
    [[nodiscard]] Position base() const;
    /// The header at the start of these bytes of the file, without its tag.
    [[nodiscard]] RecordHeader header_in(BytesView bytes) const {
        return toggle_tag(decode_header(bytes), header_.life);
    }
    /// Reads a record into `buffer` and checks only its header. `buffer` is shorter if the file ends in the record.
    [[nodiscard]] Result<RecordHeader> load(std::uint64_t slot, Bytes& buffer);
    /// Counts the valid records from `at` on, up to slot `last`.
    [[nodiscard]] Result<std::uint64_t> count_from(Position at, std::uint64_t last, const ReadAt& read) const;

    Descriptor fd_;
    std::uint64_t inode_ = 0;
    MappedPage words_;
    SegmentHeader header_;
    bool from_earlier_boot_ = false;
    std::optional<std::uint64_t> final_slots_;
    std::vector<std::uint64_t> starts_;  ///< file offsets of the slots read so far
    Position end_;                       ///< after the last of them
};

}  // namespace anel

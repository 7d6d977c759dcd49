// `.anel/index/<file>` has one entry for each round in an output file. Readers need it once the journal has been
// trimmed, because lines in the `classic` format do not include a sequence number or commit time.
//
// The entries up to a checkpoint's round are written before the checkpoint is published. All nodes write the same bytes
// at the same offsets, so a delayed write does no harm. Entries after the newest checkpoint are ignored.
//
// Retention deletes an index along with its output file. It keeps the entry for the last deleted message in
// `<file>.last`, so that a cursor just before the oldest remaining message can still be validated. The `.last` file
// also records that retention deleted the output file. If that file had no messages, the `.last` file is empty.
//
// All functions can fail with `io_failed`. A damaged or missing entry is not an error.
#pragma once

#include "common/files/data_folder/folders.hpp"
#include "ring/ledger/output/manifest_file.hpp"
#include "ring/ledger/record.hpp"

namespace anel {

/// The on-disk layout matches this struct, except that `round` is implied by the entry's offset.
struct IndexEntry {
    Sequence first;  ///< the first message's sequence number, or the next unused number if the round is empty
    WallTime wall_us = 0;
    std::uint64_t output_offset = 0;
    std::uint64_t hash = 0;  ///< the record's hash, which also covers all earlier records
    /// Timestamps never decrease between `rising_from` and `round`, so that range can be binary-searched by time.
    Round rising_from;
    std::uint32_t count = 0;  ///< the number of messages
    std::uint32_t text_bytes = 0;
    std::uint32_t text_crc = 0;
    std::uint32_t crc = 0;  ///< checksum of all other fields, computed when the entry is written
    Round round;

    /// Returns the sequence number of the latest message as of this round.
    [[nodiscard]] Sequence last() const { return {first.value + count - 1}; }
    [[nodiscard]] std::uint64_t output_end() const { return output_offset + text_bytes; }

    /// An adoption sets this bit of `count` when it accepts the loss of the round's text. The rest of the entry stays,
    /// so that the round can be healed later. Only IndexReader::stored() returns entries with this bit.
    static constexpr std::uint32_t lost_bit = 1U << 31U;
    [[nodiscard]] bool is_lost() const { return (count & lost_bit) != 0; }
    [[nodiscard]] bool is_placeholder() const { return hash == 0; }
    [[nodiscard]] IndexEntry as_lost() const;
    [[nodiscard]] IndexEntry as_written() const;
    /// Readers see a lost round as an empty one, followed by a gap in the sequences.
    [[nodiscard]] IndexEntry as_served() const;
    friend bool operator==(const IndexEntry&, const IndexEntry&) = default;
};

/// Returns the empty entry that an adoption writes for a round whose own entry is lost.
/// @param before  the last known entry, or the result of entry_before()
[[nodiscard]] IndexEntry placeholder_after(const IndexEntry& before, Round round);
/// Returns an empty entry that marks the start of a file.
[[nodiscard]] IndexEntry entry_before(const OutputFile& file);
/// Returns the value that the entry's `crc` must have.
[[nodiscard]] std::uint32_t crc_of_entry(IndexEntry entry);

/// Builds the index entry for a record.
/// @param before  the previous round's entry; only `wall_us` and `rising_from` are used
[[nodiscard]] IndexEntry index_entry(const RecordHeader& header, const IndexEntry& before);

/// Collects entries and writes them in one batch.
class IndexWriter {
public:
    /// @param file  the output file that contains the entry's round
    void add(const OutputFile& file, const IndexEntry& entry);
    /// Writes and syncs all entries, creating the folder and files if necessary.
    /// Also fails like make_folder() or write_durably().
    Result<void> write(const Folders& folders) const;

private:
    /// Consecutive entries in one file.
    struct Run {
        std::uint64_t file = 0;
        std::uint64_t offset = 0;
        Bytes bytes;
    };
    std::vector<Run> runs_;
};

/// A buffered reader for the index of one output file.
class IndexReader {
public:
    static Result<IndexReader> open(const Folders& folders, const OutputFile& file);
    /// Returns the first intact entry in [from, to], or nullopt if all are damaged or missing. The rounds must belong
    /// to this file.
    Result<std::optional<IndexEntry>> first_intact(Round from, Round to);
    /// Like first_intact(), but without applying IndexEntry::as_served().
    Result<std::optional<IndexEntry>> stored(Round from, Round to);

private:
    File handle_;  ///< invalid if the index is missing
    std::uint64_t file_ = 0;
    std::uint64_t base_round_ = 0;  ///< the round before the first entry
    Bytes buffer_;
    std::uint64_t buffer_offset_ = 0;
};

/// Looks up rounds in the indexes of all output files, and keeps the last one open.
class IndexLookup {
public:
    /// Like IndexReader::first_intact().
    Result<std::optional<IndexEntry>> first_intact(const Folders& folders, const Manifest& manifest, Round from,
                                                   Round to);
    void close() { index_.reset(); }

private:
    std::uint64_t file_ = 0;  ///< the file that `index_` belongs to
    std::optional<IndexReader> index_;
};

/// Lists the output files that have an index, by number.
Result<std::vector<std::uint64_t>> list_indexed(const Folders& folders);

/// Returns the entry for the last non-empty round in a rotated file, or nullopt if there is none or the index is
/// unusable.
/// @param next  the output file that follows `file`
Result<std::optional<IndexEntry>> last_with_messages(const Folders& folders, const OutputFile& file,
                                                     const OutputFile& next);

/// Durably replaces the index of an expired file with its `.last` file. On `disk_full`, the index is kept.
/// Also fails with `disk_full` or `sync_failed`.
/// @param next  the output file that follows `file`
Result<void> drop_index(const Folders& folders, const OutputFile& file, const OutputFile& next);
/// Deletes the `.last` files that a later one supersedes. This lists the index folder, so call it once after a series of
/// drop_index() calls. Until then, the superseded files are harmless.
/// Also fails with `sync_failed`.
Result<void> trim_last_entries(const Folders& folders);

/// Opens a file's index so that it stays readable if retention deletes it. Returns an invalid handle if it is
/// missing.
Result<File> hold_index(const Folders& folders, const OutputFile& file);

/// Copies the index of each file in `manifest` to another ledger, and syncs the copies. Missing indexes are skipped.
/// Also fails like make_folder() or copy_whole().
/// @param newest  the result of hold_index() for the manifest's last file
Result<void> copy_index(const Folders& from, const Folders& to, const Manifest& manifest, const File& newest);

}  // namespace anel

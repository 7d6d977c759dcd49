// `.anel/index/<file>`: an entry for each round of one file of the output. It stores what a reader needs of the round's
// record after the journal was trimmed: a line of the format `classic` has neither a sequence nor a time.
//
// A checkpoint writes the entries up to its round, before it gets its name. They are given bytes at given offsets, so a
// late writer does no harm. Entries after the newest checkpoint do not count.
//
// Retention removes an index with its file. Only the entry of the last removed message stays, in `<file>.last`, so that
// the cursor of a reader that goes on with the oldest message can still be checked. That name also records that
// retention has removed the file, so a file without messages, such as one of adopted text, gets an empty one.
#pragma once

#include "ring/ledger/journal/record.hpp"
#include "ring/ledger/output/manifest_file.hpp"
#include "ring/os/folder.hpp"

namespace anel {

/// It has the same layout in the file as in memory, without `round`, which follows from its offset.
struct IndexEntry {
    Sequence first;  ///< of its first message. If there is none, of the next one to come
    WallTime wall_us = 0;
    std::uint64_t output_offset = 0;
    std::uint64_t hash = 0;  ///< of its record, and by that of all records before it
    /// From this round to the entry's own, the time never went back. So a search by time may bisect these rounds.
    Round rising_from;
    std::uint32_t count = 0;  ///< of messages
    std::uint32_t text_bytes = 0;
    std::uint32_t text_crc = 0;
    std::uint32_t crc = 0;  ///< only in the file: of the fields before it, and of the round
    Round round;

    /// The last message up to and including this round.
    [[nodiscard]] Sequence last() const { return {first.value + count - 1}; }
    [[nodiscard]] std::uint64_t output_end() const { return output_offset + text_bytes; }
};

/// The entry of a record.
/// @param before  the entry of the round before; only its `wall_us` and `rising_from` matter
[[nodiscard]] IndexEntry index_entry(const RecordHeader& header, const IndexEntry& before);

/// Gathers entries, and writes them together.
class IndexWriter {
public:
    /// @param file  of the output, which has the entry's round
    void add(const OutputFile& file, const IndexEntry& entry);
    /// Writes all entries and makes them durable. Makes the folder and the files that are missing.
    [[nodiscard]] Result<void> write(FileSystem& files, const Folders& folders) const;

private:
    /// Entries that follow each other in one file.
    struct Run {
        std::uint64_t file = 0;
        std::uint64_t offset = 0;
        Bytes bytes;
    };
    std::vector<Run> runs_;
};

/// Reads the index of one file of the output, several entries at a time.
class IndexReader {
public:
    [[nodiscard]] static Result<IndexReader> open(FileSystem& files, const Folders& folders, const OutputFile& file);
    /// The first intact entry of the rounds from `from` to `to`, which belong to this file; none: all of them are
    /// damaged or missing.
    [[nodiscard]] Result<std::optional<IndexEntry>> first_intact(Round from, Round to);

private:
    Descriptor fd_;  ///< invalid: the file is missing
    std::uint64_t file_ = 0;
    std::uint64_t base_round_ = 0;  ///< the round before the first entry
    Bytes buffer_;
    std::uint64_t buffer_offset_ = 0;
};

/// The numbers of the files that have an index.
[[nodiscard]] Result<std::vector<std::uint64_t>> list_indexed(FileSystem& files, const Folders& folders);

/// The entry of the last round of a rotated file that has messages; none: there is none, or the index does not tell.
/// @param next  the file after it
[[nodiscard]] Result<std::optional<IndexEntry>> last_with_messages(FileSystem& files, const Folders& folders,
                                                                   const OutputFile& file, const OutputFile& next);

/// Removes the index of a file whose text is permanently gone, durably, and the `.last` files that its own replaces.
/// @param next  the file after it   @return `disk_full`: the index stays
[[nodiscard]] Result<void> drop_index(FileSystem& files, const Folders& folders, const OutputFile& file,
                                      const OutputFile& next);

/// Keeps the index of a file readable, even if retention removes it. Invalid: there is none.
[[nodiscard]] Result<Descriptor> hold_index(FileSystem& files, const Folders& folders, const OutputFile& file);

/// Copies the index of these files to another ledger, durably, as far as it is there.
/// @param newest  from hold_index(), for the last of them
[[nodiscard]] Result<void> copy_index(FileSystem& files, const Folders& from, const Folders& to,
                                      const Manifest& manifest, const Descriptor& newest);

}  // namespace anel

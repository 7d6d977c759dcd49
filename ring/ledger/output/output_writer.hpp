// Writes the output. Each round has a fixed offset, so any node may safely rewrite it at any time.
#pragma once

#include <functional>

#include "ring/ledger/output/output_reader.hpp"

namespace anel {

/// Each thread that syncs the output needs its own OutputWriter. The inherited read functions share the writer's
/// descriptors.
///
/// All functions can fail with `io_failed`. Those that write or sync can also fail with `disk_full` or `sync_failed`.
class OutputWriter : public OutputReader {
public:
    /// Ask the kernel to start flushing the output each time this many bytes have been written. Otherwise, a checkpoint
    /// would flush all the text at once and delay the journal's syncs.
    static constexpr std::uint64_t write_back_bytes = 512 * 1024;
    /// How much synced text to keep in the page cache, for readers that are slightly behind.
    static constexpr std::uint64_t cached_bytes = 64 * 1024 * 1024;

    /// Returns nullopt if output.txt is missing.
    /// Also fails like OutputReader::open().
    static Result<std::optional<OutputWriter>> open(const Folders& folders, const Manifest& known = {});
    /// Like open(), but fails with `modified_externally` if output.txt is missing.
    static Result<OutputWriter> reopen(const Folders& folders, const Manifest& known = {});
    /// Uses `manifest` instead of the stored one, which is damaged. Creates output.txt if it is missing.
    static Result<OutputWriter> open_as(Manifest manifest, const Folders& folders);
    /// Creates and syncs an empty output.txt if none exists.
    static Result<void> create(const Folders& folders);

    /// Reserves space, so that a full disk is detected before a round is decided. Fails with `disk_full` or
    /// `io_failed`.
    Result<void> reserve(std::uint64_t from, std::uint64_t end);
    /// Writes text at an offset. Any part that belongs in a deleted or compressed file is discarded.
    Result<void> write(std::string_view text, std::uint64_t offset);
    /// Writes only if the existing bytes differ, because backup tools and log shippers treat a modified rotated file as
    /// new.
    Result<void> write_if_missing(std::string_view text, std::uint64_t offset);
    /// Pads the range [begin, end) with spaces, using a newline as the last byte.
    Result<void> write_filler(std::uint64_t begin, std::uint64_t end);
    /// Truncates the output at offset `end`.
    Result<void> cut_off(std::uint64_t end);
    /// Makes all text after `from` durable.
    Result<void> make_durable(std::uint64_t from);
    /// Call this when [begin, end) becomes durable, to evict the same amount of old text from the page cache. This
    /// keeps unused text from filling memory. It also speeds up writes, which can reuse the freed pages.
    void evict_old_text(std::uint64_t begin, std::uint64_t end) const;
    /// Records that the files were opened before any round later than `round` was written, so a sync will report write
    /// errors for those rounds. Linux reports a failed write-back only to descriptors that were open at the time.
    void opened_before(Round round);
    /// Returns the last round whose text may have been written before this writer opened output.txt.
    [[nodiscard]] Round opened_after() const { return open_.rbegin()->second.opened_after; }
    /// Whether make_durable() would report a failed write-back of this round's text. If not, the text has to be
    /// written again first.
    Result<bool> reports_write_errors(Round round, std::uint64_t offset) const;
    /// Whether the page at this offset may have been written before this writer opened the file. If that earlier write
    /// failed, a sync can succeed without storing the page, even after new text is added to it (see drop_cache()).
    Result<bool> is_suspect(std::uint64_t offset) const;
    /// Like read(), but bypasses the page cache and stays within one uncompressed file.
    Result<std::size_t> read_stored(std::span<std::byte> into, std::uint64_t offset) const;
    /// Whether the disk matches the page cache from `offset` onward.
    Result<bool> is_stored_from(std::uint64_t offset) const;
    /// Drops the cached pages of the file containing `offset` and all later files. This can discard unsynced text, so
    /// the caller must be able to restore that text from the journal.
    Result<void> drop_cache_from(std::uint64_t offset) const;

    /// Takes over the newer files that another writer has open.
    void take(OutputWriter other);
    /// Closes deleted files, so that their disk space is freed.
    void forget_removed();
    [[nodiscard]] bool has_rotated() const { return open_.size() > 1; }

    /// Fails with `modified_externally` if output.txt was replaced or the output is shorter than `bytes`. This is
    /// cheap.
    Result<void> check(std::uint64_t bytes) const;
    /// Performs check() and returns size().
    Result<std::uint64_t> checked_size(std::uint64_t bytes) const;
    /// Fails with `modified_externally` if an existing file would block the next rotation.
    Result<void> check_next() const;

    // --- The next file ----------------------------------------------------------------------------
    /// Creates the next file under a hidden name. The file is renamed to output.txt after it has been recorded in a
    /// segment header. May fail with `disk_full`.
    Result<OutputFile> prepare_next() const;
    /// Renames the hidden file to output.txt, unless another node already has. May fail with `modified_externally`.
    /// Also fails like open_up_to().
    Result<void> rename_next(const OutputFile& file);
    /// Triggers inotify events on the rotated file, so that programs tailing it reopen output.txt. This happens once
    /// per rotation, and only while the new file is empty. If the call fails with `disk_full`, retry it later.
    Result<void> show_move();

private:
    OutputWriter(const Folders& folders) : OutputReader{folders, true}, journal_{folders.journal} {}
    /// Like opened(), but keeps the file open so that write errors are reported. Returns null for an archive.
    Result<OpenFile*> opened_to_write(std::uint64_t number) const;
    /// Returns the file containing `offset`, or null if it was deleted or compressed.
    Result<OpenFile*> plain_file_at(std::uint64_t offset) const;
    Result<void> name_rotated(const OutputFile& next);

    Folder journal_;
    std::uint64_t shown_ = 1;  ///< the newest file for which show_move() has completed
};

/// Generates the padding that write_filler() would write for [begin, end), and passes it to `piece` in chunks.
/// Fails with the errors of `piece`.
Result<void> for_each_filler(std::uint64_t begin, std::uint64_t end,
                             const std::function<Result<void>(std::string_view, std::uint64_t)>& piece);

}  // namespace anel

// Writes the output. Each round has its fixed offset, so any node may write it again at any later moment.
#pragma once

#include <functional>

#include "ring/ledger/output/output_reader.hpp"

namespace anel {

/// Each thread that syncs has one of its own. It reads through the descriptors that it writes to.
class OutputWriter : public OutputReader {
public:
    /// Each time this many bytes have been written, the kernel is asked to write them to the disk. Otherwise the sync
    /// of a checkpoint would have to write all of them at once, and syncs of the journal would wait for it.
    static constexpr std::uint64_t write_back_bytes = 512 * 1024;
    /// This much durable text stays in the page cache, for readers that are a little late.
    static constexpr std::uint64_t cached_bytes = 64 * 1024 * 1024;

    /// None: output.txt is missing.
    [[nodiscard]] static Result<std::optional<OutputWriter>> open(FileSystem& files, const Folders& folders);
    /// Opens output.txt for writing, after it was seen to exist. `modified_externally` if it is missing now.
    [[nodiscard]] static Result<OutputWriter> reopen(FileSystem& files, const Folders& folders);
    /// Makes an empty, durable output.txt unless there is one.
    [[nodiscard]] static Result<void> create(FileSystem& files, const Folders& folders);

    /// `disk_full` before anything was decided, `io_failed`.
    [[nodiscard]] Result<void> reserve(std::uint64_t from, std::uint64_t end);
    /// Text of a rotated file that was removed or is an archive is dropped.
    [[nodiscard]] Result<void> write(std::string_view text, std::uint64_t offset);
    /// Writes only if other bytes are there: backup tools and log shippers treat a rotated file as new if it is
    /// written to.
    [[nodiscard]] Result<void> write_if_missing(std::string_view text, std::uint64_t offset);
    /// Fills bytes [begin, end) with blanks and a line feed at the end.
    [[nodiscard]] Result<void> write_filler(std::uint64_t begin, std::uint64_t end);
    /// Removes what output.txt has after byte `end`.
    [[nodiscard]] Result<void> cut_off(std::uint64_t end);
    /// Makes all text after `from` durable.
    [[nodiscard]] Result<void> make_durable(std::uint64_t from);
    /// Bytes [begin, end) have become durable, so the same number of old bytes of output.txt may leave the page cache.
    /// Otherwise the cache would fill all memory with text that nobody reads again, and each write would need pages
    /// that were long unused.
    void evict_old_text(std::uint64_t begin, std::uint64_t end) const;
    /// Records that all open files were opened before any round after this one wrote its text to them. Linux
    /// reports a failed write-back only to descriptors that were open at that time.
    void opened_before(Round round);
    /// Text of rounds up to this one may have been written before output.txt was opened here.
    [[nodiscard]] Round opened_after() const { return open_.rbegin()->second.opened_after; }
    /// Whether make_durable() would report a failed write-back of this round's text. If not, the text has to be
    /// written again first.
    [[nodiscard]] Result<bool> reports_write_errors(Round round, std::uint64_t offset) const;
    /// Whether this byte may be in a page whose write-back failed before its file was opened here. A sync proves nothing
    /// about such a page, even for newer text (see drop_cache()).
    [[nodiscard]] Result<bool> is_suspect(std::uint64_t offset) const;
    /// As read(), but from the disk itself, and only within one plain file.
    [[nodiscard]] Result<std::size_t> read_stored(std::span<std::byte> into, std::uint64_t offset) const;
    /// Whether the disk has all that the page cache shows from this byte on.
    [[nodiscard]] Result<bool> is_stored_from(std::uint64_t offset) const;
    /// Drops the cached pages of the file with this byte and of all later ones. The journal must have their unsynced text.
    [[nodiscard]] Result<void> drop_cache_from(std::uint64_t offset) const;

    /// Takes over the newer files that another writer has open.
    void take(OutputWriter other);
    /// Closes files that were removed, because the disk gets their space back only then.
    void forget_removed();
    [[nodiscard]] bool has_rotated() const { return open_.size() > 1; }

    /// Checks that output.txt is still this file, and that the output has at least `bytes`. Cheap.
    /// `modified_externally`.
    [[nodiscard]] Result<void> check(std::uint64_t bytes) const;
    /// Checks the same before each decide, and that nothing follows those bytes.
    [[nodiscard]] Result<void> check_end(std::uint64_t bytes) const;
    /// Checks that nothing is in the way of a new file. `modified_externally`.
    [[nodiscard]] Result<void> check_next() const;

    // --- output_next_file.cpp --------------------------------------------------------------------
    /// Makes the next file, under a hidden name. It becomes output.txt when a segment names it. `disk_full`.
    [[nodiscard]] Result<OutputFile> prepare_next() const;
    /// Gives output.txt's name to the file that a segment names, unless another node did. `modified_externally`.
    [[nodiscard]] Result<void> rename_next(const OutputFile& file);
    /// Makes programs that watch the rotated file, and not its name, notice that it was replaced. Done once for each
    /// new file, before that has its first byte. `disk_full`: call it again.
    [[nodiscard]] Result<void> show_move();

private:
    OutputWriter(FileSystem& files, const Folders& folders)
        : OutputReader{files, folders, true}, journal_{folders.journal.get()} {}
    /// As opened(), for a caller that writes, or needs failed writes to be reported. An archive counts as removed.
    [[nodiscard]] Result<OpenFile*> opened_to_write(std::uint64_t number) const;
    /// The plain file with this byte; null if it was removed or is an archive.
    [[nodiscard]] Result<OpenFile*> plain_file_at(std::uint64_t offset) const;
    /// The size of output.txt, after a check that it is still this file and has its part of the first `bytes`.
    [[nodiscard]] Result<std::uint64_t> checked_size(std::uint64_t bytes) const;
    [[nodiscard]] Result<void> name_rotated(const OutputFile& next);

    int journal_;
    std::uint64_t shown_ = 1;  ///< show_move() was done for the files up to this one
};

/// Calls `piece` with the filler's bytes for [begin, end), a part at a time.
[[nodiscard]] Result<void> for_each_filler(std::uint64_t begin, std::uint64_t end,
                                           const std::function<Result<void>(std::string_view, std::uint64_t)>& piece);

}  // namespace anel

// The output: one sequence of bytes in a series of files. Each round has its fixed offset, so any node may write it
// again at any later moment.
#pragma once

#include <functional>
#include <limits>
#include <map>

#include "ring/ledger/disk/byte_range.hpp"
#include "ring/ledger/disk/folder.hpp"
#include "ring/ledger/output/archive.hpp"
#include "ring/ledger/output/output_file.hpp"
#include "ring/ledger/output/series_file.hpp"

namespace anel {

/// output.txt and, once they are needed, the finished files before it. All offsets count through the whole series.
/// Each thread that syncs has an Output of its own.
///
/// A finished file may be removed or put back at any moment, also between two calls. So no caller may ask first whether
/// a file is there, and then rely on it. It reads first, and asks is_removed() if text is missing.
/// It may also become an archive at any moment. Then it is read as before, and is never written again.
class Output {
public:
    static constexpr const char* name = "output.txt";
    static constexpr std::uint64_t tail_bytes = 64 * 1024;
    /// Each time this many bytes have been written, the kernel is asked to write them to the disk. Otherwise the sync
    /// of a checkpoint would have to write all of them at once, and syncs of the journal would wait for it.
    static constexpr std::uint64_t write_back_bytes = 512 * 1024;
    /// This much durable text stays in the page cache, for readers that are a little late.
    static constexpr std::uint64_t cached_bytes = 64 * 1024 * 1024;

    /// None: output.txt is missing.
    [[nodiscard]] static Result<std::optional<Output>> open(FileSystem& files, const Folders& folders, bool writable);
    /// For reading what is left if output.txt is missing. That file counts as empty.
    [[nodiscard]] static Result<Output> open_without_newest(FileSystem& files, const Folders& folders);
    /// Opens output.txt for writing, after it was seen to exist. `modified_externally` if it is missing now.
    [[nodiscard]] static Result<Output> reopen(FileSystem& files, const Folders& folders);
    /// Makes an empty, durable output.txt unless there is one.
    [[nodiscard]] static Result<void> create(FileSystem& files, const Folders& folders);

    [[nodiscard]] bool has_newest() const { return open_.rbegin()->second.fd.valid(); }
    /// Which file output.txt is.
    [[nodiscard]] const FileIdentity& identity() const { return open_.rbegin()->second.identity; }
    [[nodiscard]] const OutputFile& newest() const { return series_.back(); }
    [[nodiscard]] const Series& series() const { return series_; }
    [[nodiscard]] Result<std::uint64_t> size() const;
    /// The oldest file that is there now, and its first byte.
    [[nodiscard]] Result<OutputFile> oldest() const;
    [[nodiscard]] Result<std::uint64_t> begin() const { return ANEL_TRY(oldest()).base; }
    /// Whether this byte belongs to a file before output.txt.
    [[nodiscard]] bool is_finished(std::uint64_t offset) const { return offset < newest().base; }
    [[nodiscard]] Result<bool> is_removed(const OutputFile& file) const;
    /// Whether any of these bytes belong to a file that is not there now.
    [[nodiscard]] Result<bool> is_removed(const ByteRange& range) const;
    /// Size of a finished file's text in bytes; none: it was removed.
    [[nodiscard]] Result<std::optional<std::uint64_t>> size_of(const OutputFile& file) const;
    /// The descriptor of the archive that this file is read from, valid until the next call; none: there is no such.
    [[nodiscard]] std::optional<int> archive_of(const OutputFile& file) const;
    /// How that archive ends.
    [[nodiscard]] Result<std::optional<ArchiveEnd>> archive_end(const OutputFile& file) const;
    /// The name of the file that its text is read from.
    [[nodiscard]] std::string name_of(const OutputFile& file) const;
    /// Where a file ends; the newest one is endless.
    [[nodiscard]] std::uint64_t end_of(std::uint64_t file) const;

    /// `disk_full` before anything was decided, `io_failed`.
    [[nodiscard]] Result<void> reserve(std::uint64_t from, std::uint64_t end);
    /// Text of a finished file that was removed or is an archive is dropped.
    [[nodiscard]] Result<void> write(std::string_view text, std::uint64_t offset);
    /// Writes only if other bytes are there: backup tools and log shippers treat a finished file as new if it is
    /// written to.
    [[nodiscard]] Result<void> write_if_missing(std::string_view text, std::uint64_t offset);
    /// Fills bytes [begin, end) with blanks and a line feed at the end.
    [[nodiscard]] Result<void> write_filler(std::uint64_t begin, std::uint64_t end);
    /// Removes what output.txt has after byte `end`.
    [[nodiscard]] Result<void> cut_off(std::uint64_t end);
    /// Reads fewer bytes than were asked for if the output ends there, or a file is missing, cut or a damaged archive.
    [[nodiscard]] Result<std::size_t> read(std::span<std::byte> into, std::uint64_t offset) const;
    /// Whether the last line is complete. True for an empty output.
    [[nodiscard]] Result<bool> ends_with_line_feed() const;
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

    /// XXH3 of the last 64 KiB before `end`, as far as they are in one file; 0: that file is finished.
    /// `modified_externally` if output.txt lacks them.
    [[nodiscard]] Result<std::uint64_t> tail_hash(std::uint64_t end) const;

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
    /// Makes programs that watch the finished file, and not its name, notice that it was replaced. Done once for each
    /// new file, before that has its first byte. `disk_full`: call it again.
    [[nodiscard]] Result<void> show_move();
    /// Moves on to newer files that have or had output.txt's name. It is for readers, and renames nothing.
    [[nodiscard]] Result<void> open_up_to(const OutputFile& file);
    /// Takes over the newer files that another Output has open.
    void take(Output other);
    /// Closes the files that end at this offset or before.
    void forget_below(std::uint64_t offset);
    /// Closes all files but output.txt. They are opened again when they are needed.
    void forget_finished() { forget_below(newest().base); }
    /// Closes files that were removed, because the disk gets their space back only then.
    void forget_removed();
    [[nodiscard]] bool has_finished() const { return open_.size() > 1; }

private:
    /// Tells one archive from another, and from itself while it was still being copied.
    struct WhichArchive {
        std::uint64_t number = 0;
        FileIdentity identity;
        std::uint64_t bytes = 0;
        friend bool operator==(const WhichArchive&, const WhichArchive&) = default;
    };
    struct OpenFile {
        Descriptor fd;
        FileIdentity identity;
        Reservation reservation;
        Round opened_after{std::numeric_limits<std::uint64_t>::max()};  ///< see opened_after()
        /// It has to stay open, because its next sync reports whether some text reached the disk.
        bool vouches = false;
        std::optional<WhichArchive> archive{};  ///< none: it is a plain file
    };
    Output(FileSystem& files, const Folders& folders, bool writable);
    /// Reads the series and opens the file that is output.txt now. False: it is missing.
    [[nodiscard]] Result<bool> open_newest();
    void set_series(Series series);
    [[nodiscard]] std::uint64_t bytes_of_file(std::uint64_t number) const {
        return end_of(number) - series_.file(number).base;
    }
    /// @param access  what a writable output asks for
    [[nodiscard]] Result<Descriptor> open_finished(const std::string& file, int access) const;
    /// Opens the plain file or its archive, whichever counts. The descriptor is invalid if there is neither.
    [[nodiscard]] Result<OpenFile> open_text(std::uint64_t number) const;
    [[nodiscard]] Result<ArchiveReader*> unpacker_of(const OpenFile& file) const;
    [[nodiscard]] Result<std::size_t> read_file(std::uint64_t number, std::span<std::byte> into,
                                                std::uint64_t at) const;
    /// The file with this number, opened if need be; nullptr: it was removed.
    [[nodiscard]] Result<OpenFile*> opened(std::uint64_t number) const;
    /// The same for a caller that writes, or relies on hearing of failed writes. An archive counts as removed.
    [[nodiscard]] Result<OpenFile*> kept_open(std::uint64_t number) const;
    /// The size of output.txt, after a check that it is still this file and has its part of the first `bytes`.
    [[nodiscard]] Result<std::uint64_t> checked_size(std::uint64_t bytes) const;
    [[nodiscard]] Result<bool> waits(const OutputFile& file) const;
    [[nodiscard]] Result<void> name_finished(const OutputFile& next);

    FileSystem* files_ = nullptr;
    int data_ = -1;  ///< the folders; their owner keeps them open
    int anel_ = -1;
    int journal_ = -1;
    std::filesystem::path path_;  ///< of the data folder, for messages
    bool writable_ = false;
    Series series_;
    std::uint64_t shown_ = 1;                         ///< show_move() was done for the files up to this one
    mutable std::map<std::uint64_t, OpenFile> open_;  ///< by number; the newest is always there
    /// Of the archive that was read last. It outlasts the descriptor, which readers close after each portion.
    mutable std::optional<ArchiveReader> unpacker_;
    mutable WhichArchive unpacked_;
};

/// Calls `piece` with the filler's bytes for [begin, end), a part at a time.
[[nodiscard]] Result<void> for_each_filler(std::uint64_t begin, std::uint64_t end,
                                           const std::function<Result<void>(std::string_view, std::uint64_t)>& piece);

}  // namespace anel

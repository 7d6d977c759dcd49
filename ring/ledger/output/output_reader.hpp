// Reads the output: one sequence of bytes across several files.
#pragma once

#include <limits>
#include <map>

#include "ring/core/config.hpp"
#include "ring/ledger/output/archive.hpp"
#include "ring/ledger/output/manifest_file.hpp"
#include "ring/ledger/output/output_file.hpp"
#include "ring/os/byte_range.hpp"
#include "ring/os/folder.hpp"

namespace anel {

/// output.txt and, once they are needed, the rotated files before it. All offsets count through all files.
///
/// A rotated file may be removed or put back at any moment, also between two calls. So no caller may ask first whether
/// a file is there, and then rely on it. It reads first, and asks is_removed() if text is missing.
/// It may also become an archive at any moment. Then it is read as before, and is never written again.
class OutputReader {
public:
    static constexpr std::uint64_t tail_bytes = 64 * 1024;

    /// None: output.txt is missing.
    [[nodiscard]] static Result<std::optional<OutputReader>> open(FileSystem& files, const Folders& folders);
    /// For reading what is left if output.txt is missing. That file counts as empty.
    [[nodiscard]] static Result<OutputReader> open_without_newest(FileSystem& files, const Folders& folders);

    [[nodiscard]] bool has_newest() const { return open_.rbegin()->second.fd.valid(); }
    /// Which file output.txt is.
    [[nodiscard]] const FileIdentity& identity() const { return open_.rbegin()->second.identity; }
    [[nodiscard]] const OutputFile& newest() const { return manifest_.back(); }
    [[nodiscard]] const Manifest& manifest() const { return manifest_; }
    [[nodiscard]] Result<std::uint64_t> size() const;
    /// The oldest file that is there now, and its first byte.
    [[nodiscard]] Result<OutputFile> oldest() const;
    [[nodiscard]] Result<std::uint64_t> begin() const { return ANEL_TRY(oldest()).base; }
    /// Whether this byte belongs to a file before output.txt.
    [[nodiscard]] bool is_rotated(std::uint64_t offset) const { return offset < newest().base; }
    /// Whether retention has removed this file with its index. Then it counts as removed even if somebody puts it back,
    /// because nothing says any more where its messages are.
    [[nodiscard]] Result<bool> is_expired(std::uint64_t file) const;
    [[nodiscard]] Result<bool> is_removed(const OutputFile& file) const;
    /// Whether any of these bytes belong to a file that is not there now.
    [[nodiscard]] Result<bool> is_removed(const ByteRange& range) const;
    /// Size of a rotated file's text in bytes; none: it was removed.
    [[nodiscard]] Result<std::optional<std::uint64_t>> size_of(const OutputFile& file) const;
    /// The descriptor of the archive that this file is read from, valid until the next call; none: it has no archive.
    [[nodiscard]] std::optional<int> archive_of(const OutputFile& file) const;
    /// How that archive ends.
    [[nodiscard]] Result<std::optional<ArchiveEnd>> archive_end(const OutputFile& file) const;
    /// The name of the file that its text is read from.
    [[nodiscard]] std::string name_of(const OutputFile& file) const;
    /// Where a file ends; the newest one is endless.
    [[nodiscard]] std::uint64_t end_of(std::uint64_t file) const;

    /// Reads fewer bytes than were asked for if the output ends there, or a file is missing, cut or a damaged archive.
    [[nodiscard]] Result<std::size_t> read(std::span<std::byte> into, std::uint64_t offset) const;
    /// Whether the last line is complete. True for an empty output.
    [[nodiscard]] Result<bool> ends_with_line_feed() const;
    /// Whether the bytes from `offset` on may be what is left of a lost round: they begin as the text of a round does,
    /// with zeros where a page is missing. False: somebody else has written them.
    [[nodiscard]] Result<bool> has_torn_round_at(std::uint64_t offset, OutputFormat format) const;
    /// XXH3 of the last 64 KiB before `end`, as far as they are in one file; 0: that file is rotated.
    /// `modified_externally` if output.txt lacks them.
    [[nodiscard]] Result<std::uint64_t> tail_hash(std::uint64_t end) const;

    /// Moves on to newer files that have or had output.txt's name. It is for readers, and renames nothing.
    [[nodiscard]] Result<void> open_up_to(const OutputFile& file);
    /// Closes the files that end at this offset or before.
    void forget_below(std::uint64_t offset);
    /// Closes all files but output.txt. They are opened again when they are needed.
    void forget_rotated() { forget_below(newest().base); }

protected:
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
        Round opened_after{std::numeric_limits<std::uint64_t>::max()};  ///< see OutputWriter::opened_after()
        std::uint64_t suspect_bytes = UINT64_MAX;                       ///< see OutputWriter::is_suspect()
        /// It has to stay open, because its next sync reports whether some text reached the disk.
        bool vouches = false;
        std::optional<WhichArchive> archive{};  ///< none: it is a plain file
    };
    OutputReader(FileSystem& files, const Folders& folders, bool writable);
    /// Reads the manifest and opens the file that is output.txt now. False: it is missing.
    [[nodiscard]] Result<bool> open_newest();
    void set_manifest(Manifest manifest);
    /// @param access  what a writable output asks for
    [[nodiscard]] Result<Descriptor> open_rotated(const std::string& file, int access) const;
    /// The file with this number, opened if need be; nullptr: it was removed.
    [[nodiscard]] Result<OpenFile*> opened(std::uint64_t number) const;
    [[nodiscard]] Result<bool> waits(const OutputFile& file) const;

    FileSystem* files_;
    int data_;  ///< the folders; their owner keeps them open
    int anel_;
    std::filesystem::path path_;  ///< of the data folder, for messages
    Manifest manifest_;
    mutable std::map<std::uint64_t, OpenFile> open_;  ///< by number; the newest is always there

private:
    [[nodiscard]] std::uint64_t bytes_of_file(std::uint64_t number) const {
        return end_of(number) - manifest_.file(number).base;
    }
    /// Opens the plain file or its archive, whichever counts. The descriptor is invalid if there is neither.
    [[nodiscard]] Result<OpenFile> open_text(std::uint64_t number) const;
    [[nodiscard]] Result<ArchiveReader*> unpacker_of(const OpenFile& file) const;
    [[nodiscard]] Result<std::size_t> read_file(std::uint64_t number, std::span<std::byte> into,
                                                std::uint64_t at) const;

    bool writable_;
    /// Of the archive that was read last. It outlasts the descriptor, which readers close after each batch.
    mutable std::optional<ArchiveReader> unpacker_;
    mutable WhichArchive unpacked_;
};

/// Whether `found` is what an unfinished or lost write leaves of `text`: it may end early and have zeros, but it has no
/// other bytes.
[[nodiscard]] bool is_torn_copy(BytesView found, std::string_view text);

}  // namespace anel

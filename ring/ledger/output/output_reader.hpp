// Reads the output files as one continuous stream of bytes.
#pragma once

#include <limits>
#include <map>

#include "common/files/data_folder/folders.hpp"
#include "common/files/io/bytes.hpp"
#include "ring/core/config.hpp"
#include "ring/ledger/output/archive.hpp"
#include "ring/ledger/output/manifest_file.hpp"
#include "ring/ledger/output/output_file.hpp"

namespace anel {

/// Reads output.txt, and opens rotated files on demand. Offsets run continuously across all files.
///
/// A rotated file may be deleted or restored at any time, even between two calls, so never rely on an earlier existence
/// check. Read first, and call is_removed() if text is missing. A rotated file may also be compressed at any time. It
/// then remains readable, but is never written again.
///
/// All functions can fail with `io_failed`. Those that read or measure a rotated file fail with `modified_externally`
/// if it is not a regular file.
class OutputReader {
public:
    static constexpr std::uint64_t tail_bytes = 64 * 1024;

    /// Returns nullopt if output.txt is missing.
    /// Fails with `ledger_damaged` if the manifest is damaged, or with `folder_unusable` if output.txt is not a regular
    /// file.
    /// @param known  see read_manifest()
    static Result<std::optional<OutputReader>> open(const Folders& folders, const Manifest& known = {});
    /// Use this instead of open() when output.txt is missing. The missing file is treated as empty.
    /// Fails with `ledger_damaged` if the manifest is damaged.
    static Result<OutputReader> open_without_newest(const Folders& folders);
    /// Uses `manifest` instead of the stored one, which is damaged. A missing output.txt is treated as empty.
    static Result<OutputReader> open_as(Manifest manifest, const Folders& folders);

    [[nodiscard]] bool has_newest() const { return open_.rbegin()->second.handle.valid(); }
    /// Returns the file identity of output.txt.
    [[nodiscard]] const FileIdentity& identity() const { return open_.rbegin()->second.identity; }
    [[nodiscard]] const OutputFile& newest() const { return manifest_.back(); }
    [[nodiscard]] const Manifest& manifest() const { return manifest_; }
    Result<std::uint64_t> size() const;
    /// oldest() returns the oldest existing file, and begin() returns its starting offset.
    Result<OutputFile> oldest() const;
    Result<std::uint64_t> begin() const { return ANEL_TRY(oldest()).base; }
    /// Returns the oldest file that was not deleted on purpose (see removals.hpp).
    Result<OutputFile> first_kept() const;
    /// Returns that file only if it is missing.
    Result<std::optional<OutputFile>> first_missing() const { return missing_before(ANEL_TRY(oldest())); }
    /// Whether this offset is in a rotated file rather than in output.txt.
    [[nodiscard]] bool is_rotated(std::uint64_t offset) const { return offset < newest().base; }
    /// Whether retention has deleted this file and its index. Such a file is ignored even if it is restored, because
    /// its messages can no longer be located.
    Result<bool> is_expired(std::uint64_t file) const;
    Result<bool> is_removed(const OutputFile& file) const;
    /// Whether any part of the range lies in a deleted file.
    Result<bool> is_removed(const ByteRange& range) const;
    /// Returns the uncompressed size of a rotated file, or nullopt if it was deleted.
    Result<std::optional<std::uint64_t>> size_of(const OutputFile& file) const;
    /// Returns the file's archive, or nullopt if the text is not read from an archive.
    [[nodiscard]] std::optional<File> archive_of(const OutputFile& file) const;
    /// Returns the uncompressed size of the file's archive and whether it ends cleanly, or nullopt if there is no
    /// archive.
    Result<std::optional<ArchiveEnd>> archive_end(const OutputFile& file) const;
    /// Returns the name of the plain file or archive that holds the text.
    [[nodiscard]] std::string name_of(const OutputFile& file) const;
    /// Returns the offset at which a file ends, or UINT64_MAX for the newest file.
    [[nodiscard]] std::uint64_t end_of(std::uint64_t file) const;

    /// Returns the number of bytes read. Reading stops early at the end of the output, or if a file is missing,
    /// truncated or cannot be decompressed.
    Result<std::size_t> read(std::span<std::byte> into, std::uint64_t offset) const;
    /// Returns a function that calls read(). It must not outlive this object.
    [[nodiscard]] ReadAt text() const {
        return [this](std::span<std::byte> into, std::uint64_t at) { return read(into, at); };
    }
    /// Whether a range has nothing but spaces, line feeds and NUL bytes.
    Result<bool> is_blank(const ByteRange& range) const;
    /// Whether the last line is complete. True for an empty output.
    Result<bool> ends_with_line_feed() const;
    /// Whether the bytes at `offset` could have been left by a round that was lost in a crash. Such bytes start with
    /// the format's usual prefix, or with zeros if the page never reached the disk. Anything else was written by
    /// another program.
    Result<bool> has_torn_round_at(std::uint64_t offset, OutputFormat format) const;
    /// Returns the XXH3 of up to 64 KiB before `end` in output.txt, or 0 if `end` is in a rotated file. Fails with
    /// `modified_externally` if output.txt is too short.
    Result<std::uint64_t> tail_hash(std::uint64_t end) const;

    /// Fails with `modified_externally` if another file has the name that a rotation gives to output.txt.
    Result<void> check_rotated_name() const;
    /// Whether the file still has its hidden name, because it has not become output.txt yet.
    Result<bool> waits(const OutputFile& file) const;

    /// Reopens output.txt if `file` is newer than the open file. This does not modify the folder, so it is safe for
    /// read-only callers.
    /// Fails like open(), with `modified_externally` if output.txt has disappeared since it was opened, or with
    /// `ledger_damaged` if the manifest ends too early.
    Result<void> open_up_to(const OutputFile& file);
    /// Closes all files that end at or before `offset`.
    void forget_below(std::uint64_t offset);
    /// Closes all files except output.txt. They are reopened on demand.
    void forget_rotated() { forget_below(newest().base); }

protected:
    /// Identifies an archive. The size distinguishes a complete archive from one that was still being copied.
    struct WhichArchive {
        std::uint64_t number = 0;
        FileIdentity identity;
        std::uint64_t bytes = 0;
        friend bool operator==(const WhichArchive&, const WhichArchive&) = default;
    };
    struct OpenFile {
        File handle;
        FileIdentity identity;
        Reservation reservation;
        Round opened_after{std::numeric_limits<std::uint64_t>::max()};  ///< see OutputWriter::opened_after()
        std::uint64_t suspect_bytes = UINT64_MAX;                       ///< see OutputWriter::is_suspect()
        /// If set, the file must stay open so that its next sync can report errors from earlier writes.
        bool vouches = false;
        std::optional<WhichArchive> archive{};  ///< unset for an uncompressed file
    };
    OutputReader(const Folders& folders, bool writable);
    /// Reads the manifest and opens the current output.txt. Returns false if it is missing.
    Result<bool> open_newest();
    /// Opens output.txt as the last file of `manifest`.
    Result<void> open_newest_as(Manifest manifest);
    void set_manifest(Manifest manifest);
    /// @param access  the preferred open() mode; ignored by read-only instances
    Result<File> open_rotated(const std::string& file, int access) const;
    /// Returns the file with this number, opening it if necessary, or null if it was deleted.
    Result<OpenFile*> opened(std::uint64_t number) const;

    Folder data_;
    Folder anel_;
    std::filesystem::path path_;  ///< the data folder, for error messages
    Manifest manifest_;
    mutable std::map<std::uint64_t, OpenFile> open_;  ///< keyed by file number; always includes the newest

private:
    Result<std::optional<OutputFile>> missing_before(const OutputFile& oldest) const;
    Result<File> open_output() const;
    Result<Manifest> stored_manifest() const;
    [[nodiscard]] std::uint64_t bytes_of_file(std::uint64_t number) const {
        return end_of(number) - manifest_.file(number).base;
    }
    /// Opens a rotated file in plain or compressed form. If both exist, prefers whichever is complete. The descriptor
    /// is invalid if neither exists.
    Result<OpenFile> open_text(std::uint64_t number) const;
    Result<ArchiveReader*> unpacker_of(const OpenFile& file) const;
    Result<std::size_t> read_file(std::uint64_t number, std::span<std::byte> into, std::uint64_t at) const;

    bool writable_;
    /// The decoder for the most recently read archive. It is stored separately from the descriptor, so that its state
    /// survives when readers close the file between batches.
    mutable std::optional<ArchiveReader> unpacker_;
    mutable WhichArchive unpacked_;
};

}  // namespace anel

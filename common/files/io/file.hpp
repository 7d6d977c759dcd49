// An open file. See handle.hpp for its path, its user and its errors.
#pragma once

#include <fcntl.h>

#include <cstdint>
#include <filesystem>
#include <functional>
#include <initializer_list>
#include <span>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/base/try.hpp"
#include "common/files/io/bytes.hpp"
#include "common/files/io/handle.hpp"
#include "common/text/small_file.hpp"

namespace anel {

// Reads from any source of bytes, whether it is one file, an archive or the whole output.
//
// All functions can fail only with the errors of their callbacks.

/// A function like File::read().
using ReadAt = std::function<Result<std::size_t>(std::span<std::byte>, std::uint64_t)>;

/// Buffers a file for a caller that makes many small reads.
class ReadAhead {
public:
    /// Returns up to `bytes` bytes at `offset`. The view is valid until the next call.
    Result<BytesView> get(const ReadAt& read, std::uint64_t offset, std::uint64_t bytes);
    /// Drops the buffer, because the file may have changed.
    void forget() { filled_ = 0; }

private:
    Bytes buffer_;
    std::uint64_t begin_ = 0;
    std::size_t filled_ = 0;
};

/// Passes a range to `visit` in chunks of up to 1 MiB, each with its offset. Stops early if `read` returns no bytes.
Result<void> for_each_chunk(const ReadAt& read, const ByteRange& range,
                            const std::function<Result<void>(Bytes&, std::uint64_t)>& visit);

/// Functions that sync can also fail with `sync_failed`. A `point` is the fail point to trigger before a write.
class File : public Handle {
public:
    using Handle::Handle;
    /// Opens a file by its path, as the user for that path (privilege.hpp). A missing file is an error.
    static Result<File> open(const std::filesystem::path& path, int flags = O_RDONLY, mode_t mode = 0666);
    /// Opens what the command line names as input, just as the caller could: it follows any link, and waits for a pipe.
    static Result<File> open_input(const std::filesystem::path& path, int flags = O_RDONLY);
    static Result<File> standard_input();
    /// Creates a file that exists only in memory. Its offset is 0.
    static Result<File> in_memory(const char* name, std::string_view text);

    /// Reads until `into` is full or the file ends, and returns the number of bytes. An error is never reported as a
    /// short read.
    Result<std::size_t> read(std::span<std::byte> into, std::uint64_t offset) const;
    /// Returns a function that calls read(), and keeps the file open.
    [[nodiscard]] ReadAt reader() const;
    /// Returns up to `bytes_max` bytes from the start of the file.
    Result<std::string> read_start(std::size_t bytes_max) const;
    /// Reads a file that people may have edited. Fails like read_small_file().
    Result<std::string> read_small(std::size_t bytes_max = small_file_bytes_max) const;

    /// Writes up to four pieces at `offset`, continuing after short writes.
    Result<void> write(std::initializer_list<BytesView> pieces, std::uint64_t offset, std::string_view point) const;
    /// Writes and syncs. If that overwrites existing data, it is also checked with ensure_stored() (stored_bytes.hpp).
    Result<void> write_durably(BytesView bytes, std::uint64_t offset, std::string_view point) const;
    Result<void> truncate(std::uint64_t bytes) const;
    enum class Size {
        stays,  ///< the reserved space is invisible to readers
        grows,  ///< the file size includes the reserved space, which speeds up a small sync from 112 us to 76 us
    };
    /// Preallocates a range, which must not be empty. It never shrinks the file.
    Result<void> reserve(const ByteRange& range, Size size = Size::stays) const;

    /// Like sync(), but skips metadata that a later read does not need.
    Result<void> sync_data() const;
    /// Like sync_data(), for a file that we only read. It may be a pipe, or be on a read-only mount. Fails with
    /// `io_failed` instead of `sync_failed`.
    Result<void> sync_if_possible() const;
    /// Starts writing a range to the disk, without waiting. The next sync reports any error.
    void start_write_back(const ByteRange& range) const;

    /// Disables copy-on-write for an empty file on btrfs, where a write to reserved space could otherwise fail on a
    /// full disk. Other file systems write in place by default.
    void write_in_place() const;
    /// Whether this is the only descriptor or mapping of the file in any process. Fails if that cannot be known.
    Result<bool> is_sole_opener() const;
};

/// Preallocates file space in chunks. It does not know what other processes have reserved, but reserving a range twice
/// is harmless.
class Reservation {
public:
    Reservation() = default;
    explicit Reservation(File::Size size) : size_{size} {}
    /// Ensures that bytes up to `end` can be written without ENOSPC.
    Result<void> ensure(const File& file, std::uint64_t from, std::uint64_t end, std::string_view point);

private:
    File::Size size_ = File::Size::stays;
    std::uint64_t end_ = 0;
};

}  // namespace anel

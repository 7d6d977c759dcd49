// The system calls that the ledger makes, and the helpers built on them. All of them pass through the Env (env.hpp).
//
// All functions can fail with `io_failed`. Those that create or write a file can also fail with `disk_full`.
#pragma once

#include <sys/stat.h>
#include <sys/types.h>
#include <sys/uio.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/descriptor.hpp"
#include "common/base/result.hpp"
#include "common/base/try.hpp"
#include "common/files/env.hpp"

namespace anel {

/// How many times a read is attempted if a running ring keeps changing the files.
inline constexpr int attempts_max = 100;

/// A unique_ptr deleter that calls munmap().
struct Unmap {
    std::size_t bytes = 0;
    void operator()(void* at) const;
};

/// Maps the end of a file, so that msync() can sync that range without syncing the rest of the file. The mapping is
/// never accessed, so it uses no memory and may extend past the end of the file. It does use address space, which some
/// systems limit.
class MappedTail {
public:
    /// Rounds `begin` down to a page boundary (4, 16 or 64 KiB). Fails with `io_failed`.
    [[nodiscard]] static Result<MappedTail> map(int fd, off_t begin, off_t end, std::string_view what);
    [[nodiscard]] off_t begin() const { return begin_; }
    [[nodiscard]] off_t end() const { return begin_ + static_cast<off_t>(bytes()); }
    [[nodiscard]] void* address() const { return at_.get(); }

private:
    MappedTail(void* at, off_t begin, std::size_t bytes) : at_{at, Unmap{bytes}}, begin_{begin} {}
    [[nodiscard]] std::size_t bytes() const { return at_.get_deleter().bytes; }
    std::unique_ptr<void, Unmap> at_;
    off_t begin_;
};

/// Like openat(), but waits up to three seconds for a free descriptor. A burst of connections can briefly exhaust the
/// descriptors. The node must survive that, so the ledger opens every essential file this way.
[[nodiscard]] int open_at(int folder, const char* name, int flags, mode_t mode = 0);

/// The system calls that modify or sync the volume. All errors are reported through errno.
namespace sys {

int make_folder(int folder, const char* name, mode_t mode);
ssize_t write(int fd, const iovec* pieces, int count, off_t offset);
int reserve(int fd, off_t offset, off_t bytes);  ///< preallocates space without changing the file size
/// Like reserve(), but also grows the file size. It never shrinks the file.
int extend(int fd, off_t offset, off_t bytes);
int fdatasync(int fd);
/// Like fdatasync(), but syncs only this range of the file.
int sync_tail(int fd, const MappedTail& tail);
int fsync(int fd);
/// Starts writeback of these bytes. This does not guarantee durability, and fdatasync() still reports any error.
void start_write_back(int fd, off_t offset, off_t bytes);
int link(int fd, int folder, const char* name);  ///< creates a hard link to an open file
int unlink(int folder, const char* name);
int truncate(int fd, off_t bytes);  ///< ftruncate
/// Renames a file within one folder, replacing any existing file.
int rename(int folder, const char* from, const char* name);
int sync_all(int fd);  ///< syncs the entire file system that contains `fd`
/// Returns true if `fd` is known to be the only descriptor or mapping of this file in any process. Sets errno to
/// EAGAIN if the file is known to be open elsewhere.
bool is_sole_opener(int fd);

}  // namespace sys

/// Whether the file system of `fd` has run out of inodes.
[[nodiscard]] bool no_inodes_left(int fd);

/// Builds the error "cannot WHAT: strerror". Its code is `disk_full` for ENOSPC and EDQUOT, and otherwise `io_failed`.
[[nodiscard]] tl::unexpected<Error> io_failure(std::string_view what, int error);
/// Like io_failure(), for a file that cannot be created in this folder. Sets errno to `error`.
[[nodiscard]] tl::unexpected<Error> creation_failure(int folder, std::string_view what, int error);
[[nodiscard]] tl::unexpected<Error> sync_failure(std::string_view what, int error);

/// Writes all pieces at `offset`, continuing after short writes.
/// @param point  the fail point to trigger before the write
[[nodiscard]] Result<void> write_all(int fd, std::initializer_list<BytesView> pieces, std::uint64_t offset,
                                     std::string_view point, std::string_view what);

/// Reads until `into` is full or the file ends; returns the bytes read. A read error is never reported as a short read.
[[nodiscard]] Result<std::size_t> read_at(int fd, std::span<std::byte> into, std::uint64_t offset,
                                          std::string_view what);

/// Like read_at(), but bypasses the page cache. The disk and the cache can differ because Linux marks a page clean even
/// if its writeback failed. Falls back to a normal read if direct I/O is unsupported. No other thread may use `fd`
/// during the call.
[[nodiscard]] Result<std::size_t> read_from_disk(int fd, std::span<std::byte> into, std::uint64_t offset,
                                                 std::string_view what);

/// Evicts clean, unmapped pages from the page cache, starting at byte `from`. Any of their data that never reached the
/// disk is lost.
///
/// This is needed to rewrite a page whose write-back has failed. On ext4 in Linux 6.12, its block stays marked as
/// unwritten for as long as the page is cached. Later writes and syncs report success, and the block reads as zeros
/// after the next mount.
void drop_cache(int fd, std::uint64_t from = 0);
/// Whether the disk, rather than the page cache, contains these bytes at `offset`.
[[nodiscard]] Result<bool> is_stored(int fd, BytesView bytes, std::uint64_t offset, std::string_view what);
/// Checks that newly written bytes have reached the disk. Use this after overwriting a range where an earlier write may
/// have failed (see drop_cache()). If the bytes are not on disk, evicts the file's cached pages and writes the bytes
/// again. Fails with `sync_failed` if that does not help. The caller must sync afterwards to flush the disk's own
/// cache.
[[nodiscard]] Result<void> ensure_stored(int fd, BytesView bytes, std::uint64_t offset, std::string_view what);
/// Builds the `sync_failed` error for data that is missing from the disk despite a successful sync.
[[nodiscard]] tl::unexpected<Error> not_stored(std::string_view what);
/// Writes and syncs. If the write overwrites existing data, it is also verified with ensure_stored().
/// Also fails with `sync_failed`.
[[nodiscard]] Result<void> write_durably(int fd, BytesView bytes, std::uint64_t offset, std::string_view point,
                                         std::string_view what);

/// A function like read_at() that reads either one file or the whole output.
using ReadAt = std::function<Result<std::size_t>(std::span<std::byte>, std::uint64_t)>;

/// Buffers a file for a caller that makes many small reads.
class ReadAhead {
public:
    /// Returns up to `bytes` bytes at `offset`. The view is valid until the next call.
    /// Fails only with the errors of `read`.
    [[nodiscard]] Result<BytesView> get(const ReadAt& read, std::uint64_t offset, std::uint64_t bytes);
    /// Drops the buffer, because the file may have changed.
    void forget() { filled_ = 0; }

private:
    Bytes buffer_;
    std::uint64_t begin_ = 0;
    std::size_t filled_ = 0;
};

/// The result of `fstat`, without the timestamps. Since Linux 6.13, querying a file's timestamps makes the next write
/// update them, which adds work to the next sync. In our measurements, that slowed the sync of a small round from 76 us
/// to 112 us.
struct FileStatus {
    std::uint64_t bytes = 0;
    std::uint32_t link_count = 0;  ///< the number of hard links; 0 if the file was deleted
    std::uint64_t inode = 0;
    dev_t device = 0;
    bool is_regular = false;
    mode_t permissions = 0;
};
[[nodiscard]] Result<FileStatus> status_of(int fd, std::string_view what);
/// Returns the status of `name` in the folder `fd`, or of `fd` itself if `name` is empty. Sets errno on failure.
[[nodiscard]] std::optional<FileStatus> status_at(int fd, const char* name);

/// Returns the error of a failed open. If access was denied because of the file's owner, its hint says what to do.
[[nodiscard]] tl::unexpected<Error> open_failure(int folder, const std::string& name, int error);
/// Opens an existing file. Returns an invalid descriptor if the file does not exist.
[[nodiscard]] Result<Descriptor> open_existing(int folder, const std::string& name, int flags);

/// Opens a file for writing, creating it if necessary. The folder is not synced.
[[nodiscard]] Result<Descriptor> open_or_make(int folder, const std::string& name, mode_t mode = 0666);

[[nodiscard]] ReadAt reader_of(int fd, const std::string& name);

/// Disables copy-on-write for an empty file on btrfs, where a write to reserved space could otherwise fail on a full
/// disk. Other file systems write in place by default.
void write_in_place(int fd);

/// Creates a hard link to an open file. Returns false if the name already exists.
[[nodiscard]] Result<bool> link_file(int fd, int folder, const std::string& name);

/// Whether the folder contains an entry with this name.
[[nodiscard]] Result<bool> is_named(int folder, const std::string& name);

/// Returns the status of `name` if it still refers to this inode, or nullopt if it was deleted or replaced.
[[nodiscard]] std::optional<FileStatus> status_if_same(int folder, const char* name, std::uint64_t inode);

/// Fails only with `sync_failed`.
[[nodiscard]] Result<void> fsync_folder(int folder, std::string_view what);

[[nodiscard]] Result<std::vector<std::string>> list_names(int folder, std::string_view what);
/// Lists the numeric file names in a folder in ascending order, and skips all other names.
[[nodiscard]] Result<std::vector<std::uint64_t>> list_numbers(int folder, std::string_view what);

/// Preallocates file space in chunks. It does not know what other processes have reserved, but reserving a range twice
/// is harmless.
class Reservation {
public:
    enum class FileSize {
        stays,  ///< the reserved space is invisible to readers
        grows,  ///< the file size includes the reserved space, which speeds up a small sync from 112 us to 76 us
    };
    Reservation() = default;
    explicit Reservation(FileSize size) : size_{size} {}
    /// Ensures that bytes up to `end` can be written without ENOSPC. Fails with `disk_full` or `io_failed`.
    [[nodiscard]] Result<void> ensure(int fd, std::uint64_t from, std::uint64_t end, std::string_view point,
                                      std::string_view what);

private:
    FileSize size_ = FileSize::stays;
    std::uint64_t end_ = 0;
};

/// Uniquely identifies a file. An inode number is not enough, because file systems reuse it after a deletion.
struct FileIdentity {
    std::uint64_t inode = 0;
    std::uint64_t created_ns = 0;  ///< the birth time since the Unix epoch; 0 if unknown
    friend bool operator==(const FileIdentity&, const FileIdentity&) = default;
};

[[nodiscard]] Result<FileIdentity> identity_of(int fd, std::string_view what);

/// Returns true if both identities refer to the same file. The creation times are compared only if both are known.
[[nodiscard]] bool same_file(const FileIdentity& left, const FileIdentity& right);

}  // namespace anel

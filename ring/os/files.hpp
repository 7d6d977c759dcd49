// The system calls that the ledger makes, in one small class, and the helpers built on them. All of them pass
// through the Env (env.hpp).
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

#include "common/blob.hpp"
#include "common/descriptor.hpp"
#include "common/result.hpp"
#include "common/try.hpp"
#include "ring/os/env.hpp"

namespace anel {

/// How often a reader starts over when a running ring changes the files under it.
inline constexpr int attempts_max = 100;

/// Lets a unique_ptr own what mmap returned.
struct Unmap {
    std::size_t bytes = 0;
    void operator()(void* at) const;
};

/// A part of a file, mapped so that it can be made durable without the pages before it. Nobody reads or writes through
/// the map, so it takes no memory, and it may reach beyond the end of the file. But it takes address space, which some
/// systems limit.
class MappedTail {
public:
    /// The part begins with the page that has `begin`; a page may have 4, 16 or 64 KiB. Fails with `io_failed`.
    [[nodiscard]] static Result<MappedTail> map(int fd, off_t begin, off_t end, std::string_view what);
    [[nodiscard]] off_t begin() const { return begin_; }
    [[nodiscard]] off_t end() const { return begin_ + static_cast<off_t>(bytes()); }

private:
    friend class FileSystem;
    MappedTail(void* at, off_t begin, std::size_t bytes) : at_{at, Unmap{bytes}}, begin_{begin} {}
    [[nodiscard]] std::size_t bytes() const { return at_.get_deleter().bytes; }
    std::unique_ptr<void, Unmap> at_;
    off_t begin_;
};

/// As openat, but waits up to three seconds for a free descriptor. A burst of connections can take them all for a
/// moment, before they are cut. That must not end the node, so the ledger uses this for every essential file.
[[nodiscard]] int open_at(int folder, const char* name, int flags, mode_t mode = 0);

/// The calls that change the volume or make it durable. This class makes them; a test derives from it to record
/// them, to end the process at any of them, or to let them fail. All report through errno.
class FileSystem {
public:
    FileSystem() = default;
    FileSystem(const FileSystem&) = delete;
    FileSystem& operator=(const FileSystem&) = delete;
    virtual ~FileSystem() = default;
    virtual int open(int folder, const char* name, int flags, mode_t mode);
    virtual int make_folder(int folder, const char* name, mode_t mode);
    virtual ssize_t write(int fd, const iovec* pieces, int count, off_t offset);
    virtual int reserve(int fd, off_t offset, off_t bytes);  ///< FALLOC_FL_KEEP_SIZE
    /// Reserves space, too, and the file's size covers it. The file never gets shorter.
    virtual int extend(int fd, off_t offset, off_t bytes);
    virtual int fdatasync(int fd);
    /// As fdatasync, but only for this part of the file.
    virtual int sync_tail(int fd, const MappedTail& tail);
    virtual int fsync(int fd);
    /// Lets the kernel begin to write these bytes to the disk. It promises nothing, and hides no error from fdatasync.
    virtual void start_write_back(int fd, off_t offset, off_t bytes);
    virtual int link(int fd, int folder, const char* name);  ///< gives an open file one more name
    virtual int unlink(int folder, const char* name);
    virtual int shorten(int fd, off_t bytes);  ///< ftruncate
    /// Within one folder. Replaces any file of that name.
    virtual int rename(int folder, const char* from, const char* name);
    virtual int sync_all(int fd);  ///< syncfs: everything on the file system of `fd`
    /// Whether `fd` is the only way in which any process has this file open or mapped. False also if that is unknown.
    /// errno is EAGAIN if another one is known to have it.
    virtual bool has_alone(int fd);
};

/// Whether the file system of `fd` can make no more files, however many bytes it has left.
[[nodiscard]] bool no_inodes_left(int fd);

/// "cannot WHAT: strerror", with `disk_full` for ENOSPC and EDQUOT, else `io_failed`.
[[nodiscard]] tl::unexpected<Error> io_failure(std::string_view what, int error);
/// The same for a file that cannot be made in this folder. It leaves `error` in errno.
[[nodiscard]] tl::unexpected<Error> creation_failure(int folder, std::string_view what, int error);
[[nodiscard]] tl::unexpected<Error> sync_failure(std::string_view what, int error);

/// Writes all pieces at `offset`, however short the single writes are.
/// @param point  fail point passed before the write
[[nodiscard]] Result<void> write_all(FileSystem& files, int fd, std::initializer_list<BytesView> pieces,
                                     std::uint64_t offset, std::string_view point, std::string_view what);

/// Reads until `into` is full or the file ends; returns the bytes read. A read error is never a short read.
[[nodiscard]] Result<std::size_t> read_at(int fd, std::span<std::byte> into, std::uint64_t offset,
                                          std::string_view what);

/// As read_at(), but it reads what the disk has. The page cache may have more: Linux keeps a page that it could not
/// write, and counts it as clean. A file system without direct I/O is read as usual. No other thread may use `fd`.
[[nodiscard]] Result<std::size_t> read_from_disk(int fd, std::span<std::byte> into, std::uint64_t offset,
                                                 std::string_view what);

/// Drops the clean pages from byte `from` on from the page cache, unless they are mapped. Whatever the disk lacks of them is
/// gone afterwards.
///
/// This is the cure for a page whose write-back has failed. On ext4 in Linux 6.12, its block stays marked as unwritten for
/// as long as the page is cached. Later writes and syncs report success, and the block reads as zeros after the next mount.
void drop_cache(int fd, std::uint64_t from = 0);
/// Whether the disk itself has these bytes at `offset`.
[[nodiscard]] Result<bool> is_stored(int fd, BytesView bytes, std::uint64_t offset, std::string_view what);
/// For bytes that were just written where an earlier write may have failed. If they do not reach the disk, this drops the
/// file's cached pages and writes them again. `sync_failed` if that does not help. The caller syncs afterwards, because the
/// disk may have them only in its own cache.
[[nodiscard]] Result<void> ensure_stored(FileSystem& files, int fd, BytesView bytes, std::uint64_t offset,
                                         std::string_view what);
/// The error for a disk that lacks what a sync has confirmed: `sync_failed`.
[[nodiscard]] tl::unexpected<Error> not_stored(std::string_view what);
/// Writes and syncs. Bytes that overwrite an earlier attempt are also read back, with ensure_stored().
[[nodiscard]] Result<void> write_durably(FileSystem& files, int fd, BytesView bytes, std::uint64_t offset,
                                         std::string_view point, std::string_view what);

/// Reads as read_at() does, from one file or from the output as a whole.
using ReadAt = std::function<Result<std::size_t>(std::span<std::byte>, std::uint64_t)>;

/// Reads a file in large pieces for a caller that goes through it in small ones.
class ReadAhead {
public:
    /// The bytes from `offset` on, fewer where the file ends. Valid until the next call.
    [[nodiscard]] Result<BytesView> get(const ReadAt& read, std::uint64_t offset, std::uint64_t bytes);
    /// Drops the buffer, because the file may have changed.
    void forget() { filled_ = 0; }

private:
    Bytes buffer_;
    std::uint64_t begin_ = 0;
    std::size_t filled_ = 0;
};

/// What `fstat` returns, without the timestamps. Since Linux 6.13, asking for them makes the very next write update
/// them, and a sync may then have to write them, too. The sync of a small round took 112 us instead of 76.
struct FileStatus {
    std::uint64_t bytes = 0;
    std::uint32_t names = 0;  ///< hard links; 0: the file was removed
    std::uint64_t inode = 0;
    dev_t device = 0;
    bool is_regular = false;
    mode_t rights = 0;
};
[[nodiscard]] Result<FileStatus> status_of(int fd, std::string_view what);
/// @param name  of a file in the folder `fd`; empty: `fd` itself   @return none: errno says why
[[nodiscard]] std::optional<FileStatus> status_at(int fd, const char* name);

/// Opens an existing file; an invalid descriptor when there is none of that name.
[[nodiscard]] Result<Descriptor> open_existing(FileSystem& files, int folder, const std::string& name, int flags);

/// Opens a file for writing, and makes an empty one where there is none. Its name is not durable yet.
[[nodiscard]] Result<Descriptor> open_or_make(FileSystem& files, int folder, const std::string& name);

[[nodiscard]] ReadAt reader_of(int fd, const std::string& name);

/// On btrfs each write goes to a new block, so a full disk could refuse what was reserved. This tells an empty file to
/// write in place. Other file systems do so by themselves.
void write_in_place(int fd);

/// Gives an open file one more name. False: the name is taken.
[[nodiscard]] Result<bool> link_file(FileSystem& files, int fd, int folder, const std::string& name);

/// Whether something has this name now.
[[nodiscard]] Result<bool> is_named(int folder, const std::string& name);

/// The status of the file or folder with this name, if it has this inode; none if it was removed or replaced.
[[nodiscard]] std::optional<FileStatus> status_if_same(int folder, const char* name, std::uint64_t inode);

[[nodiscard]] Result<void> fsync_folder(FileSystem& files, int folder, std::string_view what);

[[nodiscard]] Result<std::vector<std::string>> list_names(int folder, std::string_view what);
/// The numbers that are names in a folder, ascending; other names are not ours, and are skipped.
[[nodiscard]] Result<std::vector<std::uint64_t>> list_numbers(int folder, std::string_view what);

/// Reserves space in a file ahead of what is written, in chunks. It remembers only what this process reserved;
/// reserving twice is harmless.
class Reservation {
public:
    enum class FileSize {
        stays,  ///< readers of the file see nothing of what is reserved
        grows,  ///< a sync then has no new size to write, and takes 76 us instead of 112 for a small round
    };
    Reservation() = default;
    explicit Reservation(FileSize size) : size_{size} {}
    /// Makes sure that bytes up to `end` can be written without ENOSPC. `disk_full`, `io_failed`.
    [[nodiscard]] Result<void> ensure(FileSystem& files, int fd, std::uint64_t from, std::uint64_t end,
                                      std::string_view point, std::string_view what);

private:
    FileSize size_ = FileSize::stays;
    std::uint64_t end_ = 0;
};

/// Tells files apart for ever. An inode number alone cannot: file systems use it again after its file was removed.
struct FileIdentity {
    std::uint64_t inode = 0;
    std::uint64_t created_ns = 0;  ///< since 1970, as the file system recorded it; 0: unknown
    friend bool operator==(const FileIdentity&, const FileIdentity&) = default;
};

[[nodiscard]] Result<FileIdentity> identity_of(int fd, std::string_view what);

/// Compares the creation times only if both are known.
[[nodiscard]] bool same_file(const FileIdentity& left, const FileIdentity& right);

}  // namespace anel

#include "common/files/files.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include "common/base/assert.hpp"
#include "common/base/slow_sync.hpp"
#include "common/files/bad_blocks.hpp"
#include "common/files/fail_points.hpp"
#include "common/files/privilege.hpp"
#include "common/text/lines.hpp"

namespace anel {
namespace {

/// Call this before every sync of `fd`. On f2fs, the first sync after a checkpoint of the file system can return before
/// the file's inode is durable, and a power cut then loses the new data (seen with Linux 6.1 and 6.12; the cause is
/// sequence number 0 in f2fs_wait_on_node_pages_writeback). syncfs() writes a checkpoint, which is not affected.
void prepare_sync(int fd) {
    struct statfs volume{};
    if (::fstatfs(fd, &volume) != 0 || static_cast<std::uint32_t>(volume.f_type) != F2FS_SUPER_MAGIC) return;
    // An error may concern any file. The sync that follows reports those that concern this one.
    static_cast<void>(::syncfs(fd));
}

/// Performs a sync, and reports it to the listener if it was slow.
int timed_sync(const FileCall& what, const auto& sync) {
    const auto begun = env().now();
    const int result = file_call(what, [&] {
        prepare_sync(what.fd);
        return sync();
    });
    const int error = errno;
    const auto took = std::chrono::duration_cast<std::chrono::microseconds>(env().now() - begun);
    if (const auto& listener = env().slow_sync_listener(); listener && took >= slow_sync_threshold) listener(took);
    errno = error;
    return result;
}

}  // namespace

std::optional<FileStatus> status_at(int fd, const char* name) {
    const auto path = fd == AT_FDCWD ? reachable(name) : std::filesystem::path{};
    if (fd == AT_FDCWD) name = path.c_str();
    struct statx got{};
    if (env().status(fd, name, AT_EMPTY_PATH, STATX_TYPE | STATX_MODE | STATX_NLINK | STATX_INO | STATX_SIZE, got) != 0)
        return {};
    return FileStatus{.bytes = got.stx_size,
                      .link_count = got.stx_nlink,
                      .inode = got.stx_ino,
                      .device = makedev(got.stx_dev_major, got.stx_dev_minor),
                      .is_regular = S_ISREG(got.stx_mode),
                      .permissions = static_cast<mode_t>(got.stx_mode & ACCESSPERMS)};
}

Result<MappedTail> MappedTail::map(int fd, off_t begin, off_t end, std::string_view what) {
    begin -= begin % ::sysconf(_SC_PAGESIZE);
    const auto bytes = static_cast<std::size_t>(end - begin);
    void* at = ::mmap(nullptr, bytes, PROT_READ, MAP_SHARED, fd, begin);
    if (at == MAP_FAILED) return io_failure(fmt::format("map {} into memory to sync it", what), errno);
    return MappedTail{at, begin, bytes};
}

void Unmap::operator()(void* at) const { ::munmap(at, bytes); }

int open_at(int folder, const char* name, int flags, mode_t mode) {
    constexpr int tries_max = 300;
    for (int tries = 1;; ++tries) {
        const int fd = file_call({.kind = FileCall::open, .folder = folder, .name = name, .flags = flags},
                                 [&] { return open_guarded(folder, name, flags, mode); });
        if (fd >= 0 || (errno != EMFILE && errno != ENFILE) || tries == tries_max) return fd;
        env().sleep(std::chrono::milliseconds{10});
    }
}

namespace sys {

int make_folder(int folder, const char* name, mode_t mode) {
    return file_call({.kind = FileCall::make_folder, .folder = folder, .name = name},
                     [&] { return ::mkdirat(folder, name, mode); });
}
ssize_t write(int fd, const iovec* pieces, int count, off_t offset) {
    return file_call({.kind = FileCall::write, .fd = fd, .offset = offset, .pieces = {pieces, pieces + count}},
                     [&] { return ::pwritev(fd, pieces, count, offset); });
}
int reserve(int fd, off_t offset, off_t bytes) {
    return file_call({.kind = FileCall::reserve, .fd = fd, .offset = offset, .bytes = bytes},
                     [&] { return ::fallocate(fd, FALLOC_FL_KEEP_SIZE, offset, bytes); });
}
int extend(int fd, off_t offset, off_t bytes) {
    return file_call({.kind = FileCall::extend, .fd = fd, .offset = offset, .bytes = bytes},
                     [&] { return ::fallocate(fd, 0, offset, bytes); });
}
int fdatasync(int fd) {
    return timed_sync({.kind = FileCall::sync, .fd = fd}, [&] { return ::fdatasync(fd); });
}
int sync_tail(int fd, const MappedTail& tail) {
    const off_t bytes = tail.end() - tail.begin();
    return timed_sync({.kind = FileCall::sync, .fd = fd, .offset = tail.begin(), .bytes = bytes},
                      [&] { return ::msync(tail.address(), static_cast<std::size_t>(bytes), MS_SYNC); });
}
int fsync(int fd) {
    return timed_sync({.kind = FileCall::sync, .fd = fd}, [&] { return ::fsync(fd); });
}
void start_write_back(int fd, off_t offset, off_t bytes) {
    // Ignore errors, because the next sync writes these pages anyway.
    file_call({.kind = FileCall::write_back, .fd = fd, .offset = offset, .bytes = bytes},
              [&] { return ::sync_file_range(fd, offset, bytes, SYNC_FILE_RANGE_WRITE); });
}
int link(int fd, int folder, const char* name) {
    // Refer to the file by its /proc path, because linkat() with AT_EMPTY_PATH requires extra privileges.
    const auto path = fmt::format("/proc/self/fd/{}", fd);
    return file_call({.kind = FileCall::link, .fd = fd, .folder = folder, .name = name},
                     [&] { return ::linkat(AT_FDCWD, path.c_str(), folder, name, AT_SYMLINK_FOLLOW); });
}
int unlink(int folder, const char* name) {
    return file_call({.kind = FileCall::unlink, .folder = folder, .name = name},
                     [&] { return ::unlinkat(folder, name, 0); });
}
int rename(int folder, const char* from, const char* name) {
    return file_call({.kind = FileCall::rename, .folder = folder, .name = name, .from = from},
                     [&] { return ::renameat(folder, from, folder, name); });
}
int truncate(int fd, off_t bytes) {
    return file_call({.kind = FileCall::truncate, .fd = fd, .offset = bytes}, [&] { return ::ftruncate(fd, bytes); });
}
int sync_all(int fd) {
    return file_call({.kind = FileCall::sync_all, .fd = fd}, [&] { return ::syncfs(fd); });
}
bool is_sole_opener(int fd) {
    // The kernel grants a write lease only if no one else has the file open. That is all we need to know, so we release
    // the lease immediately. If the file is opened in between, the kernel signals us. We request SIGURG, which is
    // ignored, because the default SIGIO would kill the process.
    const auto try_lease = [&] {
        if (::fcntl(fd, F_SETSIG, SIGURG) != 0 || ::fcntl(fd, F_SETLEASE, F_WRLCK) != 0) return -1;
        static_cast<void>(::fcntl(fd, F_SETLEASE, F_UNLCK));
        return 0;
    };
    return file_call({.kind = FileCall::lock, .fd = fd, .flags = F_SETLEASE}, try_lease) == 0;
}

}  // namespace sys

bool no_inodes_left(int fd) {
    struct statvfs system{};
    // btrfs has no inode limit, and reports both the total and the free count as 0.
    return ::fstatvfs(fd, &system) == 0 && system.f_files != 0 && system.f_favail == 0;
}

tl::unexpected<Error> io_failure(std::string_view what, int error) {
    const auto code = error == ENOSPC || error == EDQUOT ? ErrorCode::disk_full : ErrorCode::io_failed;
    const char* why = error == ELOOP && refuses_links() ? "it is a symbolic link, which root does not follow here"
                                                        : std::strerror(error);
    return tl::unexpected{Error{code, fmt::format("cannot {}: {}", what, why), {}, error}};
}
tl::unexpected<Error> creation_failure(int folder, std::string_view what, int error) {
    auto failed = io_failure(fmt::format("create {}", what), error);
    // The system says "No space left on device", which is confusing, because df shows free space.
    if (error == ENOSPC && no_inodes_left(folder)) {
        failed.value().cause = fmt::format("cannot create {}: no inodes are left (df -i)", what);
    }
    errno = error;
    return failed;
}
tl::unexpected<Error> sync_failure(std::string_view what, int error) {
    return failure(ErrorCode::sync_failed,
                   fmt::format("cannot sync {} to disk: {}; recent writes may be lost", what, std::strerror(error)));
}

Result<void> write_all(int fd, std::initializer_list<BytesView> pieces, std::uint64_t offset, std::string_view point,
                       std::string_view what) {
    std::array<iovec, 4> vectors{};
    ANEL_ASSERT(pieces.size() <= vectors.size());
    std::size_t count = 0;
    std::size_t left = 0;
    for (const auto piece : pieces) {
        if (!piece.empty()) {
            vectors[count++] = {const_cast<std::byte*>(piece.data()), piece.size()};
            left += piece.size();
        }
    }
    const auto effect = fail_points::pass(point);
    if (effect.error != 0) return io_failure(fmt::format("write {}", what), effect.error);
    std::size_t first = 0;
    bool is_short = effect.short_write && left > 1;
    BadBlocks* bad_blocks = BadBlocks::current();
    while (left > 0) {
        iovec cut = vectors[first];
        cut.iov_len = (cut.iov_len + 1) / 2;
        const iovec* from = is_short ? &cut : &vectors[first];
        const int number = is_short ? 1 : static_cast<int>(count - first);
        is_short = false;
        const ssize_t written = sys::write(fd, from, number, static_cast<off_t>(offset));
        if (written < 0 && errno == EINTR) continue;
        if (written < 0 && errno == EIO && bad_blocks != nullptr) {
            if (ANEL_TRY(std::exchange(bad_blocks, nullptr)->clear(fd, {offset, offset + left}))) continue;
            errno = EIO;
        }
        if (written <= 0) return io_failure(fmt::format("write {}", what), written < 0 ? errno : EIO);
        auto done = static_cast<std::size_t>(written);
        offset += done;
        left -= done;
        while (done > 0) {
            const std::size_t here = std::min(done, vectors[first].iov_len);
            vectors[first].iov_base = static_cast<std::byte*>(vectors[first].iov_base) + here;
            vectors[first].iov_len -= here;
            done -= here;
            first += vectors[first].iov_len == 0 ? 1 : 0;
        }
    }
    return {};
}

Result<std::size_t> read_at(int fd, std::span<std::byte> into, std::uint64_t offset, std::string_view what) {
    std::size_t done = 0;
    while (done < into.size()) {
        const auto rest = into.subspan(done);
        const auto at = static_cast<off_t>(offset + done);
        const ssize_t got = file_call({.kind = FileCall::read, .fd = fd, .offset = at, .bytes = std::ssize(rest)},
                                      [&] { return ::pread(fd, rest.data(), rest.size(), at); });
        if (got < 0 && errno == EINTR) continue;
        if (got < 0 && errno == EIO && BadBlocks::current() != nullptr) {
            const auto bytes = ANEL_TRY(BadBlocks::current()->read_block(fd, rest, offset + done));
            if (bytes == 0) break;
            done += bytes;
            continue;
        }
        if (got < 0) return io_failure(fmt::format("read {}", what), errno);
        if (got == 0) break;
        done += static_cast<std::size_t>(got);
    }
    return done;
}

Result<std::size_t> read_from_disk(int fd, std::span<std::byte> into, std::uint64_t offset, std::string_view what) {
    struct alignas(4096) Block {
        std::array<std::byte, 4096> bytes;
    };
    const std::size_t skipped = offset % sizeof(Block);
    std::vector<Block> blocks((skipped + into.size() + sizeof(Block) - 1) / sizeof(Block));
    const auto whole = std::as_writable_bytes(std::span{blocks});
    const auto at = static_cast<off_t>(offset - skipped);
    const ssize_t got = file_call({.kind = FileCall::read_from_disk, .fd = fd, .offset = at, .into = whole}, [&] {
        const int flags = ::fcntl(fd, F_GETFL);
        ::fcntl(fd, F_SETFL, flags | O_DIRECT);
        ssize_t direct = ::pread(fd, whole.data(), whole.size(), at);
        // Retry once, because the first direct read after a failed write-back returns the write-back's error.
        if (direct < 0) direct = ::pread(fd, whole.data(), whole.size(), at);
        const int error = errno;
        ::fcntl(fd, F_SETFL, flags);
        errno = error;
        return direct < 0 && error == EINVAL ? ::pread(fd, whole.data(), whole.size(), at) : direct;
    });
    if (got < 0) return io_failure(fmt::format("read {}", what), errno);
    const auto bytes = std::min(into.size(), std::max(static_cast<std::size_t>(got), skipped) - skipped);
    std::copy_n(whole.subspan(skipped).begin(), bytes, into.begin());
    return bytes;
}

void drop_cache(int fd, std::uint64_t from) {
    const auto at = static_cast<off_t>(from);
    file_call({.kind = FileCall::drop_cache, .fd = fd, .offset = at},
              [&] { return ::posix_fadvise(fd, at, 0, POSIX_FADV_DONTNEED); });
}

Result<bool> is_stored(int fd, BytesView bytes, std::uint64_t offset, std::string_view what) {
    constexpr std::size_t part_bytes = 4 * 1024 * 1024;
    Bytes stored;
    for (std::size_t done = 0; done < bytes.size(); done += stored.size()) {
        stored.resize(std::min(part_bytes, bytes.size() - done));
        const auto got = ANEL_TRY(read_from_disk(fd, stored, offset + done, what));
        if (got < stored.size() || as_text(stored) != as_text(bytes.subspan(done, got))) return false;
    }
    return true;
}

Result<void> ensure_stored(int fd, BytesView bytes, std::uint64_t offset, std::string_view what) {
    if (ANEL_TRY(is_stored(fd, bytes, offset, what))) return {};
    drop_cache(fd);
    ANEL_TRY(write_all(fd, {bytes}, offset, "cache.dropped", what));
    if (ANEL_TRY(is_stored(fd, bytes, offset, what))) return {};
    // The data is still not on disk. Try a sync, because it may return a more specific error.
    return sys::fdatasync(fd) != 0 ? sync_failure(what, errno) : not_stored(what);
}

tl::unexpected<Error> not_stored(std::string_view what) {
    return failure(ErrorCode::sync_failed,
                   fmt::format("part of {} is missing from the disk, although its sync succeeded", what),
                   "check the disk and restart; if the error recurs, unmount and remount the volume first");
}

Result<void> write_durably(int fd, BytesView bytes, std::uint64_t offset, std::string_view point,
                           std::string_view what) {
    const bool overwrites = offset < ANEL_TRY(status_of(fd, what)).bytes;
    ANEL_TRY(write_all(fd, {bytes}, offset, point, what));
    if (overwrites) ANEL_TRY(ensure_stored(fd, bytes, offset, what));
    return sys::fdatasync(fd) == 0 ? Result<void>{} : sync_failure(what, errno);
}

Result<BytesView> ReadAhead::get(const ReadAt& read, std::uint64_t offset, std::uint64_t bytes) {
    if (offset < begin_ || offset + bytes > begin_ + filled_) {
        // Most scans stop after a few records, so start with small reads.
        const auto piece_bytes = std::clamp<std::uint64_t>(2 * buffer_.size(), 16 * 1024, 1024 * 1024);
        buffer_.resize(std::max(bytes, piece_bytes));
        begin_ = offset;
        filled_ = 0;
        filled_ = ANEL_TRY(read(buffer_, offset));
    }
    return BytesView{buffer_}.first(filled_).subspan(offset - begin_).first(std::min(bytes, begin_ + filled_ - offset));
}

Result<FileStatus> status_of(int fd, std::string_view what) {
    if (const auto status = status_at(fd, "")) return *status;
    return io_failure(fmt::format("stat {}", what), errno);
}

tl::unexpected<Error> open_failure(int folder, const std::string& name, int error) {
    if (error != EACCES) return io_failure("open " + name, error);
    // Report the full path so that the operator can find the file. The name alone may be just a segment number.
    std::error_code ignored;
    const auto path = std::filesystem::read_symlink(fmt::format("/proc/self/fd/{}", folder), ignored) / name;
    struct stat parent{};
    struct stat file{};
    const bool is_foreign = ::fstat(folder, &parent) == 0 &&
                            ::fstatat(folder, name.c_str(), &file, AT_SYMLINK_NOFOLLOW) == 0 &&
                            file.st_uid != ::geteuid();
    errno = error;
    auto failed = io_failure("open " + path.string(), error);
    if (!is_foreign) return failed;
    failed.value().hint = parent.st_uid == ::geteuid() && file.st_uid == 0
                              ? fmt::format("root owns it; if you put it there, run chown -R {}:{} {}", parent.st_uid,
                                            parent.st_gid, path.string())
                              : fmt::format("run this as its owner (uid {}), or as a member of its group (gid {})",
                                            file.st_uid, file.st_gid);
    return failed;
}

Result<Descriptor> open_existing(int folder, const std::string& name, int flags) {
    const int fd = open_at(folder, name.c_str(), flags | O_CLOEXEC, 0);
    if (fd >= 0 || errno == ENOENT) return Descriptor{fd};
    return open_failure(folder, name, errno);
}

void write_in_place(int fd) {
    int flags = 0;
    if (::ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0) {
        flags |= FS_NOCOW_FL;
        static_cast<void>(::ioctl(fd, FS_IOC_SETFLAGS, &flags));
    }
}

Result<Descriptor> open_or_make(int folder, const std::string& name, mode_t mode) {
    auto fd = open_existing(folder, name, O_RDWR);
    if (!fd || fd->valid()) return fd;
    Descriptor made{open_at(folder, name.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, mode)};
    if (!made.valid()) return creation_failure(folder, name, errno);
    write_in_place(made.get());
    return made;
}

ReadAt reader_of(int fd, const std::string& name) {
    return [fd, name](std::span<std::byte> into, std::uint64_t at) { return read_at(fd, into, at, name); };
}

Result<bool> link_file(int fd, int folder, const std::string& name) {
    if (sys::link(fd, folder, name.c_str()) == 0) return true;
    if (errno == EEXIST) return false;
    return io_failure(fmt::format("create {}", name), errno);
}

Result<bool> is_named(int folder, const std::string& name) {
    struct statx status{};
    if (env().status(folder, name.c_str(), AT_SYMLINK_NOFOLLOW, STATX_TYPE, status) == 0) return true;
    if (errno == ENOENT) return false;
    return io_failure(fmt::format("look for {}", name), errno);
}

std::optional<FileStatus> status_if_same(int folder, const char* name, std::uint64_t inode) {
    const auto status = status_at(folder, name);
    return status && status->inode == inode ? status : std::nullopt;
}

Result<void> fsync_folder(int folder, std::string_view what) {
    const auto effect = fail_points::pass(fmt::format("sync {}", what));
    errno = effect.error;
    if (effect.error != 0 || sys::fsync(folder) != 0) return sync_failure(what, errno);
    return {};
}

Result<std::vector<std::string>> list_names(int folder, std::string_view what) {
    const int fd = open_at(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR* listing = fd < 0 ? nullptr : ::fdopendir(fd);
    if (listing == nullptr) return io_failure(fmt::format("list {}", what), errno);
    std::vector<std::string> names;
    const auto read_names = [&] {
        errno = 0;
        while (const dirent* entry = ::readdir(listing)) names.emplace_back(entry->d_name);
        return errno == 0 ? 0 : -1;
    };
    const int problem = file_call({.kind = FileCall::list, .fd = fd}, read_names) == 0 ? 0 : errno;
    ::closedir(listing);
    if (problem != 0) return io_failure(fmt::format("list {}", what), problem);
    std::erase_if(names, [](const std::string& name) { return name == "." || name == ".."; });
    return names;
}

Result<std::vector<std::uint64_t>> list_numbers(int folder, std::string_view what) {
    auto names = ANEL_TRY(list_names(folder, what));
    std::vector<std::uint64_t> numbers;
    for (const auto& name : names) {
        const auto number = parse_number(name);
        if (number && name == std::to_string(*number)) numbers.push_back(*number);
    }
    std::sort(numbers.begin(), numbers.end());
    return numbers;
}

Result<void> Reservation::ensure(int fd, std::uint64_t from, std::uint64_t end, std::string_view point,
                                 std::string_view what) {
    from = std::max(from, end_);
    if (end <= from) return {};  // fallocate() rejects an empty range
    // Preallocate less for small files, because unused space is not released when a file is rotated.
    const std::uint64_t chunk = std::clamp<std::uint64_t>(end / 4, 16 * 1024, 4 * 1024 * 1024);
    for (const std::uint64_t wanted : {end + chunk, end}) {
        const auto effect = fail_points::pass(point);
        int result = 0;
        do {
            errno = effect.error;
            const auto begin = static_cast<off_t>(from);
            const auto bytes = static_cast<off_t>(wanted - from);
            if (effect.error != 0) result = -1;
            else result = size_ == FileSize::grows ? sys::extend(fd, begin, bytes) : sys::reserve(fd, begin, bytes);
        } while (result != 0 && errno == EINTR);
        if (result == 0) {
            end_ = wanted;
            return {};
        }
        if (errno != ENOSPC && errno != EDQUOT) break;
    }
    return io_failure(fmt::format("reserve space for {}", what), errno);
}

Result<FileIdentity> identity_of(int fd, std::string_view what) {
    struct statx status{};
    if (env().status(fd, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME, status) != 0) {
        return io_failure(fmt::format("stat {}", what), errno);
    }
    FileIdentity identity{.inode = status.stx_ino, .created_ns = 0};
    if ((status.stx_mask & STATX_BTIME) != 0) {
        identity.created_ns =
            static_cast<std::uint64_t>(status.stx_btime.tv_sec) * 1'000'000'000U + status.stx_btime.tv_nsec;
    }
    return identity;
}

bool same_file(const FileIdentity& left, const FileIdentity& right) {
    const bool both_known = left.created_ns != 0 && right.created_ns != 0;
    return left.inode == right.inode && (!both_known || left.created_ns == right.created_ns);
}

}  // namespace anel

#include "common/files/io/file.hpp"

#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <format>

#include "common/base/assert.hpp"
#include "common/base/try.hpp"
#include "common/files/io/bad_blocks.hpp"
#include "common/files/io/fail_points.hpp"
#include "common/files/io/stored_bytes.hpp"
#include "common/files/io/system_calls.hpp"
#include "common/files/users/permission_scope.hpp"

namespace anel {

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

Result<void> for_each_chunk(const ReadAt& read, const ByteRange& range,
                            const std::function<Result<void>(Bytes&, std::uint64_t)>& visit) {
    constexpr std::uint64_t chunk_bytes = 1024 * 1024;
    Bytes chunk;
    for (std::uint64_t at = range.begin; at < range.end; at += chunk.size()) {
        chunk.resize(std::min(chunk_bytes, range.end - at));
        chunk.resize(ANEL_TRY(read(chunk, at)));
        if (chunk.empty()) break;
        ANEL_TRY(visit(chunk, at));
    }
    return {};
}

namespace {

ssize_t write_at(int fd, const iovec* pieces, int count, off_t offset) {
    return file_call({.kind = FileCall::write, .fd = fd, .offset = offset, .pieces = {pieces, pieces + count}},
                     [&] { return ::pwritev(fd, pieces, count, offset); });
}

int sync_data_of(const File& file) {
    const PermissionScope scope{file.user()};
    return timed_sync({.kind = FileCall::sync, .fd = file.fd()}, [&] { return ::fdatasync(file.fd()); });
}

}  // namespace

Result<File> File::open(const std::filesystem::path& path, int flags, mode_t mode) {
    const auto user = user_for(path);
    const PermissionScope scope{user};
    Descriptor opened{open_at(AT_FDCWD, path.c_str(), flags | O_CLOEXEC, mode)};
    if (opened.valid()) return File{std::move(opened), path, user};
    const int error = errno;
    return io_failure(((flags & O_ACCMODE) == O_RDONLY ? "read " : "write ") + path.string(), error);
}

Result<File> File::open_input(const std::filesystem::path& path, int flags) {
    const PermissionScope scope{User::caller};
    Descriptor opened{::open(path.c_str(), flags | O_CLOEXEC)};
    if (const int error = errno; !opened.valid()) return io_failure("read " + path.string(), error);
    return File{std::move(opened), path, User::caller};
}

Result<File> File::standard_input() {
    Descriptor copy{::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)};
    if (!copy.valid()) return io_failure("read standard input", errno);
    return File{std::move(copy), "standard input", User::caller};
}

Result<File> File::in_memory(const char* name, std::string_view text) {
    Descriptor created{::memfd_create(name, MFD_CLOEXEC)};
    if (const int error = errno; !created.valid()) return io_failure(std::format("store {} in memory", name), error);
    File file{std::move(created), name};
    ANEL_TRY(file.write({as_bytes(text)}, 0, "memory.write"));
    return file;
}

Result<void> File::write(std::initializer_list<BytesView> pieces, std::uint64_t offset, std::string_view point) const {
    const PermissionScope scope{user()};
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
    if (effect.error != 0) return cannot("write", effect.error);
    std::size_t first = 0;
    bool is_short = effect.short_write && left > 1;
    BadBlocks* bad_blocks = BadBlocks::current();
    while (left > 0) {
        iovec cut = vectors[first];
        cut.iov_len = (cut.iov_len + 1) / 2;
        const iovec* from = is_short ? &cut : &vectors[first];
        const int number = is_short ? 1 : static_cast<int>(count - first);
        is_short = false;
        const ssize_t written = write_at(fd(), from, number, static_cast<off_t>(offset));
        if (written < 0 && errno == EINTR) continue;
        if (written < 0 && errno == EIO && bad_blocks != nullptr) {
            if (ANEL_TRY(std::exchange(bad_blocks, nullptr)->clear(*this, {offset, offset + left}))) continue;
            errno = EIO;
        }
        if (written <= 0) return cannot("write", written < 0 ? errno : EIO);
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

Result<std::size_t> File::read(std::span<std::byte> into, std::uint64_t offset) const {
    const PermissionScope scope{user()};
    std::size_t done = 0;
    while (done < into.size()) {
        const auto rest = into.subspan(done);
        const auto at = static_cast<off_t>(offset + done);
        const ssize_t got = file_call({.kind = FileCall::read, .fd = fd(), .offset = at, .bytes = std::ssize(rest)},
                                      [&] { return ::pread(fd(), rest.data(), rest.size(), at); });
        if (got < 0 && errno == EINTR) continue;
        if (got < 0 && errno == EIO && BadBlocks::current() != nullptr) {
            const auto bytes = ANEL_TRY(BadBlocks::current()->read_block(*this, rest, offset + done));
            if (bytes == 0) break;
            done += bytes;
            continue;
        }
        if (got < 0) return cannot("read", errno);
        if (got == 0) break;
        done += static_cast<std::size_t>(got);
    }
    return done;
}

ReadAt File::reader() const {
    return [file = *this](std::span<std::byte> into, std::uint64_t at) { return file.read(into, at); };
}

Result<std::string> File::read_start(std::size_t bytes_max) const {
    std::string text(std::min<std::uint64_t>(ANEL_TRY(status()).bytes, bytes_max), '\0');
    text.resize(ANEL_TRY(read(std::as_writable_bytes(std::span{text}), 0)));
    return text;
}

Result<std::string> File::read_small(std::size_t bytes_max) const {
    const PermissionScope scope{user()};
    return read_small_file(fd(), path(), bytes_max);
}

Result<void> File::write_durably(BytesView bytes, std::uint64_t offset, std::string_view point) const {
    const bool overwrites = offset < ANEL_TRY(status()).bytes;
    ANEL_TRY(write({bytes}, offset, point));
    if (overwrites) ANEL_TRY(ensure_stored(*this, bytes, offset));
    return sync_data();
}

Result<void> File::truncate(std::uint64_t bytes) const {
    const PermissionScope scope{user()};
    const auto size = static_cast<off_t>(bytes);
    const auto cut = [&] { return ::ftruncate(fd(), size); };
    if (file_call({.kind = FileCall::truncate, .fd = fd(), .offset = size}, cut) == 0) return {};
    return cannot("truncate", errno);
}

Result<void> File::reserve(const ByteRange& range, Size size) const {
    const PermissionScope scope{user()};
    const bool grows = size == Size::grows;
    const FileCall call{.kind = grows ? FileCall::extend : FileCall::reserve,
                        .fd = fd(),
                        .offset = static_cast<off_t>(range.begin),
                        .bytes = static_cast<off_t>(range.end - range.begin)};
    const auto allocate = [&] { return ::fallocate(fd(), grows ? 0 : FALLOC_FL_KEEP_SIZE, call.offset, call.bytes); };
    while (file_call(call, allocate) != 0) {
        if (errno != EINTR) return cannot("reserve space for", errno);
    }
    return {};
}

Result<void> File::sync_data() const { return sync_data_of(*this) == 0 ? Result<void>{} : sync_failure(path(), errno); }

Result<void> File::sync_if_possible() const {
    return sync_data_of(*this) == 0 || errno == EINVAL || errno == EROFS ? Result<void>{} : cannot("sync", errno);
}

void File::start_write_back(const ByteRange& range) const {
    const PermissionScope scope{user()};
    const auto offset = static_cast<off_t>(range.begin);
    const auto bytes = static_cast<off_t>(range.end - range.begin);
    file_call({.kind = FileCall::write_back, .fd = fd(), .offset = offset, .bytes = bytes},
              [&] { return ::sync_file_range(fd(), offset, bytes, SYNC_FILE_RANGE_WRITE); });
}

void File::write_in_place() const {
    const PermissionScope scope{user()};
    int flags = 0;
    if (::ioctl(fd(), FS_IOC_GETFLAGS, &flags) != 0) return;
    flags |= FS_NOCOW_FL;
    static_cast<void>(::ioctl(fd(), FS_IOC_SETFLAGS, &flags));
}

Result<bool> File::is_sole_opener() const {
    const PermissionScope scope{user()};
    // The kernel grants a write lease only if no one else has the file open. That is all we need to know, so we release
    // the lease immediately. If the file is opened in between, the kernel signals us. We request SIGURG, which is
    // ignored, because the default SIGIO would kill the process.
    const auto try_lease = [this] {
        if (::fcntl(fd(), F_SETSIG, SIGURG) != 0 || ::fcntl(fd(), F_SETLEASE, F_WRLCK) != 0) return -1;
        static_cast<void>(::fcntl(fd(), F_SETLEASE, F_UNLCK));
        return 0;
    };
    if (file_call({.kind = FileCall::lock, .fd = fd(), .flags = F_SETLEASE}, try_lease) == 0) return true;
    if (errno == EAGAIN) return false;
    return cannot("take a lease on", errno);
}

Result<void> Reservation::ensure(const File& file, std::uint64_t from, std::uint64_t end, std::string_view point) {
    from = std::max(from, end_);
    if (end <= from) return {};
    // Preallocate less for small files, because unused space is not released when a file is rotated.
    const std::uint64_t chunk = std::clamp<std::uint64_t>(end / 4, 16 * 1024, 4 * 1024 * 1024);
    const auto reserve_up_to = [&](std::uint64_t wanted) -> Result<void> {
        if (const int error = fail_points::pass(point).error)
            return io_failure("reserve space for " + file.path(), error);
        ANEL_TRY(file.reserve({from, wanted}, size_));
        end_ = wanted;
        return {};
    };
    auto reserved = reserve_up_to(end + chunk);
    return !reserved && reserved.error().code == ErrorCode::disk_full ? reserve_up_to(end) : reserved;
}

}  // namespace anel

#include "common/files/io/stored_bytes.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <vector>

#include "common/files/io/env.hpp"
#include "common/files/users/permission_scope.hpp"

namespace anel {

Result<std::size_t> read_from_disk(const File& file, std::span<std::byte> into, std::uint64_t offset) {
    const PermissionScope scope{file.user()};
    const int fd = file.fd();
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
    if (const int error = errno; got < 0) return io_failure("read " + file.path(), error);
    const auto bytes = std::min(into.size(), std::max(static_cast<std::size_t>(got), skipped) - skipped);
    std::copy_n(whole.subspan(skipped).begin(), bytes, into.begin());
    return bytes;
}

void drop_cache(const File& file, std::uint64_t from) {
    const auto at = static_cast<off_t>(from);
    file_call({.kind = FileCall::drop_cache, .fd = file.fd(), .offset = at},
              [&] { return ::posix_fadvise(file.fd(), at, 0, POSIX_FADV_DONTNEED); });
}

Result<bool> is_stored(const File& file, BytesView bytes, std::uint64_t offset) {
    constexpr std::size_t part_bytes = 4 * 1024 * 1024;
    Bytes stored;
    for (std::size_t done = 0; done < bytes.size(); done += stored.size()) {
        stored.resize(std::min(part_bytes, bytes.size() - done));
        const auto got = ANEL_TRY(read_from_disk(file, stored, offset + done));
        if (got < stored.size() || as_text(stored) != as_text(bytes.subspan(done, got))) return false;
    }
    return true;
}

Result<void> ensure_stored(const File& file, BytesView bytes, std::uint64_t offset) {
    if (ANEL_TRY(is_stored(file, bytes, offset))) return {};
    drop_cache(file);
    ANEL_TRY(file.write({bytes}, offset, "cache.dropped"));
    if (ANEL_TRY(is_stored(file, bytes, offset))) return {};
    // The data is still not on disk. Try a sync, because it may return a more specific error.
    ANEL_TRY(file.sync_data());
    return not_stored(file.path());
}

}  // namespace anel

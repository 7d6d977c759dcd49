#include "common/files/io/bad_blocks.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include "common/base/print_error.hpp"
#include "common/files/users/permission_scope.hpp"

namespace anel {
namespace {

thread_local BadBlocks* current_bad_blocks = nullptr;

std::string real_path_of(const File& file) {
    std::error_code ignored;
    return std::filesystem::read_symlink(file.stable_path(), ignored);
}

}  // namespace

BadBlocks::BadBlocks() : outer_{std::exchange(current_bad_blocks, this)} {}
BadBlocks::~BadBlocks() { current_bad_blocks = outer_; }
BadBlocks* BadBlocks::current() { return current_bad_blocks; }

std::set<std::string> BadBlocks::take_files() {
    return current() != nullptr ? std::exchange(current()->files_, {}) : std::set<std::string>{};
}

bool BadBlocks::is_bad(const File& file, std::uint64_t offset) {
    const PermissionScope scope{file.user()};
    offset -= offset % block_bytes;
    std::array<std::byte, block_bytes> block{};
    if (::pread(file.fd(), block.data(), block.size(), static_cast<off_t>(offset)) >= 0 || errno != EIO) return false;
    const auto& path = *files_.insert(real_path_of(file)).first;
    if (named_.emplace(path, offset).second)
        print_error("anel: the disk cannot read bytes {} to {} of {}\n", offset, offset + block_bytes, path);
    return true;
}

Result<std::size_t> BadBlocks::read_block(const File& file, std::span<std::byte> into, std::uint64_t offset) {
    const PermissionScope scope{file.user()};
    const std::uint64_t size = ANEL_TRY(file.status()).bytes;
    into = into.first(
        std::min<std::uint64_t>({into.size(), block_bytes - offset % block_bytes, size - std::min(size, offset)}));
    if (is_bad(file, offset)) {
        std::ranges::fill(into, std::byte{0});
        return into.size();
    }
    const ssize_t got = ::pread(file.fd(), into.data(), into.size(), static_cast<off_t>(offset));
    if (const int error = errno; got < 0) return io_failure("read " + file.path(), error);
    return static_cast<std::size_t>(got);
}

Result<bool> BadBlocks::clear(const File& file, const ByteRange& range) {
    const PermissionScope scope{file.user()};
    bool has_cleared = false;
    for (auto at = range.begin - range.begin % block_bytes; at < range.end; at += block_bytes) {
        if (!is_bad(file, at)) continue;
        has_cleared = ::fallocate(file.fd(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, static_cast<off_t>(at),
                                  block_bytes) == 0;
        if (const int error = errno; !has_cleared) return io_failure("replace a bad block of " + file.path(), error);
    }
    return has_cleared;
}

}  // namespace anel

#include "ring/ledger/output/block_sums.hpp"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>

#include "common/assert.hpp"
#include "ring/ledger/disk/crc32c.hpp"
#include "ring/ledger/disk/errors.hpp"

namespace anel {
namespace {

constexpr const char* blocks_name = "blocks";

}  // namespace

void BlockSums::add(std::uint32_t crc, std::uint64_t bytes) {
    ANEL_ASSERT(fits(bytes));
    partial_ = crc32c_joined(partial_, crc, bytes);
    offset_ += bytes;
    if (bytes > 0 && offset_ % block_bytes == 0) {
        finished_.push_back(partial_);
        partial_ = 0;
    }
}

std::uint32_t BlockSums::add(BytesView bytes) {
    std::uint32_t all = 0;
    while (!bytes.empty()) {
        const auto room = block_bytes - offset_ % block_bytes;
        const auto part = bytes.first(std::min<std::uint64_t>(room, bytes.size()));
        const auto crc = crc32c(part);
        all = crc32c_joined(all, crc, part.size());
        add(crc, part.size());
        bytes = bytes.subspan(part.size());
    }
    return all;
}

Result<std::uint64_t> count_block_sums(FileSystem& files, const Folders& folders) {
    auto fd = ANEL_TRY(open_existing(files, folders.anel.get(), blocks_name, O_RDONLY));
    if (!fd.valid()) return 0;
    auto status = ANEL_TRY(status_of(fd.get(), ".anel/blocks"));
    return status.bytes / sizeof(std::uint32_t);
}

Result<void> write_block_sums(FileSystem& files, const Folders& folders, const BlockSums& sums) {
    if (sums.finished().empty()) return {};
    auto before = ANEL_TRY(count_block_sums(files, folders));
    if (before < sums.first_finished()) {
        return ledger_damaged(".anel/blocks was removed or shortened: it has checksums of {} MiB, {} were written: {}",
                              before, sums.first_finished(), remedy::adopt(folders.path));
    }
    return put_block_sums(files, folders, sums.first_finished(), sums.finished());
}

Result<void> put_block_sums(FileSystem& files, const Folders& folders, std::uint64_t first,
                            const std::vector<std::uint32_t>& sums) {
    if (sums.empty()) return {};
    auto fd = ANEL_TRY(open_or_make(files, folders.anel.get(), blocks_name));
    ANEL_TRY(write_all(files, fd.get(), {std::as_bytes(std::span{sums})}, first * sizeof(std::uint32_t), "blocks.write",
                       ".anel/blocks"));
    if (files.fdatasync(fd.get()) != 0) return sync_failure(".anel/blocks", errno);
    // The checkpoint that wrote the first sums has made the name durable.
    return first > 0 ? Result<void>{} : fsync_folder(files, folders.anel.get(), ".anel");
}

void drop_block_sums(FileSystem& files, const Folders& folders, const ByteRange& file) {
    const auto pages_before = [](std::uint64_t offset) {
        constexpr std::uint64_t page_bytes = 4096;
        return static_cast<off_t>(offset / block_bytes * sizeof(std::uint32_t) / page_bytes * page_bytes);
    };
    if (pages_before(file.begin) == pages_before(file.end)) return;
    const auto fd = open_existing(files, folders.anel.get(), blocks_name, O_RDWR);
    if (!fd || !fd->valid()) return;
    static_cast<void>(::fallocate(fd->get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, pages_before(file.end)));
}

Result<std::vector<std::uint32_t>> read_block_sums(FileSystem& files, const Folders& folders, std::uint64_t count) {
    std::vector<std::uint32_t> sums(count);
    if (count == 0) return sums;
    auto fd = ANEL_TRY(open_existing(files, folders.anel.get(), blocks_name, O_RDONLY));
    const auto bytes = std::as_writable_bytes(std::span{sums});
    auto got = ANEL_TRY(fd.valid() ? read_at(fd.get(), bytes, 0, ".anel/blocks") : Result<std::size_t>{0});
    sums.resize(got / sizeof(std::uint32_t));
    return sums;
}

}  // namespace anel

#include "ring/ledger/bid_files.hpp"

#include <fcntl.h>

#include <algorithm>
#include <array>
#include "common/files/privilege.hpp"

namespace anel {

BidFiles::BidFiles(FileSystem& files, const std::filesystem::path& data, NodeId self)
    : files_{files}, self_{self}, path_{data / ".anel" / "bids"} {
    find_folder();
}

void BidFiles::find_folder() {
    files_.make_folder(AT_FDCWD, reachable(path_).c_str(), 0777);  // the open below detects a failure
    folder_ = Descriptor{files_.open(AT_FDCWD, path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0)};
}

Descriptor BidFiles::open(NodeId node, int flags) {
    const auto name = std::to_string(node.value);
    const auto opened = [&] {
        return Descriptor{files_.open(folder_.get(), name.c_str(), flags | O_NOFOLLOW | O_CLOEXEC, 0666)};
    };
    auto file = opened();
    if (file.valid()) return file;
    find_folder();  // the folder may have been removed
    return opened();
}

bool BidFiles::put(std::span<const Blob> chunks) {
    // Other nodes open the file by name, so recreate it if it was deleted.
    if (!own_.valid() || status_at(own_.get(), "").value_or(FileStatus{}).names == 0) {
        own_ = open(self_, O_WRONLY | O_CREAT);
    }
    if (!own_.valid()) return false;
    std::uint64_t offset = 0;
    std::array<iovec, 64> pieces{};
    while (!chunks.empty()) {
        const auto count = std::min(chunks.size(), pieces.size());
        std::uint64_t bytes = 0;
        for (std::size_t index = 0; index < count; ++index) {
            const auto view = chunks[index].bytes();
            pieces[index] = {const_cast<std::byte*>(view.data()), view.size()};
            bytes += view.size();
        }
        // A short write means that the disk is full. The caller then sends the bid in the token instead.
        const auto written =
            files_.write(own_.get(), pieces.data(), static_cast<int>(count), static_cast<off_t>(offset));
        if (written < 0 || static_cast<std::uint64_t>(written) != bytes) return false;
        offset += bytes;
        chunks = chunks.subspan(count);
    }
    return true;
}

Blob BidFiles::get(NodeId node, std::size_t bytes) {
    // Reopen the file each time, because the bidder may have recreated it.
    const auto file = open(node, O_RDONLY);
    if (!file.valid()) return {};
    // The requested size came from the network and cannot be trusted, so cap it at the file size.
    const auto status = status_at(file.get(), "");
    if (!status) return {};
    bytes = std::min<std::size_t>(bytes, status->bytes);
    const std::shared_ptr<std::byte[]> buffer{new std::byte[bytes]};  // deliberately uninitialized
    const auto read = read_at(file.get(), {buffer.get(), bytes}, 0, "a bid");
    return {buffer, {buffer.get(), read.value_or(0)}};
}

}  // namespace anel

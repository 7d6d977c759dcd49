// Memory mappings of a file: a page of 64-bit counters that all processes on this machine share, and a range to sync.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "common/files/io/file.hpp"

namespace anel {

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
    static Result<MappedTail> map(const File& file, off_t begin, off_t end);
    [[nodiscard]] off_t begin() const { return begin_; }
    [[nodiscard]] off_t end() const { return begin_ + static_cast<off_t>(bytes()); }
    /// Like File::sync_data(), for this range of the file. Fails only with `sync_failed`.
    Result<void> sync(const File& file) const;

private:
    MappedTail(void* at, off_t begin, std::size_t bytes) : at_{at, Unmap{bytes}}, begin_{begin} {}
    [[nodiscard]] std::size_t bytes() const { return at_.get_deleter().bytes; }
    std::unique_ptr<void, Unmap> at_;
    off_t begin_;
};

/// Writing a counter can require a new disk block if the file system uses copy-on-write, as btrfs does, or if the file
/// shares blocks with a snapshot or clone. If the disk is full, the kernel raises SIGBUS. This class converts the
/// signal to `disk_full` and leaves the counter unchanged.
///
/// SIGBUS is also raised if the file was truncated or its disk failed. In that case, the process prints the reason and
/// exits with the status for `modified_externally`.
class MappedPage {
public:
    static constexpr std::size_t bytes = 4096;
    /// Fails with `io_failed` if the page cannot be mapped. Storing to a page that is not `writable` crashes.
    /// Fails with `ledger_damaged` if a BadBlocks is active and the page is unreadable.
    static Result<MappedPage> map(const File& file, bool writable);
    [[nodiscard]] std::uint64_t load(std::size_t counter) const;
    /// Fails with `disk_full`.
    Result<void> store(std::size_t counter, std::uint64_t value);
    /// Compare-and-set. On a mismatch, returns false and sets `expected` to the actual value.
    /// Fails with `disk_full`.
    Result<bool> exchange(std::size_t counter, std::uint64_t& expected, std::uint64_t wanted);
    /// Sets the counter to the maximum of its current value and `value`.
    /// Fails with `disk_full`.
    Result<void> raise(std::size_t counter, std::uint64_t value);

private:
    std::unique_ptr<std::uint64_t[], Unmap> counters_{nullptr, Unmap{bytes}};
};

}  // namespace anel

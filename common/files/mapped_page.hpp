// A memory-mapped page of 64-bit counters at the start of a file, shared by all processes on this machine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "common/files/files.hpp"

namespace anel {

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
    [[nodiscard]] static Result<MappedPage> map(int fd, bool writable, std::string_view what);
    [[nodiscard]] std::uint64_t load(std::size_t counter) const;
    /// Fails with `disk_full`.
    [[nodiscard]] Result<void> store(std::size_t counter, std::uint64_t value);
    /// Compare-and-set. On a mismatch, returns false and sets `expected` to the actual value.
    /// Fails with `disk_full`.
    [[nodiscard]] Result<bool> exchange(std::size_t counter, std::uint64_t& expected, std::uint64_t wanted);
    /// Sets the counter to the maximum of its current value and `value`.
    /// Fails with `disk_full`.
    [[nodiscard]] Result<void> raise(std::size_t counter, std::uint64_t value);

private:
    std::unique_ptr<std::uint64_t[], Unmap> counters_{nullptr, Unmap{bytes}};
};

}  // namespace anel

// A page of 64-bit words at the start of a file, shared by all processes of this kernel.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "ring/os/files.hpp"

namespace anel {

/// A store needs a free block wherever the file system does not write in place: on btrfs, and on any other that shares
/// blocks with a snapshot or a copy. On a full disk the kernel can only refuse the store with the signal SIGBUS. Here
/// that becomes `disk_full`, and the word stays as it was.
///
/// The same signal comes if somebody truncated the file or its disk failed. The process cannot continue then: it prints
/// the reason and exits with the exit code of `modified_externally`.
class MappedPage {
public:
    static constexpr std::size_t bytes = 4096;
    /// @param writable  false: stores would crash.   `io_failed` when it cannot be mapped.
    [[nodiscard]] static Result<MappedPage> map(int fd, bool writable, std::string_view what);
    [[nodiscard]] std::uint64_t load(std::size_t word) const;
    [[nodiscard]] Result<void> store(std::size_t word, std::uint64_t value);
    /// Compare-and-set. False: the word was not `expected`, which is set to the actual value.
    [[nodiscard]] Result<bool> exchange(std::size_t word, std::uint64_t& expected, std::uint64_t wanted);
    /// Raises the word to `value`, unless it is at least that high.
    [[nodiscard]] Result<void> raise(std::size_t word, std::uint64_t value);

private:
    std::unique_ptr<std::uint64_t[], Unmap> words_{nullptr, Unmap{bytes}};
};

}  // namespace anel

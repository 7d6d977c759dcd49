#include "common/files/io/mapped_page.hpp"

#include <setjmp.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <format>

#include "common/base/exit_status.hpp"
#include "common/files/io/bad_blocks.hpp"
#include "common/files/io/system_calls.hpp"
#include "common/files/users/permission_scope.hpp"

namespace anel {
namespace {

/// Where the SIGBUS handler jumps to if a write to the mapped page fails on this thread.
thread_local sigjmp_buf* refused = nullptr;

// Async-signal-safe calls only.
extern "C" void on_sigbus(int) {
    if (refused != nullptr) {
        ::siglongjmp(*refused, 1);
    }
    constexpr std::string_view text =
        "anel: a memory-mapped file in .anel was truncated, or its disk failed (SIGBUS): stop all nodes and run anel "
        "verify\n";
    [[maybe_unused]] const auto written = ::write(STDERR_FILENO, text.data(), text.size());
    ::_exit(exit_code_of(ErrorCode::modified_externally));
}

bool handle_sigbus() {
    struct sigaction action{};
    action.sa_handler = on_sigbus;
    action.sa_flags = SA_NODEFER;  // the handler may exit through siglongjmp, so keep SIGBUS unblocked
    return ::sigaction(SIGBUS, &action, nullptr) == 0;
}

/// Performs one store. Returns false if it faulted, in which case the counter is unchanged.
template <class Store>
bool attempt(const Store& store) {
    sigjmp_buf here;
    if (sigsetjmp(here, 0) != 0) {
        refused = nullptr;
        return false;
    }
    refused = &here;
    store();
    refused = nullptr;
    return true;
}

}  // namespace

void Unmap::operator()(void* at) const { ::munmap(at, bytes); }

Result<MappedTail> MappedTail::map(const File& file, off_t begin, off_t end) {
    begin -= begin % ::sysconf(_SC_PAGESIZE);
    const auto bytes = static_cast<std::size_t>(end - begin);
    void* at = ::mmap(nullptr, bytes, PROT_READ, MAP_SHARED, file.fd(), begin);
    if (const int error = errno; at == MAP_FAILED)
        return io_failure(std::format("map {} into memory to sync it", file.path()), error);
    return MappedTail{at, begin, bytes};
}

Result<void> MappedTail::sync(const File& file) const {
    const FileCall call{.kind = FileCall::sync, .fd = file.fd(), .offset = begin(), .bytes = end() - begin()};
    if (timed_sync(call, [this] { return ::msync(at_.get(), bytes(), MS_SYNC); }) == 0) return {};
    return sync_failure(file.path(), errno);
}

Result<MappedPage> MappedPage::map(const File& file, bool writable) {
    const PermissionScope scope{file.user()};
    const int fd = file.fd();
    const auto& what = file.path();
    [[maybe_unused]] static const bool handled = handle_sigbus();
    if (BadBlocks::current() != nullptr && BadBlocks::current()->is_bad(file, 0))
        return failure(ErrorCode::ledger_damaged, std::format("the first block of {} is unreadable", what));
    void* at = nullptr;
    const auto make = [&] {
        at = ::mmap(nullptr, bytes, writable ? PROT_READ | PROT_WRITE : PROT_READ, MAP_SHARED, fd, 0);
        // Uncached network shares do not support MAP_SHARED. A private mapping is enough for readers, because on such
        // shares they remap the page to see updates.
        if (at == MAP_FAILED && errno == ENODEV && !writable)
            at = ::mmap(nullptr, bytes, PROT_READ, MAP_PRIVATE, fd, 0);
        return reinterpret_cast<std::intptr_t>(at);
    };
    if (file_call({.kind = FileCall::map, .fd = fd}, make) == -1)
        return io_failure(std::format("map {} into shared memory", what), errno);
    MappedPage page;
    page.counters_.reset(static_cast<std::uint64_t*>(at));
    return page;
}

std::uint64_t MappedPage::load(std::size_t counter) const {
    return file_call({.kind = FileCall::load, .counter = &counters_[counter]},
                     [&] { return std::atomic_ref{counters_[counter]}.load(std::memory_order_acquire); });
}

Result<void> MappedPage::store(std::size_t counter, std::uint64_t value) {
    std::uint64_t seen = load(counter);
    while (seen != value) {
        ANEL_TRY(exchange(counter, seen, value));
    }
    return {};
}

Result<bool> MappedPage::exchange(std::size_t counter, std::uint64_t& expected, std::uint64_t wanted) {
    const auto make = [&] {
        bool exchanged = false;
        const bool stored = attempt([&] {
            exchanged = std::atomic_ref{counters_[counter]}.compare_exchange_strong(expected, wanted,
                                                                                    std::memory_order_seq_cst);
        });
        return !stored ? -1 : exchanged ? 1 : 0;
    };
    const int outcome = file_call({.kind = FileCall::exchange, .counter = &counters_[counter]}, make);
    if (outcome < 0) {
        static_cast<void>(load(counter));  // exits with an error if the page is also unreadable
        return io_failure("update the journal's memory-mapped counters", ENOSPC);
    }
    return outcome == 1;
}

Result<void> MappedPage::raise(std::size_t counter, std::uint64_t value) {
    std::uint64_t seen = load(counter);
    while (seen < value) {
        if (ANEL_TRY(exchange(counter, seen, value))) break;
    }
    return {};
}

}  // namespace anel

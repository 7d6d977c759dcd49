#include "ring/transport/guard/guard.hpp"

#include <fcntl.h>
#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/thread_name.hpp"
#include "common/text/lines.hpp"
#include "ring/transport/guard/guarded_port.hpp"

namespace anel {
namespace {

using std::chrono::milliseconds;

/// An upper bound on the descriptors used for anything other than clients and readers.
constexpr std::size_t own_descriptors_max = 4096;
/// The total number of connections on all ports stays below this multiple of the client limit.
constexpr std::size_t ports_worth = 2;
/// The fastest rate at which local clients can send. Used to schedule the next check before memory can reach its limit.
constexpr std::uint64_t bytes_per_millisecond = 2'000'000;
constexpr milliseconds check_soonest{10};
constexpr milliseconds check_latest{1000};
/// The interval between handshake checks grows by 1 ms for every 50 pending handshakes. That limits the checks
/// to a few percent of one CPU core.
constexpr std::size_t handshakes_per_millisecond = 50;

}  // namespace

std::uint64_t resident_bytes() {
    // The file stays open, because under a flood of connections there may be no descriptor left to open it.
    static const Descriptor file{::open("/proc/self/statm", O_RDONLY | O_CLOEXEC)};
    std::array<char, 128> buffer{};
    static_cast<void>(!::pread(file.get(), buffer.data(), buffer.size() - 1, 0));
    std::string_view pages{buffer.data()};  // "size resident shared ..."
    take_until(' ', pages);
    return parse_number<std::uint64_t>(take_until(' ', pages)).value_or(0) *
           static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
}

Guard::Guard(ClientBounds bounds)
    : bounds_{bounds}, spoken_(ports_worth * bounds.connections + own_descriptors_max), thread_{[this] { run(); }} {
    static_cast<void>(resident_bytes());  // opens /proc/self/statm while descriptors are still available
}

Guard::~Guard() {
    {
        const auto lock = pause();
        stop_ = true;
    }
    thread_.join();
}

/// Returns the flag that records whether a connection has sent a message. Descriptors beyond the end of the table share
/// its last entry.
std::atomic<bool>& Guard::has_spoken(int descriptor) {
    return spoken_[std::min(static_cast<std::size_t>(descriptor), spoken_.size() - 1)];
}

std::unique_lock<std::mutex> Guard::pause() {
    const std::lock_guard gate{gate_};
    wake_.put({});
    return std::unique_lock{mutex_};
}

void Guard::run() {
    name_this_thread("anel-guard");
    PollSet set;
    auto check_at = Clock::now();
    auto check_handshakes_at = check_at;
    while (true) {
        std::unique_lock gate{gate_};
        const std::lock_guard lock{mutex_};
        gate.unlock();
        if (stop_) return;
        bool woken = false;
        set.clear();
        set.add(wake_.descriptor(), woken);
        for (auto* port : ports_) port->watch(set);
        // Memory checks are needed only while clients or readers are connected, or until the memory of closed
        // connections has been released.
        const auto checks = [this] {
            return has_too_much_ || std::ranges::any_of(ports_, &GuardedPort::may_take_memory);
        };
        const bool has_handshakes = std::ranges::any_of(ports_, &GuardedPort::has_handshakes);
        const auto due = has_handshakes ? std::min(check_at, check_handshakes_at) : check_at;
        const auto left = std::max(std::chrono::ceil<milliseconds>(due - Clock::now()), milliseconds{0});
        set.wait(checks() ? std::optional{left} : std::nullopt);
        if (woken) static_cast<void>(wake_.take());
        for (auto* port : ports_) port->read_events();
        if (Clock::now() >= check_handshakes_at) check_handshakes_at = Clock::now() + check_handshakes();
        if (!checks() || Clock::now() < check_at) continue;
        const auto until_next = check_memory();
        check_at = Clock::now() + until_next;
    }
}

milliseconds Guard::check_handshakes() {
    std::size_t open = 0;
    for (auto* port : ports_) {
        port->cut_unauthenticated(bounds_.handshake_bytes);
        open += port->unauthenticated_.size();
    }
    return check_soonest + milliseconds{open / handshakes_per_millisecond};
}

milliseconds Guard::check_memory() {
    const auto limit = std::max<std::uint64_t>(bounds_.memory_bytes, least_bytes_);
    auto resident = resident_bytes();
    if (resident > limit) {
        malloc_trim(0);  // return unused memory to the kernel, which may save us from disconnecting clients
        resident = resident_bytes();
    }
    const bool had_too_much = std::exchange(has_too_much_, resident > limit);
    if (has_too_much_ && !had_too_much) {
        for (auto* port : ports_) cut_ += port->is_public() ? port->cut_unauthenticated(std::nullopt) : 0;
        if (Clock::now() < stranger_cut_at_ + bounds_.time_to_free) return bounds_.time_to_free;
    }
    if (has_too_much_) {
        cut_at_ = Clock::now();
        for (auto* port : ports_) cut_ += port->is_public() ? port->cut_all() : 0;
    }
    const auto capacity = has_too_much_ ? 0 : limit - resident;
    return std::clamp(milliseconds{capacity / bytes_per_millisecond}, check_soonest, check_latest);
}

std::size_t Guard::connections_allowed(std::size_t most) const {
    if (!cut_at_) return most;
    auto allowed = bounds_.connections_after_cut;
    for (auto left = (Clock::now() - *cut_at_) / std::chrono::seconds{1}; left > 0 && allowed < most; --left)
        allowed *= 2;
    return std::min(allowed, most);
}

}  // namespace anel

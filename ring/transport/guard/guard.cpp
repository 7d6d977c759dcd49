#include "ring/transport/guard/guard.hpp"

#include <fcntl.h>
#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "common/lines.hpp"
#include "ring/transport/guard/guarded_port.hpp"

namespace anel {
namespace {

using std::chrono::milliseconds;
using Clock = std::chrono::steady_clock;

/// An upper bound of the descriptors that are not connections of clients or readers.
constexpr std::size_t own_descriptors_max = 4096;
/// All ports together have fewer connections than this many ports for clients.
constexpr std::size_t ports_worth = 3;
/// More than clients on this machine can send. So memory cannot reach its limit before the next check.
constexpr std::uint64_t bytes_per_millisecond = 2'000'000;
constexpr milliseconds check_soonest{20};
constexpr milliseconds check_latest{1000};
/// The time until the next check if memory is above its limit and connections are not the cause.
constexpr milliseconds check_again{200};
/// An upper bound of the memory that libzmq needs for one unread byte, whatever the frames are like.
constexpr std::uint64_t memory_per_byte_max = 1024;
/// The first check spares the connections that are this many times lighter than the heaviest.
constexpr std::uint64_t much_lighter = 16;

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
    : bounds_{bounds}, read_(ports_worth * bounds.connections + own_descriptors_max), thread_{[this] { run(); }} {
    static_cast<void>(resident_bytes());  // opens its file
}

Guard::~Guard() {
    {
        const auto lock = pause();
        stop_ = true;
    }
    thread_.join();
}

/// The last entry stands for all descriptors that have none.
Guard::Read& Guard::read_of(int descriptor) {
    return read_[std::min(static_cast<std::size_t>(descriptor), read_.size() - 1)];
}

void Guard::count_read(int descriptor, std::uint64_t bytes, std::string_view key) {
    auto& read = read_of(descriptor);
    if (!key.empty()) read.key = std::hash<std::string_view>{}(key);
    read.bytes += bytes;
}

std::unique_lock<std::mutex> Guard::pause() {
    const std::lock_guard gate{gate_};
    wake_.put({});
    return std::unique_lock{mutex_};
}

void Guard::run() {
    PollSet set;
    auto check_at = Clock::now() + check_latest;
    auto note_heartbeats_at = check_at + HeartbeatBytes::period;
    while (true) {
        std::unique_lock gate{gate_};
        const std::lock_guard lock{mutex_};
        gate.unlock();
        if (stop_) return;
        bool woken = false;
        set.clear();
        set.add(wake_.descriptor(), woken);
        for (auto* port : ports_) port->watch(set);
        // Without clients and readers nothing can grow. But after the last one was cut, its memory has to be given back.
        const auto checks = [this] {
            return spared_below_ || std::ranges::any_of(ports_, &GuardedPort::may_take_memory);
        };
        const auto left = std::max(std::chrono::ceil<milliseconds>(check_at - Clock::now()), milliseconds{0});
        set.wait(checks() ? std::optional{left} : std::nullopt);
        if (woken) static_cast<void>(wake_.take());
        for (auto* port : ports_) port->note_events();
        if (!checks() || Clock::now() < check_at) continue;
        for (auto* port : ports_) port->note_keys();
        if (check_at >= note_heartbeats_at) {
            for (auto* port : ports_) port->note_heartbeats();
            note_heartbeats_at = check_at + HeartbeatBytes::period;
        }
        const auto until_next = check_memory();
        check_at = Clock::now() + until_next;
    }
}

milliseconds Guard::check_memory() {
    auto resident = resident_bytes();
    if (resident > bounds_.memory_bytes) {
        malloc_trim(0);  // give freed memory back first: it should not count against clients
        resident = resident_bytes();
    }
    if (resident <= bounds_.memory_bytes) spared_below_.reset();
    // Aims at 7/8 of the limit. Otherwise the next check would find too much again.
    const auto wanted = bounds_.memory_bytes / 8 * 7;
    if (resident > bounds_.memory_bytes && !cut_down(resident - wanted)) return check_again;
    const auto room = resident < bounds_.memory_bytes ? bounds_.memory_bytes - resident : 0;
    return std::clamp(milliseconds{room / bytes_per_millisecond}, check_soonest, check_latest);
}

/// Cuts the connections with the most data waiting, until that was `bytes` in all. @return false: they are not the
/// cause.
///
/// Data may take far more memory than it has bytes. For example, 200 MB are to be freed, and one client has sent 10 MB
/// of tiny frames that take all of that. The sum of what waits never reaches 200 MB. But the other clients are much
/// lighter, and are spared while libzmq frees that memory. Each further check that finds too much spares only half as
/// much, so one heavy connection cannot shield many light ones. Those that are too light to be the cause even together
/// are always spared.
bool Guard::cut_down(std::uint64_t bytes) {
    std::vector<GuardedPort::Load> loads;
    for (auto* port : ports_) port->add_loads(loads);
    std::uint64_t all = 0;
    for (const auto& load : loads) all += load.bytes;
    const auto may_be_cause = [bytes](std::uint64_t waiting) { return waiting * memory_per_byte_max >= bytes; };
    if (loads.empty() || !may_be_cause(all)) return false;
    std::ranges::sort(loads, std::greater{}, [](const auto& load) { return std::pair{load.weight, load.bytes}; });
    spared_below_ = spared_below_ ? *spared_below_ / 2 : loads.front().weight / much_lighter;
    std::uint64_t freed = 0;
    for (const auto& load : loads) {
        if (freed >= bytes || load.weight < *spared_below_ || !may_be_cause(all - freed)) break;
        freed += load.bytes;
        ++cut_;
        load.port->cut(load.descriptor);
    }
    return true;
}

}  // namespace anel

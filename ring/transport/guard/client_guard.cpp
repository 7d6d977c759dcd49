#include "ring/transport/guard/client_guard.hpp"

#include <linux/sockios.h>
#include <linux/tcp.h>
#include <malloc.h>
#include <netinet/in.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <tuple>

namespace anel {
namespace {

using std::chrono::milliseconds;

/// Descriptors of clients have higher numbers than those of the node's own files and sockets. There are at most this
/// many of the latter.
constexpr std::size_t own_descriptors_max = 4096;
/// More than clients on this machine can send. So memory cannot reach its limit before the next check.
constexpr std::uint64_t bytes_per_millisecond = 2'000'000;
constexpr milliseconds check_soonest{20};
constexpr milliseconds check_latest{1000};
/// The time until the next check if memory is above its limit and none of it belongs to clients.
constexpr milliseconds check_again{200};
/// More than the size of a handshake. libzmq reads that itself, so it always looks like unread data.
constexpr std::uint64_t handshake_bytes_max = 1024;

}  // namespace

std::uint64_t resident_bytes() {
    std::uint64_t size = 0;
    std::uint64_t pages = 0;
    std::ifstream{"/proc/self/statm"} >> size >> pages;
    return pages * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
}

ClientGuard::ClientGuard(zmq::context_t& context, zmq::socket_t& of, ClientBounds bounds)
    : bounds_{bounds},
      connections_max_{bounds.connections},
      port_{bound_port(of)},
      has_keys_{of.get(zmq::sockopt::mechanism) == ZMQ_CURVE},
      read_(bounds.connections + own_descriptors_max),
      until_check_{check_latest},
      monitor_{context, of},
      stopper_{eventfd(0, EFD_CLOEXEC)} {
    if (!stopper_.valid()) throw zmq::error_t{};
    thread_ = std::thread{[this] { serve(); }};
}

ClientGuard::~ClientGuard() {
    static_cast<void>(eventfd_write(stopper_.get(), 1));
    thread_.join();
}

void ClientGuard::count_read(int descriptor, std::uint64_t bytes, std::string_view key) {
    if (descriptor < 0 || static_cast<std::size_t>(descriptor) >= read_.size()) return;
    auto& read = read_[static_cast<std::size_t>(descriptor)];
    if (!key.empty()) read.key = std::hash<std::string_view>{}(key);
    read.bytes += bytes;
}

GuardCounters ClientGuard::counters() const { return {connected_, refused_, cut_}; }

void ClientGuard::serve() {
    PollSet set;
    auto check_at = std::chrono::steady_clock::now() + until_check_;
    auto note_heartbeats_at = check_at + HeartbeatBytes::period;
    for (bool stop = false; !stop;) {
        bool heard = false;
        set.clear();
        set.add(monitor_.socket(), heard);
        set.add(stopper_.get(), stop);
        // Without connections nothing can grow, so there is nothing to check.
        const auto left = std::chrono::ceil<milliseconds>(check_at - std::chrono::steady_clock::now());
        set.wait(connections_.empty() ? std::nullopt : std::optional{std::max(left, milliseconds{0})});
        while (const auto event = monitor_.next()) note(*event);
        if (connections_.empty() || std::chrono::steady_clock::now() < check_at) continue;
        if (has_keys_) note_keys();
        if (check_at >= note_heartbeats_at) {
            for (auto& [descriptor, known] : connections_) known.heartbeats.note(waiting(descriptor, known));
            note_heartbeats_at = check_at + HeartbeatBytes::period;
        }
        check_memory();
        check_at = std::chrono::steady_clock::now() + until_check_;
    }
}

void ClientGuard::note(const MonitorEvent& event) {
    if (event.event == ConnectionEvent::closed || event.event == ConnectionEvent::opened) {
        const auto before = connections_.extract(event.descriptor);
        if (!before.empty() && !before.mapped().cut) forget(before.mapped());
    }
    if (event.event == ConnectionEvent::opened) {
        const Known known{bytes_read(event.descriptor), std::hash<std::string>{}(peer_address(event.descriptor))};
        hosts_.add(known, connections_max_);
        connections_.emplace(event.descriptor, known);
        if (connections_.size() > connections_max_) cut_one(event.descriptor);
    }
    connected_ = connections_.size();
}

/// If one key or address has more than half of the connections, cuts its newest one. Otherwise cuts the newcomer.
void ClientGuard::cut_one(int newcomer) {
    auto one = connections_.find(newcomer);
    for (const auto* tally : {&keys_, &hosts_}) {
        const auto crowd = tally->counts.find(tally->crowd);
        if (crowd == tally->counts.end() || crowd->second <= connections_max_ / 2) continue;
        const auto newest = std::find_if(connections_.rbegin(), connections_.rend(), [&](const auto& connection) {
            return !connection.second.cut && connection.second.*tally->owner_of == tally->crowd;
        });
        one = std::prev(newest.base());
        break;
    }
    ++refused_;
    cut(one->first, one->second);
}

void ClientGuard::Tally::add(const Known& known, std::size_t limit) {
    if (++counts[known.*owner_of] > limit / 2) crowd = known.*owner_of;
}

void ClientGuard::Tally::remove(const Known& known) {
    const auto found = counts.find(known.*owner_of);
    if (found != counts.end() && --found->second == 0) counts.erase(found);
}

void ClientGuard::forget(const Known& known) {
    keys_.remove(known);
    hosts_.remove(known);
}

/// A key may seem to change: the node can still read requests of the connection that had this descriptor before.
void ClientGuard::note_keys() {
    for (auto& [descriptor, known] : connections_) {
        if (known.cut || bytes_read(descriptor) == known.read_before) continue;
        const std::size_t key = read_[static_cast<std::size_t>(descriptor)].key;
        if (key == known.key) continue;
        keys_.remove(known);
        known.key = key;
        keys_.add(known, connections_max_);
    }
}

void ClientGuard::check_memory() {
    auto resident = resident_bytes();
    if (resident > bounds_.memory_bytes) {
        malloc_trim(0);  // give freed memory back first: it should not count against clients
        resident = resident_bytes();
    }
    // Aim at 7/8 of the limit. Otherwise the next check would find too much again.
    const auto wanted = bounds_.memory_bytes / 8 * 7;
    if (resident > bounds_.memory_bytes && !cut_down(resident - wanted)) {
        until_check_ = check_again;
        return;
    }
    const auto room = resident < bounds_.memory_bytes ? bounds_.memory_bytes - resident : 0;
    until_check_ = std::clamp(milliseconds{room / bytes_per_millisecond}, check_soonest, check_latest);
}

/// Cuts the connections with the most data waiting, until `bytes` are freed. @return whether any was cut.
bool ClientGuard::cut_down(std::uint64_t bytes) {
    std::vector<std::tuple<std::uint64_t, std::uint64_t, int>> heaviest;
    for (const auto& [descriptor, known] : connections_) {
        const auto size = known.cut ? 0 : waiting(descriptor, known);
        if (size > handshake_bytes_max) heaviest.emplace_back(known.heartbeats.rest_of(size), size, descriptor);
    }
    std::sort(heaviest.rbegin(), heaviest.rend());
    std::uint64_t freed = 0;
    for (const auto& [weight, size, descriptor] : heaviest) {
        if (freed >= bytes) break;
        freed += size;
        ++cut_;
        cut(descriptor, connections_[descriptor]);
    }
    return freed > 0;
}

void ClientGuard::cut(int descriptor, Known& known) {
    known.cut = true;
    forget(known);
    cut_connection(descriptor, port_);
}

std::uint64_t ClientGuard::bytes_read(int descriptor) const {
    const auto place = static_cast<std::size_t>(descriptor);
    return descriptor >= 0 && place < read_.size() ? read_[place].bytes.load() : 0;
}

/// What has come over this connection and was not read, and what the client has not read of our answers.
std::uint64_t ClientGuard::waiting(int descriptor, const Known& known) const {
    tcp_info info{};
    socklen_t length = sizeof info;
    if (getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &length) != 0) return 0;
    const auto read_since = bytes_read(descriptor) - known.read_before;
    const std::uint64_t received = info.tcpi_bytes_received;
    int unsent = 0;
    if (ioctl(descriptor, SIOCOUTQ, &unsent) != 0) unsent = 0;
    return (received > read_since ? received - read_since : 0) + static_cast<std::uint64_t>(std::max(unsent, 0));
}

}  // namespace anel

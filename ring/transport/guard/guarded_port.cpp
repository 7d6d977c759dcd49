#include "ring/transport/guard/guarded_port.hpp"

#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>

namespace anel {
namespace {

/// More than the size of a handshake. libzmq reads that itself, so it always looks like unread data.
constexpr std::uint64_t handshake_bytes_max = 1024;

}  // namespace

GuardedPort::GuardedPort(Guard& guard, zmq::context_t& context, zmq::socket_t& of, std::size_t connections_max,
                         std::atomic<std::uint64_t>* open)
    : guard_{guard},
      whole_limit_{connections_max},
      connections_max_{connections_max},
      open_{open},
      port_{bound_port(of)},
      encrypted_{of.get(zmq::sockopt::mechanism) == ZMQ_CURVE},
      monitor_{context, of} {
    const auto lock = guard_.pause();
    guard_.ports_.push_back(this);
}

GuardedPort::~GuardedPort() {
    const auto lock = guard_.pause();
    std::erase(guard_.ports_, this);
}

void GuardedPort::follow(int descriptor, std::function<void()> ended) {
    const auto lock = guard_.pause();
    has_events_ = true;  // events that wait may be about an earlier connection with this descriptor
    note_events();
    followed_ = descriptor;
    followed_ended_ = std::move(ended);
    if (connections_.contains(descriptor)) silent_.erase(connections_.at(descriptor).serial);
    else followed_ended_();
}

void GuardedPort::note_events() {
    if (!has_events_) return;
    while (const auto event = monitor_.next()) {
        switch (event->event) {
            case ConnectionEvent::opened: opened(event->descriptor); break;
            case ConnectionEvent::closed: closed(event->descriptor); break;
            case ConnectionEvent::bad_handshake: handshake_failed_ = true; break;
            case ConnectionEvent::greeted:
            case ConnectionEvent::failed: break;
        }
    }
}

void GuardedPort::opened(int descriptor) {
    closed(descriptor);  // if the end of the last connection with this descriptor was not reported
    Known known{++last_serial_, guard_.read_of(descriptor).bytes, peer_address(descriptor)};
    known.host = std::hash<std::string>{}(known.address);
    hosts_.add(known, connections_max_);
    if (encrypted_) silent_.emplace(known.serial, descriptor);
    connections_.emplace(descriptor, std::move(known));
    if (open_ != nullptr) ++*open_;
    if (++uncut_ <= connections_max_) return;
    ++guard_.refused_;
    cut(choose_victim(descriptor));
}

void GuardedPort::closed(int descriptor) {
    const bool failed = std::exchange(handshake_failed_, false);
    const auto gone = connections_.extract(descriptor);
    if (gone.empty()) return;
    if (descriptor == followed_) followed_ended_();
    if (failed) {
        guard_.refusals().add(&RefusalCounters::bad_handshakes, gone.mapped().address,
                              "it has the wrong kind of security for the port, or the key of another ring");
    }
    if (!gone.mapped().cut) forget(gone.mapped());
    if (open_ != nullptr) --*open_;
}

int GuardedPort::choose_victim(int newcomer) {
    const auto has_spoken = [this](int descriptor) { return bytes_read(descriptor, connections_.at(descriptor)) > 0; };
    while (!silent_.empty() && has_spoken(silent_.begin()->second)) silent_.erase(silent_.begin());
    const int usual = silent_.empty() ? newcomer : silent_.begin()->second;
    for (const auto* tally : {&keys_, &hosts_}) {
        const auto crowd = tally->counts.find(tally->crowd);
        if (crowd == tally->counts.end() || crowd->second <= connections_max_ / 2) continue;
        const auto in_crowd = [&](const Known& known) { return !known.cut && known.*tally->owner_of == tally->crowd; };
        if (in_crowd(connections_.at(usual))) return usual;
        return std::find_if(connections_.rbegin(), connections_.rend(),
                            [&](const auto& one) { return one.first != followed_ && in_crowd(one.second); })
            ->first;
    }
    return usual;
}

void GuardedPort::cut(int descriptor) {
    auto& known = connections_.at(descriptor);
    known.cut = true;
    forget(known);
    cut_connection(descriptor, port_);
}

void GuardedPort::forget(const Known& known) {
    --uncut_;
    silent_.erase(known.serial);
    keys_.remove(known);
    hosts_.remove(known);
}

void GuardedPort::Tally::add(const Known& known, std::size_t limit) {
    if (known.*owner_of != 0 && ++counts[known.*owner_of] > limit / 2) crowd = known.*owner_of;
}

void GuardedPort::Tally::remove(const Known& known) {
    const auto found = counts.find(known.*owner_of);
    if (found != counts.end() && --found->second == 0) counts.erase(found);
}

/// A key may seem to change: the node can still read requests of the connection that had this descriptor before.
void GuardedPort::note_keys() {
    if (!encrypted_ || open_ == nullptr) return;
    for (auto& [descriptor, known] : connections_) {
        if (known.cut || bytes_read(descriptor, known) == 0) continue;
        const std::size_t key = guard_.read_of(descriptor).key;
        if (key == known.key) continue;
        keys_.remove(known);
        known.key = key;
        keys_.add(known, connections_max_);
    }
}

void GuardedPort::note_heartbeats() {
    for (auto& [descriptor, known] : connections_) known.heartbeats.note(waiting(descriptor, known));
}

void GuardedPort::add_loads(std::vector<Load>& loads) {
    if (!may_take_memory()) return;
    for (const auto& [descriptor, known] : connections_) {
        const auto bytes = known.cut ? 0 : waiting(descriptor, known);
        if (bytes > handshake_bytes_max) loads.push_back({this, descriptor, bytes, known.heartbeats.rest_of(bytes)});
    }
}

std::uint64_t GuardedPort::bytes_read(int descriptor, const Known& known) const {
    return guard_.read_of(descriptor).bytes - known.read_before;
}

/// What has come over this connection and was not read, and what the peer has not read of our answers.
std::uint64_t GuardedPort::waiting(int descriptor, const Known& known) const {
    tcp_info info{};
    socklen_t length = sizeof info;
    if (getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &length) != 0) return 0;
    const auto read = bytes_read(descriptor, known);
    const std::uint64_t received = info.tcpi_bytes_received;
    int unsent = 0;
    if (ioctl(descriptor, SIOCOUTQ, &unsent) != 0) unsent = 0;
    return (received > read ? received - read : 0) + static_cast<std::uint64_t>(std::max(unsent, 0));
}

}  // namespace anel

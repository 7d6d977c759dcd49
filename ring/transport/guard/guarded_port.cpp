#include "ring/transport/guard/guarded_port.hpp"

#include "common/os/address.hpp"

namespace anel {
namespace {

constexpr auto wrong_socket_hint =
    "a connection closed without a complete handshake. This is normal for a port probe, or a client that speaks "
    "ZMTP 2. If the client has a PAIR, SUB, PUSH or PUB socket, none of its messages were received: use REQ instead, "
    "or PUSH to anel send --pull (port 5555 in the demo)";
constexpr auto wrong_port_hint =
    "a connection closed during the handshake on the cluster port. This is normal for a port probe, or after a node "
    "was paused or killed. To send messages, connect a REQ socket to PORT";

/// libzmq does not report which connection has authenticated, so we infer that from the bytes sent to it. An
/// unauthenticated peer gets at most a greeting (64 bytes), a WELCOME (170) and an ERROR (12). An admitted peer gets a
/// READY (at least 32) instead of the ERROR. The sizes come from ZeroMQ's RFCs 23 and 26.
constexpr std::uint64_t bytes_to_stranger_max = 256;

}  // namespace

GuardedPort::GuardedPort(Guard& guard, zmq::context_t& context, Socket& of,
                         const std::function<std::uint16_t()>& listen, std::size_t connections_max,
                         std::atomic<std::uint64_t>* open, Audience audience)
    : guard_{guard},
      connections_max_{connections_max},
      open_{open},
      audience_{audience},
      encrypted_{of.raw().get(zmq::sockopt::mechanism) == ZMQ_CURVE},
      is_link_{of.raw().get(zmq::sockopt::type) == ZMQ_PAIR},
      monitor_{context, of.raw()},
      port_{listen()} {
    const auto lock = guard_.pause();
    guard_.ports_.push_back(this);
}

GuardedPort::~GuardedPort() {
    const auto lock = guard_.pause();
    std::erase(guard_.ports_, this);
    for (const auto& [descriptor, known] : connections_) guard_.has_spoken(descriptor) = false;
    if (open_ != nullptr) *open_ -= connections_.size();
}

void GuardedPort::when_ended(int descriptor, std::function<void()> ended) {
    const auto lock = guard_.pause();
    // Process pending events first, because they may refer to an earlier connection that used the same descriptor.
    has_events_ = true;
    read_events();
    watched_ = descriptor;
    watched_ended_ = std::move(ended);
    if (connections_.contains(descriptor)) silent_.erase(connections_.at(descriptor).serial);
    else watched_ended_();
}

void GuardedPort::read_events() {
    if (!has_events_) return;
    while (const auto event = monitor_.next()) {
        switch (event->event) {
            case ConnectionEvent::opened: opened(event->descriptor); break;
            case ConnectionEvent::closed: closed(event->descriptor); break;
            case ConnectionEvent::bad_handshake: refusal_ = why_refused(); break;
            // A peer without a key sees in our greeting that it needs one, and may leave before we can reject it.
            case ConnectionEvent::left_handshake:
                if (!is_public() && !is_link_) hint_ = wrong_port_hint;
                [[fallthrough]];
            case ConnectionEvent::reset_handshake:
                if (is_public() && encrypted_)
                    refusal_ = "this ring needs a key, and the peer disconnected without presenting one";
                break;
            case ConnectionEvent::greeted:
                ungreeted_ -= std::min<std::size_t>(ungreeted_, 1);
                greeted_serial_ = last_serial_;
                break;
            case ConnectionEvent::failed: break;
        }
    }
    confirmed_serial_ = last_serial_;
}

const char* GuardedPort::why_refused() const {
    if (!is_public())
        return "the peer used the wrong security mechanism for a cluster port, or the key of another ring; to send "
               "messages, connect a REQ socket to PORT";
    return encrypted_ ? "this ring needs a key, but the peer has no key or a key for another ring"
                      : "this ring has no keys, and the peer presented one or failed the handshake";
}

void GuardedPort::opened(int descriptor) {
    closed(descriptor);  // in case the previous connection's close was not reported
    connections_.emplace(descriptor, Known{++last_serial_, peer_address(descriptor)});
    silent_.emplace(last_serial_, descriptor);
    if (encrypted_) unauthenticated_.insert(descriptor);
    ++ungreeted_;
    if (open_ != nullptr) ++*open_;
    if (++uncut_ <= (is_public() ? guard_.connections_allowed(connections_max_) : connections_max_)) return;
    while (silent_.size() > 1 && guard_.has_spoken(silent_.begin()->second)) silent_.erase(silent_.begin());
    const int oldest = silent_.begin()->second;
    give_up(oldest, connections_.at(oldest));
    cut_connection(oldest, port_);
    ++guard_.refused_;
}

void GuardedPort::closed(int descriptor) {
    const char* refusal = std::exchange(refusal_, nullptr);
    const char* hint = std::exchange(hint_, nullptr);
    const auto gone = connections_.extract(descriptor);
    if (gone.empty()) return;
    if (descriptor == watched_) watched_ended_();
    const auto address = gone.mapped().serial <= confirmed_serial_ ? gone.mapped().address : unknown_address;
    // A peer with the wrong socket type disconnects during the handshake. libzmq does not report the reason, or which
    // connections have completed their handshakes, so we have to guess. Assume a wrong socket type if any handshake is
    // unfinished and this peer never sent a message. A message that is read after its connection has closed is credited
    // to the descriptor's next user, so it counts only if a handshake has succeeded since this peer connected.
    if (ungreeted_ > 0 && !(gone.mapped().serial <= greeted_serial_ && guard_.has_spoken(descriptor))) {
        --ungreeted_;
        if (is_public()) hint = wrong_socket_hint;
    }
    if (!gone.mapped().cut) {
        if (refusal != nullptr) guard_.refusals().add(&RefusalCounters::bad_handshakes, address, refusal);
        else if (hint != nullptr) guard_.refusals().add_hint(address, hint);
        give_up(descriptor, gone.mapped());
    }
    guard_.has_spoken(descriptor) = false;
    if (open_ != nullptr) --*open_;
}

std::size_t GuardedPort::cut_all() {
    const auto count = uncut_;
    for (auto& [descriptor, known] : connections_) {
        if (known.cut) continue;
        give_up(descriptor, known);
        reset_connection(descriptor, port_);
    }
    return count;
}

std::size_t GuardedPort::cut_unauthenticated(std::optional<std::uint64_t> allowed) {
    if (audience_ == Audience::strangers && !allowed && uncut_ > 0) {
        guard_.stranger_cut_at_ = Guard::Clock::now();
        return cut_all();
    }
    const auto before = uncut_;
    for (auto next = unauthenticated_.begin(); next != unauthenticated_.end();) {
        const int descriptor = *next++;
        const auto traffic = traffic_of(descriptor);
        if (!traffic || traffic->delivered > bytes_to_stranger_max) {
            unauthenticated_.erase(descriptor);
        } else if (!allowed || traffic->received > *allowed) {
            auto& known = connections_.at(descriptor);
            if (allowed)
                guard_.refusals().add(&RefusalCounters::bad_handshakes, known.address,
                                      "it sent too much data before authenticating");
            give_up(descriptor, known);
            reset_connection(descriptor, port_);
            guard_.stranger_cut_at_ = Guard::Clock::now();
        }
    }
    return before - uncut_;
}

void GuardedPort::give_up(int descriptor, Known& known) {
    unauthenticated_.erase(descriptor);
    known.cut = true;
    --uncut_;
    silent_.erase(known.serial);
}

}  // namespace anel

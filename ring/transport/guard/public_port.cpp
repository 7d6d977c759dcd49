#include "ring/transport/guard/public_port.hpp"

#include <cerrno>
#include <thread>

#include "common/protocol/client_protocol.hpp"
#include "ring/transport/frames.hpp"

namespace anel {
namespace {

/// The maximum number of messages to read per cycle. This includes rejected and dropped messages, so that no peer can
/// monopolize the thread.
constexpr int reads_per_turn = 256;
/// libzmq closes sockets asynchronously, usually within a millisecond. The address is in use until then.
constexpr std::chrono::seconds closing_max{1};
constexpr std::chrono::milliseconds closing_step{2};
constexpr auto several_frames_hint =
    "the message has several frames; send it as one, optionally after a frame of options such as 'key=order-17 time=5'";
constexpr auto unread_hint =
    "the node closed a connection that had too many unread answers, so some of its messages may be lost. Read each "
    "answer, or PUSH to anel send --pull (port 5555 in the demo)";

}  // namespace

PublicPort::Bound::Bound(const PublicPort& port)
    : own{port.keys_.own},
      socket{open_socket(port.context_, port.options_.kind, port.options_.frame_bytes_max, {},
                         {own.value_or(KeyPair{}), {}})},
      gate{port.has_gate() ? std::make_unique<Gate>(port.options_.guard, port.context_, port.at_, port.options_.kind,
                                                    port.options_.frame_bytes_max)
                           : nullptr},
      guarded{port.options_.guard,
              port.context_,
              socket,
              [&] { return gate ? gate->open(socket, port.options_.find_stranger) : listen_at(socket, port.at_); },
              port.options_.connections_max,
              &port.options_.connections},
      outbox{socket, port.options_.guard.memory_bytes() / 14 + port.options_.more_unsent_bytes,
             [this, &guard = port.options_.guard](int descriptor) {
                 guard.refusals().add_hint(peer_address(descriptor), unread_hint);
                 reset_connection(descriptor, guarded.port());
             }} {}

PublicPort::PublicPort(zmq::context_t& context, Endpoint at, const Options& options, ClientKeys keys)
    : context_{context}, at_{std::move(at)}, options_{options}, keys_{std::move(keys)} {
    at_.port = bound_.emplace(*this).guarded.port();
}

const KnownClient* PublicPort::client_of(const std::string& key) const {
    return options_.kind == SocketKind::feed_port ? keys_.at_feed(key) : keys_.at_client_port(key);
}

/// Returns true if the socket is bound with the current encryption mode and key pair. If the key pair can no longer be
/// read, the one already in use counts as current.
bool PublicPort::speaks_as_it_should() const {
    return bound_ && bound_->own.has_value() == keys_.needed && (!keys_.own || keys_.own == bound_->own);
}

Result<void> PublicPort::bind_again() {
    if (bound_) closed_at_ = std::chrono::steady_clock::now();
    bound_.reset();
    speakers_.clear();
    readable_ = false;
    if (keys_.needed && !keys_.own) {
        return failure(ErrorCode::bad_configuration, to_text(at_) + " stays closed until the keys can be read");
    }
    for (;; std::this_thread::sleep_for(closing_step)) {
        try {
            bound_.emplace(*this);
            return {};
        } catch (const zmq::error_t& error) {
            if (error.num() != EADDRINUSE || std::chrono::steady_clock::now() > closed_at_ + closing_max)
                return cannot_listen(to_text(at_), error);
        }
    }
}

Result<void> PublicPort::set_client_keys(const ClientKeys& keys) {
    keys_ = keys;
    if (!speaks_as_it_should()) return bind_again();
    std::erase_if(speakers_, [this](const auto& one) {
        if (client_of(one.second) != nullptr) return false;
        cut_connection(one.first, port());
        return true;
    });
    return {};
}

void PublicPort::watch(PollSet& set) {
    if (bound_) set.add(bound_->socket, readable_);
    if (bound_ && bound_->gate) bound_->gate->watch(set);
    reads_left_ = reads_per_turn;
}

std::optional<PublicPort::Message> PublicPort::receive() {
    if (bound_ && bound_->gate) bound_->gate->refuse_strangers();
    while (readable_ && reads_left_-- > 0) {
        auto received = receive_from_peer(bound_->socket, options_.frame_bytes_max,
                                          keys_.needed ? Lookup::address_and_key : Lookup::address);
        if (!received) break;
        const int descriptor = received->descriptor;
        auto address = std::move(received->address);
        options_.guard.heard(descriptor);
        const auto* client = client_of(received->key);
        if (keys_.needed && client == nullptr) {  // the key was revoked after the client connected
            refusals().add(&RefusalCounters::unknown_key, address, "the key was removed or changed");
            cut_connection(descriptor, port());
            continue;
        }
        // Reject routing ids that the client chose itself. Replies are routed by id, so another client could intercept
        // them by guessing the id.
        if (keys_.needed && has_chosen_routing_id(*received)) {
            refusals().add(&RefusalCounters::wrong_name, address, "a client with a key must not set a routing id");
            cut_connection(descriptor, port());
            continue;
        }
        if (keys_.needed) speakers_[descriptor] = received->key;
        if (is_other_protocol(*received)) {
            refusals().add(&RefusalCounters::bad_handshakes, address, other_protocol_hint);
            continue;
        }
        // There are no frames if this is the rest of an overlong message, which has already been answered.
        if (is_probe(*received) || received->frames.empty()) continue;
        auto request = request_of(*received);
        if (request) {
            const bool is_text = options_.kind == SocketKind::client_port && is_plain_text(request->frame.bytes());
            bound_->outbox.arrived(request->connection, descriptor, is_text);
        } else {
            auto sender = sender_of(*received);
            bound_->outbox.arrived(sender, descriptor, true);
            (void)send(sender, Blob::of(encode(ClientReply{TextError{RejectCode::malformed, several_frames_hint}})));
        }
        return Message{std::move(request), client, std::move(address)};
    }
    readable_ = false;
    return std::nullopt;
}

bool PublicPort::send(const Connection& to, Blob frame) { return bound_ && bound_->outbox.send(to, std::move(frame)); }

void PublicPort::finish(std::chrono::milliseconds linger) {
    if (bound_) bound_->socket.raw().set(zmq::sockopt::linger, static_cast<int>(linger.count()));
}

}  // namespace anel

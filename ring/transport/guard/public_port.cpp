#include "ring/transport/guard/public_port.hpp"

#include "ring/transport/frames.hpp"

namespace anel {
namespace {

/// Messages that are refused or dropped count, too. So nobody can keep the thread from its other work.
constexpr int reads_per_turn = 256;

}  // namespace

PublicPort::PublicPort(zmq::context_t& context, const Endpoint& at, const Options& options,
                       const std::optional<KeyPair>& own)
    : options_{options},
      has_keys_{own.has_value()},
      socket_{open_socket(context, options.kind, options.frame_bytes_max, {}, {own.value_or(KeyPair{}), {}})},
      guarded_{options.guard, context, socket_, at, options.connections_max, &options.connections} {}

const KnownClient* PublicPort::client_of(const std::string& key) const {
    const auto client = keys_.clients.find(key);
    const auto right = options_.kind == SocketKind::feed_port ? &ClientRights::read : &ClientRights::push;
    return client != keys_.clients.end() && client->second.rights.*right ? &client->second : nullptr;
}

void PublicPort::clients_are(const ClientKeys& keys) {
    keys_ = keys;
    std::erase_if(speakers_, [this](const auto& one) {
        if (client_of(one.second) != nullptr) return false;
        cut_connection(one.first, port());
        return true;
    });
}

void PublicPort::watch(PollSet& set) {
    set.add(socket_, readable_);
    reads_left_ = reads_per_turn;
}

std::optional<PublicPort::Message> PublicPort::receive() {
    while (readable_ && reads_left_-- > 0) {
        auto received = receive_from_peer(socket_, options_.frame_bytes_max, has_keys_);
        if (!received) break;
        const int descriptor = received->descriptor;
        options_.guard.heard(descriptor);
        const auto* client = client_of(received->key);
        if (has_keys_ && client == nullptr) {  // its key was removed since it connected
            refusals().add(&RefusalCounters::unknown_key, peer_address(descriptor), "the key was removed or changed");
            cut_connection(descriptor, port());
            continue;
        }
        if (has_keys_) speakers_[descriptor] = received->key;
        if (is_probe(*received) || socket_.in_message()) continue;
        auto request = request_of(std::move(*received));
        if (request) request->connection.has_key = has_keys_;
        return Message{std::move(request), client, descriptor};
    }
    readable_ = false;
    return std::nullopt;
}

bool PublicPort::send(const Connection& to, Blob frame) { return send_to_peer(socket_, to, std::move(frame)); }

void PublicPort::finish(std::chrono::milliseconds linger) {
    socket_.raw().set(zmq::sockopt::linger, static_cast<int>(linger.count()));
}

}  // namespace anel

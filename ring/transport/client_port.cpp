#include "ring/transport/client_port.hpp"

#include "ring/transport/frames.hpp"

namespace anel {
namespace {

/// After this many messages in a row that are not requests, the ring has its turn.
constexpr int malformed_per_turn = 64;

}  // namespace

ClientPort::ClientPort(zmq::context_t& context, const Endpoint& at, std::size_t frame_bytes_max, Shared shared,
                       const std::optional<KeyPair>& own)
    : has_keys_{own.has_value()},
      frame_bytes_max_{frame_bytes_max},
      socket_{open_socket(context, SocketKind::client_port, frame_bytes_max, {}, {own.value_or(KeyPair{}), {}})},
      port_{listen_at(socket_, at)},
      known_{port_, &ClientRights::push},
      guard_{shared.guard},
      guarded_{guard_, context, socket_.raw(), shared.connections_max, &shared.connections},
      counters_{shared.counters} {}

void ClientPort::clients_are(const ClientKeys& keys) {
    keys_needed_ = keys.needed;
    known_.keep(keys);
    if (!has_keys_) guarded_.limit_connections(keys.needed ? limits::strangers_part : 1);
}

bool ClientPort::admits(const ClientArrived& arrived, const KnownClient* client, int descriptor) {
    if (!has_keys_ && !keys_needed_) return true;
    const auto refusal =
        has_keys_ ? refusal_of_name(*client, arrived.frame.bytes()) : refusal_without_key(arrived.frame.bytes());
    if (!refusal) return true;
    ++(has_keys_ ? counters_.wrong_name : counters_.without_key);
    counters_.last_refused = peer_address(descriptor);
    static_cast<void>(reply(arrived.connection, *refusal));
    return false;
}

std::optional<ClientArrived> ClientPort::next() {
    for (int tries = 0; tries < malformed_per_turn; ++tries) {
        auto received = receive_from_peer(socket_, frame_bytes_max_, has_keys_);
        if (!received) break;
        guard_.count_read(received->descriptor, received->wire_bytes, received->key);
        if (is_probe(*received)) continue;
        const int descriptor = received->descriptor;
        const auto* client = has_keys_ ? known_.speaker(descriptor, received->key) : nullptr;
        if (has_keys_ && client == nullptr) continue;
        auto arrived = request_of(std::move(*received));
        if (!arrived) {
            ++counters_.malformed;
            continue;
        }
        arrived->connection.has_key = has_keys_;
        if (!admits(*arrived, client, descriptor)) continue;
        if (client != nullptr) arrived->rate = {client->name, client->rights.rate};
        return arrived;
    }
    readable_ = false;
    return std::nullopt;
}

bool ClientPort::reply(const Connection& to, const ClientReply& reply) {
    const bool sent = send_to_peer(socket_, to, Blob::of(encode(reply)));
    if (!sent) ++counters_.dropped;
    return sent;
}

}  // namespace anel

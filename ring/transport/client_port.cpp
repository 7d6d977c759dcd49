#include "ring/transport/client_port.hpp"

namespace anel {

bool ClientPort::admits(const Message& message) {
    if (!has_keys() && !keys_needed()) return true;
    const auto frame = message.request->frame.bytes();
    const auto refusal = has_keys() ? refusal_of_name(*message.client, frame) : refusal_without_key(frame);
    if (!refusal) return true;
    const auto address = peer_address(message.descriptor);
    if (has_keys()) {
        refusals().add(&RefusalCounters::wrong_name, address,
                       "the key of " + message.client->name + " is for other client ids");
    } else {
        refusals().add(&RefusalCounters::without_key, address, "clients need a key");
    }
    reply(message.request->connection, *refusal);
    return false;
}

std::optional<ClientArrived> ClientPort::next() {
    while (auto message = receive()) {
        auto& [request, client, descriptor] = *message;
        if (!request) ++counters_.malformed;
        if (!request || !admits(*message)) continue;
        request->sender = client ? Sender::with_key(client->name) : Sender::at(request->connection.routing_id);
        request->rate = client ? client->rights.rate : 0;
        return std::move(request);
    }
    return std::nullopt;
}

bool ClientPort::reply(const Connection& to, const ClientReply& reply) {
    const bool sent = send(to, Blob::of(encode(reply)));
    if (!sent) ++counters_.dropped;
    return sent;
}

}  // namespace anel

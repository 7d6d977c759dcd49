#include "ring/transport/client_port.hpp"

#include "ring/transport/wire_form.hpp"

namespace anel {
namespace {

Sender sender_of(const KnownClient& client) {
    const auto& ids = client.rights.ids;  // the key for status requests has none
    return Sender::with_key(client.name, ids.empty() ? "" : ids.front());
}

}  // namespace

bool ClientPort::admits(const Message& message) {
    if (const auto wait = has_stale_keys() ? refusal_while_stale(message.request->frame.bytes()) : std::nullopt) {
        reply(message.request->connection, *wait);
        return false;
    }
    if (message.client == nullptr) return true;
    const auto refusal = refusal_of_name(*message.client, message.request->frame.bytes());
    if (!refusal) return true;
    refusals().add(&RefusalCounters::wrong_name, message.address,
                   "the key of " + message.client->name + " does not allow this client id");
    reply(message.request->connection, *refusal);
    return false;
}

std::optional<ClientArrived> ClientPort::next() {
    while (auto message = receive()) {
        auto& [request, client, address] = *message;
        if (!request) ++counters_.malformed;
        if (!request || !admits(*message)) continue;
        request->sender = client ? sender_of(*client) : Sender::at(request->connection.routing_id);
        request->rate = client ? client->rights.rate : 0;
        return std::move(request);
    }
    return std::nullopt;
}

bool ClientPort::reply(const Connection& to, const Reply& reply) {
    const auto form = wire_form(reply);
    const bool sent = send(to, Blob::of(encode(form)));
    if (!sent) ++counters_.dropped;
    if (!sent && is_one_of<TextOk, TextError>(form)) ++counters_.dropped_text;
    return sent;
}

}  // namespace anel

#include "ring/transport/transport.hpp"

#include <cerrno>

#include "ring/transport/frames.hpp"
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

namespace {

constexpr int messages_per_cycle = 256;
/// Each node needs two connections: one to send control messages and one to fetch metrics. Allow 32 more for handshakes
/// in progress.
constexpr std::size_t control_connections_max = 2 * limits::nodes_max + 32;

}  // namespace

ControlPort::ControlPort(zmq::context_t& context, const Endpoint& at, NodeId self, Incarnation incarnation,
                         const KeyPair& key, Guard& guard, ControlCounters& counters)
    : self_{self},
      incarnation_{incarnation},
      socket_{open_socket(context, SocketKind::control_port, limits::control_bytes_max, {}, {key, {}})},
      guard_{guard},
      guarded_{guard, context, socket_, at, control_connections_max, nullptr},
      counters_{counters} {}

void ControlPort::receive(std::vector<Input>& inputs) {
    if (!readable_) return;
    for (int count = 0; count < messages_per_cycle; ++count) {
        const auto received = receive_frames(socket_, 2, 2 * limits::control_bytes_max);
        if (!received) return;
        guard_.heard(received->descriptor);
        const bool one_frame = !received->overlong && received->frames.size() == 2;
        auto frame = one_frame ? decode_control(received->frames[1].bytes())
                               : failure(ErrorCode::malformed, "a control message must be a single frame");
        if (!frame) {
            ++counters_.malformed;
            continue;
        }
        ++counters_.received;
        if (auto* envelope = std::get_if<ControlEnvelope>(&*frame)) {
            // Drop messages that were meant for an earlier process at this address.
            if (envelope->to != incarnation_ || envelope->from == self_) continue;
            inputs.push_back(ControlArrived{envelope->from, envelope->incarnation, std::move(envelope->message)});
        } else if (std::holds_alternative<AskMetrics>(*frame)) {
            metrics_asked_.push_back(received->frames[0]);
        }
    }
}

void ControlPort::send_metrics(const std::string& json) {
    const auto response = Blob::of(encode_control(Metrics{.id = self_, .json = Blob::copy(json)}));
    // Ignore failures, since the requester may have disconnected.
    for (const auto& asker : std::exchange(metrics_asked_, {})) std::ignore = send_frames(socket_, {asker, response});
}

Transport::Transport(zmq::context_t& context, const TransportOptions& options, Endpoint& binding)
    : options_{options},
      guard_{options.client_bounds},
      admission_{context, guard_.refusals()},
      control_{context,          binding = {options.bind_host, options.control_port},
               options.self,     options.incarnation,
               options.key,      guard_,
               counters_.control},
      clients_{context,
               binding = {options.bind_host, options.client_port},
               {SocketKind::client_port, options.client_frame_bytes_max, guard_, options.client_bounds.connections,
                client_connections_, options.find_stranger},
               counters_.clients,
               options.client_keys},
      peers_{context, options.self, options.incarnation, options.key, options.heartbeat},
      links_{context, guard_,
             LinkOptions{.bind_host = options.bind_host,
                         .ports = options.link_ports,
                         .frame_bytes_max = options.link_frame_bytes_max,
                         .key = options.key,
                         .heartbeat = options.heartbeat}},
      own_host_{options.own_name, options.own_host, options.landmark} {
    admission_.set_client_keys(options.client_keys);
}

Result<std::unique_ptr<Transport>> Transport::open(zmq::context_t& context, const TransportOptions& options) {
    const bool any = options.client_port == 0;
    auto tried = options;
    if (any) tried.client_port = usual_client_ports.first;
    for (;; ++tried.client_port) {
        Endpoint binding;
        try {
            return std::make_unique<Transport>(context, tried, binding);
        } catch (const zmq::error_t& error) {
            const bool in_use = error.num() == EADDRINUSE;
            if (any && in_use && binding.port == tried.client_port && binding.port < usual_client_ports.last) continue;
            return cannot_listen("tcp://" + to_text(binding), error);
        }
    }
}

Registration Transport::registration() const {
    const auto& host = own_host_.numeric();
    return {options_.incarnation,
            to_text({host, control_.port()}),
            to_text({host, clients_.port()}),
            options_.key.public_key,
            this_build().version,
            this_build().protocols};
}

Result<void> Transport::set_client_keys(const ClientKeys& keys) {
    admission_.set_client_keys(keys);
    return clients_.set_client_keys(keys);
}

std::optional<std::string> Transport::address_for_clients(const std::string& advertised) {
    const auto at = clients_.has_gate() ? parse_endpoint(advertised) : std::nullopt;
    if (!at || is_loopback(at->host)) return advertised;
    if (!own_addresses_.contains(at->host)) return std::nullopt;
    // The nodes of one machine usually have the same bind setting.
    return is_any_host(options_.bind_host) ? to_text({"127.0.0.1", at->port}) : advertised;
}

const TransportCounters& Transport::counters() {
    counters_.links = links_.counters();
    counters_.connections = client_connections_;
    counters_.guard = guard_.counters();
    return counters_;
}

void Transport::wait(std::optional<std::chrono::microseconds> at_most,
                     const std::vector<std::pair<int, bool*>>& others) {
    set_.clear();
    for (const auto& [descriptor, ready] : others) set_.add(descriptor, *ready);
    admission_.watch(set_);
    control_.watch(set_);
    clients_.watch(set_);
    peers_.watch(set_);
    links_.watch(set_);
    own_host_.watch(set_);
    set_.wait(at_most);
}

void Transport::receive_from_ring(std::vector<Input>& inputs) {
    admission_.receive();
    peers_.receive();
    links_.receive(inputs);
    own_host_.receive();
    control_.receive(inputs);
}

LinkBound Transport::perform(const BindLink& action, Instant now) {
    own_host_.look_up(now);
    return {action.link, links_.bind(action.link, own_host_.numeric())};
}

}  // namespace anel

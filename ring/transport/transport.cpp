#include "ring/transport/transport.hpp"

#include <algorithm>
#include <array>
#include <cerrno>

#include "common/try.hpp"

namespace anel {

Transport::Transport(zmq::context_t& context, const TransportOptions& options, Endpoint& binding)
    : context_{context},
      options_{options},
      guard_{options.client_bounds},
      control_{context,          binding = {options.bind_host, options.control_port},
               options.self,     options.incarnation,
               options.key,      guard_,
               counters_.control},
      clients_{context, binding = {options.bind_host, options.client_port}, client_port_options(), counters_.clients},
      peers_{context, options.self, options.incarnation, options.key, options.heartbeat},
      links_{context, guard_,
             LinkOptions{.bind_host = options.bind_host,
                         .ports = options.link_ports,
                         .frame_bytes_max = options.link_frame_bytes_max,
                         .key = options.key,
                         .heartbeat = options.heartbeat}},
      admission_{context, guard_.refusals()},
      own_host_{options.own_name, options.own_host} {}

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
    return {options_.incarnation, to_text({host, control_.port()}), to_text({host, clients_.port()}),
            options_.key.shown};
}

Result<void> Transport::clients_are(const ClientKeys& keys) {
    admission_.clients_are(keys);
    clients_.clients_are(keys);
    if (clients_with_keys_) clients_with_keys_->clients_are(keys);
    if (!keys.own) return {};
    if (clients_with_keys_) {
        if (keys.own->shown == shown_to_clients_) return {};
        return failure(ErrorCode::bad_configuration,
                       ".anel/server.key_secret has changed, and this node still has the old key: restart it");
    }
    shown_to_clients_ = keys.own->shown;
    const auto at = ANEL_TRY(encrypted({options_.bind_host, clients_.port()}));
    try {
        clients_with_keys_ =
            std::make_unique<ClientPort>(context_, at, client_port_options(), counters_.clients, keys.own);
    } catch (const zmq::error_t& error) {
        return cannot_listen("tcp://" + to_text(at), error);
    }
    clients_with_keys_->clients_are(keys);
    return {};
}

std::optional<ClientArrived> Transport::next_from_client() {
    // The ports take turns, so that a busy one does not starve the other.
    std::array ports{&clients_, clients_with_keys_.get()};
    keys_first_ = !keys_first_;
    if (keys_first_) std::swap(ports[0], ports[1]);
    for (auto* port : ports) {
        if (port == nullptr) continue;
        if (auto arrived = port->next()) return arrived;
    }
    return std::nullopt;
}

const TransportCounters& Transport::counters() {
    counters_.links = links_.counters();
    counters_.connections = client_connections_;
    counters_.guard = guard_.counters();
    return counters_;
}

void Transport::wait(std::optional<std::chrono::milliseconds> at_most,
                     const std::vector<std::pair<int, bool*>>& others) {
    set_.clear();
    for (const auto& [descriptor, ready] : others) set_.add(descriptor, *ready);
    admission_.watch(set_);
    control_.watch(set_);
    clients_.watch(set_);
    if (clients_with_keys_) clients_with_keys_->watch(set_);
    links_.watch(set_);
    own_host_.watch(set_);
    set_.wait(at_most);
}

void Transport::receive_from_ring(std::vector<Input>& inputs) {
    admission_.receive();
    links_.receive(inputs);
    own_host_.receive();
    control_.receive(inputs);
}

LinkBound Transport::perform(const BindLink& action, Instant now) {
    own_host_.look_up(now);
    return {action.link, links_.bind(action.link, own_host_.numeric())};
}

}  // namespace anel

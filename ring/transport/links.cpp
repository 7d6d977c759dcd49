#include "ring/transport/links.hpp"

#include <cerrno>
#include <format>

#include "ring/transport/frames.hpp"
#include "ring/transport/guard/guarded_port.hpp"
#include "ring/transport/wire/codec.hpp"

namespace anel {
namespace {

/// The maximum number of messages to read from one link before serving other sockets.
constexpr int link_messages_per_cycle = 64;
/// Allows one connection for the peer, plus 16 for handshakes in progress.
constexpr std::size_t link_connections_max = 17;

Error bind_error_of(const zmq::error_t& error, PortRange ports) {
    if (error.num() != EADDRINUSE || ports.first == 0)
        return {ErrorCode::io_failed, std::format("it cannot open a link port ({})", error.what())};
    return {ErrorCode::address_in_use, std::format("no link port is free in {}-{}", ports.first, ports.last),
            std::format("widen ANEL_LINK_PORTS to at least {} free ports per node, and restart the nodes",
                        link_ports_per_node)};
}

}  // namespace

struct Links::Link {
    Link(zmq::context_t& context, SocketKind kind, const LinkOptions& options, std::string_view other_key = {})
        : socket{open_socket(context, kind, options.frame_bytes_max, options.heartbeat,
                             {options.key, std::string{other_key}})} {}

    /// Whether the link's connection has closed or could not be established.
    [[nodiscard]] bool is_gone() {
        if (!has_events) return peer_left;
        while (const auto happened = monitor->next()) {
            if (happened->event == ConnectionEvent::failed || happened->event == ConnectionEvent::closed) return true;
        }
        return false;
    }

    Socket socket;
    std::optional<Monitor> monitor;  ///< only for outgoing links
    /// Set only for incoming links. Several peers may connect, so the link uses the first connection that delivers a
    /// message.
    std::optional<GuardedPort> port;
    bool has_peer = false;
    bool peer_left = false;
    bool readable = false;
    bool has_events = false;
};

Links::Links(zmq::context_t& context, Guard& guard, LinkOptions options)
    : context_{context}, guard_{guard}, options_{std::move(options)}, next_port_{options_.ports.first} {}
Links::~Links() = default;

std::uint16_t Links::bind_to_any_port(Link& link, const std::string& own_host) {
    // For "localhost", bind only the advertised address instead of both 127.0.0.1 and ::1, since the peer uses only
    // that address.
    const auto& host = options_.bind_host == "localhost" ? own_host : options_.bind_host;
    const auto [first, last] = options_.ports;
    for (int attempt = first;; ++attempt) {
        const auto port = next_port_;
        next_port_ = port == last ? first : static_cast<std::uint16_t>(port + 1);
        try {
            return link.port.emplace(guard_, context_, link.socket, Endpoint{host, port}, link_connections_max, nullptr)
                .port();
        } catch (const zmq::error_t&) {
            if (attempt >= last) throw;  // otherwise, the next port may be free
        }
    }
}

std::string Links::bind(LinkId id, const std::string& own_host) {
    try {
        auto link = std::make_unique<Link>(context_, SocketKind::link_in, options_);
        const auto port = bind_to_any_port(*link, own_host);
        links_[id] = std::move(link);
        return tcp_address(own_host, port) + " " + options_.key.public_key;
    } catch (const zmq::error_t& error) {
        bind_error_ = bind_error_of(error, options_.ports);
        return {};  // the core will retry
    }
}

void Links::connect(LinkId id, const std::string& address) {
    const auto blank = address.find(' ');
    const auto endpoint = address.substr(0, blank);
    if (blank == std::string::npos || !is_numeric_tcp_address(endpoint)) {
        dropped_.insert(id);
        return;
    }
    try {
        auto link = std::make_unique<Link>(context_, SocketKind::link_out, options_, address.substr(blank + 1));
        link->monitor.emplace(context_, link->socket.raw());
        link->socket.raw().connect(endpoint);
        links_[id] = std::move(link);
    } catch (const zmq::error_t&) {
        dropped_.insert(id);
    }
}

void Links::close(LinkId id) {
    links_.erase(id);
    dropped_.erase(id);
}

void Links::close_all() {
    links_.clear();
    dropped_.clear();
}

void Links::send(LinkId id, const LinkMessage& message) {
    const auto at = links_.find(id);
    if (at == links_.end()) return;
    const bool sent = send_frames(at->second->socket, {Blob::of(encode_link(message))});
    ++(sent ? counters_.sent : counters_.refused);
}

void Links::watch(PollSet& set) {
    set.add(left_.descriptor(), some_left_);
    for (auto& [id, link] : links_) {
        set.add(link->socket, link->readable);
        if (link->monitor) set.add(link->monitor->socket(), link->has_events);
    }
}

void Links::receive_from(Link& link, LinkId id, std::vector<Input>& inputs) {
    for (int count = 0; count < link_messages_per_cycle; ++count) {
        auto received = receive_frames(link.socket, 1, options_.frame_bytes_max);
        if (!received) return;
        auto message = received->overlong ? failure(ErrorCode::too_large, "a link message must be a single frame")
                                          : decode_link(received->frames.front());
        if (!message) {
            ++counters_.malformed;
            continue;
        }
        ++counters_.received;
        if (link.port && !std::exchange(link.has_peer, true)) {
            link.port->when_ended(received->descriptor, [this, id] { left_.put(id); });
        }
        inputs.push_back(LinkArrived{id, std::move(*message)});
    }
}

void Links::receive(std::vector<Input>& inputs) {
    for (const auto id : some_left_ ? left_.take() : std::vector<LinkId>{}) {
        if (links_.contains(id)) links_.at(id)->peer_left = true;
    }
    for (auto at = links_.begin(); at != links_.end();) {
        auto& [id, link] = *at;
        if (link->readable) receive_from(*link, id, inputs);
        if (link->is_gone()) {
            receive_from(*link, id, inputs);  // drain messages that arrived before the disconnect
            dropped_.insert(id);
            at = links_.erase(at);
        } else {
            ++at;
        }
    }
    for (const auto id : dropped_) inputs.push_back(LinkDropped{id});
    counters_.dropped += dropped_.size();
    dropped_.clear();
}

}  // namespace anel

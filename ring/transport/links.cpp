#include "ring/transport/links.hpp"

#include <algorithm>

#include "ring/transport/frames.hpp"
#include "ring/transport/wire/codec.hpp"

namespace anel {
namespace {

/// How many messages of one link are read before other sockets have their turn.
constexpr int link_messages_per_turn = 64;
constexpr std::size_t link_strangers_max = 16;

}  // namespace

struct Links::Link {
    Link(zmq::context_t& context, SocketKind kind, const LinkOptions& options, std::string_view other_key = {})
        : bound{kind == SocketKind::link_in},
          socket{open_socket(context, kind, options.frame_bytes_max, options.heartbeat,
                             {options.key, std::string{other_key}})},
          monitor{context, socket.raw()} {}

    /// Keeps the peer's connection and the newest others, so that strangers cannot use up this node's descriptors.
    void opened(int descriptor) {
        connections.push_back(descriptor);
        if (connections.size() <= link_strangers_max) return;
        const int old = connections[connections.size() - 1 - link_strangers_max];
        if (old != peer) cut_connection(old, bound_port(socket.raw()));
    }

    bool bound;
    Socket socket;
    Monitor monitor;  // destroyed before the socket
    bool readable = false;
    bool has_events = false;
    /// The open TCP connections. Strangers may connect to a bound link, too, but only one connection is
    /// the peer's.
    std::vector<int> connections;
    int peer = -1;  ///< the connection of the first message that could be read; the link belongs to it from then on
};

Links::Links(zmq::context_t& context, LinkOptions options)
    : context_{context}, options_{std::move(options)}, next_port_{options_.ports.first} {}
Links::~Links() = default;

std::optional<std::uint16_t> Links::bind_to_any_port(Socket& socket, const std::string& own_host) {
    // The one peer connects to the address that it is told, so nothing else has to be bound.
    const auto& host = options_.bind_host == "localhost" ? own_host : options_.bind_host;
    const auto [first, last] = options_.ports;
    for (int attempt = first; attempt <= last; ++attempt) {
        const auto port = next_port_;
        next_port_ = port == last ? first : static_cast<std::uint16_t>(port + 1);
        try {
            return listen_at(socket, {host, port});
        } catch (const zmq::error_t&) {
            // This port is in use, but the next one may be free.
        }
    }
    return std::nullopt;
}

std::string Links::bind(LinkId id, const std::string& own_host) {
    try {
        auto link = std::make_unique<Link>(context_, SocketKind::link_in, options_);
        const auto port = bind_to_any_port(link->socket, own_host);
        if (!port) return {};
        links_[id] = std::move(link);
        return tcp_address(own_host, *port) + " " + options_.key.shown;
    } catch (const zmq::error_t&) {
        return {};  // no socket is available now; the core tries again
    }
}

void Links::connect(LinkId id, const std::string& address) {
    const auto blank = address.find(' ');
    const auto place = address.substr(0, blank);
    if (blank == std::string::npos || !is_numeric_tcp_address(place)) {
        dropped_.insert(id);
        return;
    }
    try {
        auto link = std::make_unique<Link>(context_, SocketKind::link_out, options_, address.substr(blank + 1));
        link->socket.raw().connect(place);
        links_[id] = std::move(link);
    } catch (const zmq::error_t&) {
        dropped_.insert(id);
    }
}

void Links::close(LinkId id) {
    links_.erase(id);
    dropped_.erase(id);
}

void Links::send(LinkId id, const LinkMessage& message) {
    const auto place = links_.find(id);
    if (place == links_.end()) return;
    const bool sent = send_frames(place->second->socket, {Blob::of(encode_link(message))});
    ++(sent ? counters_.sent : counters_.refused);
}

void Links::watch(PollSet& set) {
    for (auto& [id, link] : links_) {
        set.add(link->socket, link->readable);
        set.add(link->monitor.socket(), link->has_events);
    }
}

bool Links::is_gone(Link& link) {
    bool gone = false;
    while (const auto happened = link.monitor.next()) {
        switch (happened->event) {
            case ConnectionEvent::opened: link.opened(happened->descriptor); break;
            case ConnectionEvent::greeted:
            case ConnectionEvent::bad_handshake: break;
            case ConnectionEvent::failed: gone = gone || !link.bound; break;
            case ConnectionEvent::closed:
                if (const auto place = std::ranges::find(link.connections, happened->descriptor);
                    place != link.connections.end()) {
                    link.connections.erase(place);
                }
                gone = gone || !link.bound || happened->descriptor == link.peer;
                break;
        }
    }
    return gone;
}

void Links::receive_from(Link& link, LinkId id, std::vector<Input>& inputs) {
    for (int count = 0; count < link_messages_per_turn; ++count) {
        auto received = receive_frames(link.socket, 1, options_.frame_bytes_max);
        if (!received) return;
        auto message = received->overlong ? failure(ErrorCode::too_large, "more than one frame")
                                          : decode_link(received->frames.front());
        if (!message) {
            ++counters_.malformed;
            continue;
        }
        ++counters_.received;
        if (link.peer < 0) link.peer = received->descriptor;
        inputs.push_back(LinkArrived{id, std::move(*message)});
    }
}

void Links::receive(std::vector<Input>& inputs) {
    for (auto place = links_.begin(); place != links_.end();) {
        auto& [id, link] = *place;
        const bool knew_peer = link->peer >= 0;
        if (link->readable) receive_from(*link, id, inputs);
        const bool events = link->has_events || (!knew_peer && link->peer >= 0);
        bool gone = events && is_gone(*link);
        // The peer's connection became known only now. It may have been closed before that, and then it is in no list.
        if (link->bound && !knew_peer && link->peer >= 0) gone = std::ranges::count(link->connections, link->peer) == 0;
        if (gone) {
            receive_from(*link, id, inputs);  // messages that came before the connection ended
            dropped_.insert(id);
            place = links_.erase(place);
        } else {
            ++place;
        }
    }
    for (const auto id : dropped_) inputs.push_back(LinkDropped{id});
    counters_.dropped += dropped_.size();
    dropped_.clear();
}

}  // namespace anel

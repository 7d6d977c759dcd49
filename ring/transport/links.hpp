// Manages links, the PAIR sockets that carry the token between neighboring nodes. A link never reconnects, so it ends
// when its connection closes.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "ring/core/io.hpp"
#include "ring/transport/counters.hpp"
#include "ring/transport/guard/guard.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

struct PortRange {
    std::uint16_t first = 0;  ///< 0 lets the system choose a port
    std::uint16_t last = 0;
    friend bool operator==(const PortRange&, const PortRange&) = default;
};
/// The number of link ports to allow for each node. A node needs spare ports, because an old link keeps its port for a
/// while after being replaced.
inline constexpr unsigned link_ports_per_node = 8;
/// The client ports that a node tries, in order, if none is configured.
inline constexpr PortRange usual_client_ports{5001, 5001 + limits::nodes_max - 1};

struct LinkOptions {
    std::string bind_host;  ///< see listening_hosts()
    PortRange ports;
    std::size_t frame_bytes_max = 0;
    KeyPair key;
    Heartbeat heartbeat{};
};

class Links {
public:
    /// @param guard  watches the ports of bound links; it must outlive this object
    Links(zmq::context_t& context, Guard& guard, LinkOptions options);
    ~Links();

    /// @param own_host  this node's numeric address
    /// @return the address and key to send to the peer, or an empty string if no port is free and no link was created
    [[nodiscard]] std::string bind(LinkId link, const std::string& own_host);
    /// Explains why bind() last returned an empty string.
    [[nodiscard]] const Error& bind_error() const { return bind_error_; }
    /// @param address  the result of the successor's bind(). An unusable address results in LinkDropped.
    void connect(LinkId link, const std::string& address);
    void close(LinkId link);
    void close_all();
    /// Never blocks. A message that cannot be sent is dropped. The core repeats it, or else ends the epoch.
    void send(LinkId link, const LinkMessage& message);

    void watch(PollSet& set);
    /// Collects the messages and link failures since the last call.
    void receive(std::vector<Input>& inputs);
    [[nodiscard]] const LinkCounters& counters() const { return counters_; }

private:
    struct Link;
    /// Returns the port. If none can be bound, throws the zmq::error_t of the last attempt.
    [[nodiscard]] std::uint16_t bind_to_any_port(Link& link, const std::string& own_host);
    void receive_from(Link& link, LinkId id, std::vector<Input>& inputs);

    zmq::context_t& context_;
    Guard& guard_;
    LinkOptions options_;
    /// Incoming links whose peer has disconnected. This is declared before `links_` so that it outlives the ports that
    /// write to it.
    Mailbox<LinkId> left_;
    bool some_left_ = false;
    std::map<LinkId, std::unique_ptr<Link>> links_;
    std::set<LinkId> dropped_;  ///< links that failed while sending or connecting. The next receive() reports them
    std::uint16_t next_port_ = 0;
    Error bind_error_;
    LinkCounters counters_;
};

}  // namespace anel

// The links of this node, which are PAIR sockets. A link has one connection in its life. When the connection is gone,
// so is the link.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ring/core/io.hpp"
#include "ring/transport/counters.hpp"
#include "ring/transport/guard/guard.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

struct PortRange {
    std::uint16_t first = 0;  ///< 0: the system chooses a port
    std::uint16_t last = 0;
    friend bool operator==(const PortRange&, const PortRange&) = default;
};
/// The ports for clients that a node tries, in this order, if none is set.
inline constexpr PortRange usual_client_ports{5000, 5000 + limits::nodes_max - 1};

struct LinkOptions {
    std::string bind_host;  ///< as listening_hosts takes it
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

    /// @param own_host  this node's address as numbers, for the peer
    /// @return the address that the peer is to be told, and this node's key. Empty: no port is free, and the link does
    /// not exist.
    [[nodiscard]] std::string bind(LinkId link, const std::string& own_host);
    /// @param address  as the successor's bind() returned it. If it cannot be used, LinkDropped follows.
    void connect(LinkId link, const std::string& address);
    void close(LinkId link);
    void close_all();
    /// Never waits. A message that cannot be sent is lost, and the core sends it again.
    void send(LinkId link, const LinkMessage& message);

    void watch(PollSet& set);
    /// Reads what has arrived, and which links are gone, since the last call.
    void receive(std::vector<Input>& inputs);
    [[nodiscard]] const LinkCounters& counters() const { return counters_; }

private:
    struct Link;
    /// @return the port; none: no port is free.
    [[nodiscard]] std::optional<std::uint16_t> bind_to_any_port(Link& link, const std::string& own_host);
    void receive_from(Link& link, LinkId id, std::vector<Input>& inputs);

    zmq::context_t& context_;
    Guard& guard_;
    LinkOptions options_;
    Mailbox<LinkId> left_;  ///< bound links whose peer has left. Before the links, because their ports write to it
    bool some_left_ = false;
    std::map<LinkId, std::unique_ptr<Link>> links_;
    std::set<LinkId> dropped_;  ///< links that failed while sending or connecting. The next receive() reports them
    std::uint16_t next_port_ = 0;
    LinkCounters counters_;
};

}  // namespace anel

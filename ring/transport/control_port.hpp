// The ROUTER socket that receives control messages from other nodes.
#pragma once

#include <string>
#include <vector>

#include "ring/core/io.hpp"
#include "ring/transport/counters.hpp"
#include "ring/transport/guard/guarded_port.hpp"
#include "ring/transport/sockets.hpp"
#include "ring/transport/wire/codec.hpp"

namespace anel {

class ControlPort {
public:
    /// Throws zmq::error_t if the address cannot be bound.
    ControlPort(zmq::context_t& context, const Endpoint& at, NodeId self, Incarnation incarnation, const KeyPair& key,
                Guard& guard, ControlCounters& counters);

    void watch(PollSet& set) { set.add(socket_, readable_); }
    /// Reads the messages that other nodes have sent, up to a limit for each cycle.
    void receive(std::vector<Input>& inputs);
    /// Whether another node is waiting for this node's metrics.
    [[nodiscard]] bool metrics_asked() const { return !metrics_asked_.empty(); }
    void send_metrics(const std::string& json);
    /// The bound port, which the system may have chosen.
    [[nodiscard]] std::uint16_t port() const { return guarded_.port(); }

private:
    NodeId self_;
    Incarnation incarnation_;
    Socket socket_;
    Guard& guard_;
    GuardedPort guarded_;
    bool readable_ = false;
    std::vector<Blob> metrics_asked_;  ///< routing ids; bounded by the per-cycle receive limit
    ControlCounters& counters_;
};

}  // namespace anel

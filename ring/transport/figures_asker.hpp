// Asks the other nodes for their figures, for a status page. It has its own sockets on its owner's thread, so
// viewers of the page do not disturb the node's loop.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>

#include "ring/core/node_register.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

class FiguresAsker {
public:
    /// @param key  of this node: the others answer only nodes
    FiguresAsker(zmq::context_t& context, KeyPair key) : context_{context}, key_{std::move(key)} {}

    /// @return the document of each of these nodes; empty for one that did not answer within `patience`. Such a node is
    /// asked over a new connection next time.
    [[nodiscard]] std::map<NodeId, std::string> ask(const Registrations& nodes, std::chrono::milliseconds patience);

private:
    struct Peer {
        Registration at;
        std::optional<Socket> socket;
        bool owes = false;  ///< it has not answered the last question
        bool readable = false;
    };
    void read_answer(Peer& peer, std::string& document) const;

    zmq::context_t& context_;
    KeyPair key_;
    std::map<NodeId, Peer> peers_;
    std::uint64_t nonce_ = 0;  ///< of the last question
};

}  // namespace anel

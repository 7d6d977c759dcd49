// A client for scripted scenarios. It sends the given messages to the given node, and keeps them until they are acked.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "tests/simulation/client_network.hpp"
#include "tests/simulation/judge/judge.hpp"

namespace anel::simulation {

class StoryClient {
public:
    StoryClient(World& world, ClientNetwork& client_network, Judge& judge, std::string id)
        : world_{world},
          client_network_{client_network},
          judge_{judge},
          id_{std::move(id)},
          instance_{world.random.number() | 1U} {}

    /// Says hello to a node, and pushes there what is not acked once it is welcome.
    void meet(NodeId node);
    /// @param time  also applies to any message that is resent later
    void say(const std::string& payload, Timestamp time = 0);
    /// It has met nobody yet, or is welcome and everything is acked.
    [[nodiscard]] bool at_rest() const { return !line_ || (welcomed_ && unacked_.empty()); }

private:
    void push(const std::string& payload, ClientSequence sequence);
    void heard(LineNumber line, const ClientReply& reply);
    void on(const Welcome& welcome);
    void on(const Ack& ack);
    template <class Reply>
    void on(const Reply&) {
        throw Violation{"a client of a story is refused"};
    }

    World& world_;
    ClientNetwork& client_network_;
    Judge& judge_;
    std::string id_;
    Instance instance_;
    NodeId node_;
    std::optional<LineNumber> line_;
    bool welcomed_ = false;
    ClientSequence acked_;
    Timestamp time_ = 0;
    std::deque<std::string> unacked_;  ///< behind `acked_`, in order
    ClientSequence sent_;
};

}  // namespace anel::simulation

// The simulated network between clients and nodes. Each connection delivers in order, and breaks if either end goes
// down.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "ring/core/io.hpp"
#include "tests/simulation/world.hpp"

namespace anel::simulation {

using LineNumber = std::uint64_t;

class ClientNetwork {
public:
    using Arrive = std::function<void(NodeId, Input)>;
    using LifeOf = std::function<std::optional<std::uint64_t>(NodeId)>;
    using OnReply = std::function<void(const ClientReply&)>;

    ClientNetwork(World& world, Arrive arrive, LifeOf life_of)
        : world_{world}, arrive_{std::move(arrive)}, life_of_{std::move(life_of)} {}

    // --- the client's side -----------------------------------------------------------------------
    [[nodiscard]] LineNumber open(NodeId node, OnReply on_reply);
    void send(LineNumber number, Blob frame, const Blob& options = {});
    void close(LineNumber number) { lines_.erase(number); }
    /// Which life of the node runs now; none: it is down.
    [[nodiscard]] std::optional<std::uint64_t> life_of(NodeId node) const { return life_of_(node); }
    /// A frame lies in the socket of a frozen node, which reads it when its sender has long gone elsewhere.
    void sleep(NodeId node, Blob frame);

    /// No frame arrives any more over the lines that were opened until now.
    void lose_all() { lost_up_to_ = made_; }

    // --- the node's side -------------------------------------------------------------------------
    void reply(const Connection& connection, const ClientReply& reply);

private:
    struct Line {
        NodeId node;
        OnReply on_reply;
        bool numbers = false;  ///< it is a REQ that numbers its requests
        bool broken = false;   ///< nothing comes through any more, and nobody is told
        std::uint32_t requests = 0;
        SimTime last_up{0};
        SimTime last_down{0};
    };
    [[nodiscard]] Duration delay() { return world_.random.between(Duration{30}, world_.plan.client_delay_max); }

    World& world_;
    Arrive arrive_;
    LifeOf life_of_;
    std::map<LineNumber, Line> lines_;
    LineNumber made_ = 0;
    LineNumber lost_up_to_ = 0;
};

}  // namespace anel::simulation

#include "tests/simulation/client_network.hpp"

#include <charconv>
#include <cstring>
#include <format>

namespace anel::simulation {
namespace {

/// As a REQ with ZMQ_REQ_CORRELATE sends it: the number of its request, then an empty frame.
std::string envelope_of(std::uint32_t request) {
    std::string envelope(6, '\0');
    envelope[0] = 4;
    std::memcpy(&envelope[1], &request, sizeof request);
    return envelope;
}

}  // namespace

LineNumber ClientNetwork::open(NodeId node, OnReply on_reply) {
    lines_[++made_] = {node, std::move(on_reply), world_.random.chance(0.2)};
    return made_;
}

void ClientNetwork::send(LineNumber number, Blob frame, const Blob& options) {
    const auto at = lines_.find(number);
    if (at == lines_.end()) return;
    auto& line = at->second;
    if (world_.fault(world_.plan.client_connection_loss, Fault::client_line_lost)) line.broken = true;
    if (line.broken) return;
    const bool slow = world_.fault(world_.plan.client_slow, Fault::client_frame_slow);
    const auto takes = slow ? world_.random.between(Duration{0}, world_.plan.client_slow_delay) : delay();
    line.last_up = std::max(line.last_up, world_.now() + takes);
    // What the client has sent may arrive although the client is gone meanwhile.
    const auto node = line.node;
    const auto envelope = line.numbers ? envelope_of(++line.requests) : std::string{};
    world_.events.after(line.last_up - world_.now(), [this, number, node, envelope, options, frame = std::move(frame)] {
        const auto life = life_of_(node);
        if (!life || number <= lost_up_to_) return;
        // A DEALER connects again by itself; the ROUTER of the next life gives it another routing id.
        arrive_(node, ClientArrived{{std::format("{}.{}", number, *life), envelope},
                                    frame,
                                    Sender::at(std::to_string(number)),
                                    0,
                                    options});
    });
}

void ClientNetwork::sleep(NodeId node, Blob frame) {
    const auto line = ++made_;
    const auto length = world_.random.between(Duration{0}, world_.plan.hello_sleep_max);
    world_.events.after(length, [this, line, node, frame = std::move(frame)] {
        const auto life = life_of_(node);
        if (!life || line <= lost_up_to_) return;
        world_.strike(Fault::hello_slept);
        arrive_(node,
                ClientArrived{{std::format("{}.{}", line, *life), {}}, frame, Sender::at(std::format("{}", line))});
    });
}

void ClientNetwork::reply(const Connection& connection, const ClientReply& reply) {
    LineNumber number = 0;
    const auto& id = connection.routing_id;
    std::from_chars(id.data(), id.data() + id.size(), number);
    const auto at = lines_.find(number);
    if (at == lines_.end() || at->second.broken) return;
    auto& line = at->second;
    bool is_ours = !line.numbers && connection.envelope.empty();
    for (auto request = line.requests; request > 0 && !is_ours; --request) {
        is_ours = connection.envelope == envelope_of(request);
    }
    if (!is_ours) throw Violation{"a reply has the envelope of no request of its line"};
    line.last_down = std::max(line.last_down, world_.now() + delay());
    world_.events.after(line.last_down - world_.now(), [this, number, reply] {
        const auto still = lines_.find(number);
        if (still == lines_.end()) return;
        // A copy: the client may close the line while it reads.
        const auto on_reply = still->second.on_reply;
        on_reply(reply);
    });
}

}  // namespace anel::simulation

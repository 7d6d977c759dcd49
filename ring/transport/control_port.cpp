#include "ring/transport/control_port.hpp"

#include "ring/transport/frames.hpp"

namespace anel {
namespace {

constexpr int messages_per_cycle = 256;
/// Each node needs two connections: one to send control messages and one to fetch metrics. Allow 32 more for handshakes
/// in progress.
constexpr std::size_t control_connections_max = 2 * limits::nodes_max + 32;

}  // namespace

ControlPort::ControlPort(zmq::context_t& context, const Endpoint& at, NodeId self, Incarnation incarnation,
                         const KeyPair& key, Guard& guard, ControlCounters& counters)
    : self_{self},
      incarnation_{incarnation},
      socket_{open_socket(context, SocketKind::control_port, limits::control_bytes_max, {}, {key, {}})},
      guard_{guard},
      guarded_{guard, context, socket_, at, control_connections_max, nullptr},
      counters_{counters} {}

void ControlPort::receive(std::vector<Input>& inputs) {
    if (!readable_) return;
    for (int count = 0; count < messages_per_cycle; ++count) {
        const auto received = receive_frames(socket_, 2, 2 * limits::control_bytes_max);
        if (!received) return;
        guard_.heard(received->descriptor);
        const bool one_frame = !received->overlong && received->frames.size() == 2;
        auto frame = one_frame ? decode_control(received->frames[1].bytes())
                               : failure(ErrorCode::malformed, "a control message must be a single frame");
        if (!frame) {
            ++counters_.malformed;
            continue;
        }
        ++counters_.received;
        if (auto* envelope = std::get_if<ControlEnvelope>(&*frame)) {
            // Drop messages that were meant for an earlier process at this address.
            if (envelope->to != incarnation_ || envelope->from == self_) continue;
            inputs.push_back(ControlArrived{envelope->from, envelope->incarnation, std::move(envelope->message)});
        } else if (std::holds_alternative<AskMetrics>(*frame)) {
            metrics_asked_.push_back(received->frames[0]);
        }
    }
}

void ControlPort::send_metrics(const std::string& json) {
    const auto response = Blob::of(encode_control(Metrics{.id = self_, .json = Blob::copy(json)}));
    // Ignore failures, since the requester may have disconnected.
    for (const auto& asker : std::exchange(metrics_asked_, {})) std::ignore = send_frames(socket_, {asker, response});
}

}  // namespace anel

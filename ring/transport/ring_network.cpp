#include "ring/transport/ring_network.hpp"

#include "common/base/try.hpp"

namespace anel {

Result<std::vector<Input>> RingNetwork::receive(bool is_register_ready) {
    std::vector<Input> inputs;
    if (is_register_ready && nodes_.take_changes()) inputs.emplace_back(ANEL_TRY(register_and_read()));
    transport_.receive_from_ring(inputs);
    if (transport_.newcomer_waits()) read_register();
    std::erase_if(inputs, [this](const Input& input) { return is_from_stranger(input); });
    return inputs;
}

ActionOutcome RingNetwork::perform(const Action& action, Instant now) {
    if (const auto* bind = std::get_if<BindLink>(&action)) return transport_.perform(*bind, now);
    if (is_one_of<ReadRegister>(action)) return ANEL_TRY(register_and_read());
    std::visit(Overloaded{
                   [&](const SendControl& send) { transport_.perform(send); },
                   [&](const ConnectLink& connect) { transport_.perform(connect); },
                   [&](const CloseLink& close) { transport_.perform(close); },
                   [&](const SendLink& send) { transport_.perform(send); },
                   [&](const ReplyClient& reply) { transport_.perform(reply); },
                   [&](const SendHeartbeat&) { nodes_.heartbeat(); },
                   [&](const Deregister&) { nodes_.deregister(); },
                   [](const auto&) {},
               },
               action);
    return std::nullopt;
}

void RingNetwork::read_register() {
    const auto before = nodes_.known();
    transport_.nodes_are(nodes_.refresh());
    if (nodes_changed_ && nodes_.known() != before) nodes_changed_();
}

bool RingNetwork::is_known(NodeId id, Incarnation incarnation) const {
    const auto node = nodes_.known().find(id);
    return node != nodes_.known().end() && node->second.incarnation == incarnation;
}

Result<LivingNodes> RingNetwork::register_and_read() {
    ANEL_TRY(nodes_.register_node(transport_.registration()));
    read_register();
    LivingNodes found{{}, nodes_.beats()};
    for (const auto& [id, node] : nodes_.known()) found.nodes.insert(id);
    return found;
}

bool RingNetwork::is_from_stranger(const Input& input) {
    const auto* arrived = std::get_if<ControlArrived>(&input);
    if (arrived == nullptr) return false;
    // Accept a leave message from any sender, because a leaving node has already deregistered. The core checks that the
    // sender was a member.
    const auto* suspect = std::get_if<Suspect>(&arrived->message);
    if (suspect != nullptr && suspect->reason == SuspectReason::leave) return false;
    if (is_known(arrived->from, arrived->incarnation)) return false;
    read_register();  // the sender may have started since the last read
    return !is_known(arrived->from, arrived->incarnation);
}

}  // namespace anel

// Performs the actions that a simulated node's core returns.
#include <format>

#include "ring/transport/wire_form.hpp"
#include "tests/simulation/host.hpp"
#include "tests/traces/print.hpp"

namespace anel::simulation {

using namespace std::chrono_literals;

ActionOutcome Host::perform(Action& action) {
    kernel_.check_alive();
    world_.trace.mix(action.index());
    // Faults strike between any two actions.
    if (world_.fault(world_.plan.pause_at_action, Fault::frozen_between_actions)) {
        freeze(world_.random.between(Duration{100}, world_.plan.pause_max));
        kernel_.sleep(1us);
    } else if (world_.fault(world_.plan.crash_at_action, Fault::killed_between_actions)) {
        kernel_.exit("between two actions");
    }
    world_.tell([&] { return std::format("node {} -> {}", self_.value, print(action)); });
    std::optional<Input> outcome;
    std::visit(Overloaded{
                   [&](SendControl& send) { perform_send(send); },
                   [&](BindLink& bind) {
                       const bool none = world_.fault(world_.plan.no_port, Fault::link_without_port);
                       outcome = LinkBound{bind.link, none ? "" : network_.bind(self_, bind.link)};
                   },
                   [&](ConnectLink& connect) { network_.connect(self_, connect.link, connect.address); },
                   [&](CloseLink& close) { network_.close(self_, close.link); },
                   [&](SendLink& send) { perform_link(send); },
                   [&](ReplyClient& reply) {
                       const auto form = wire_form(reply.reply);
                       if (is_judged()) judge_.replied(node_id_, form);
                       client_network_.reply(reply.connection, form);
                   },
                   [&](ReadRegister&) { outcome = living_nodes(); },
                   [&](SendHeartbeat&) { ++cluster_.beats; },
                   [&](Deregister&) { cluster_.living.erase(self_); },
                   [&](Stop&) {
                       if (paused_until_) return network_.process_died(self_);  // closes its links
                       world_.strike(Fault::left);
                       kernel_.exit("it has left");
                   },
                   // The driver performs the rest, so we only watch.
                   [&](AskGrant&) {
                       if (!world_.candidates.empty()) world_.strike(Fault::two_candidates);
                       world_.candidates.insert(self_);
                   },
                   [&](WriteCheckpoint&) {
                       if (!is_judged()) return;
                       world_.count("checkpoints asked");
                       judge_.snapshot_taken(node_id_, node_->snapshot());
                   },
                   [](auto&) {},
               },
               action);
    return outcome;
}

LivingNodes Host::living_nodes() const {
    LivingNodes found{{}, cluster_.beats};
    for (const auto process : cluster_.living) found.nodes.insert(node_of(process));
    return found;
}

void Host::perform_send(const SendControl& send) {
    const auto* notice = std::get_if<DurableNotice>(&send.message);
    if (notice != nullptr && is_judged()) judge_.reported_durable(node_id_, notice->round);
    if (std::holds_alternative<NewView>(send.message)) world_.count("views told");
    network_.send_control(node_id_, incarnation_, send.to, send.message);
}

void Host::perform_link(SendLink& send) {
    if (auto* token = std::get_if<Token>(&send.message)) {
        if (is_judged()) judge_.token_sent(self_, *token);
        world_.count("tokens");
    }
    network_.send_link(self_, send.link, send.message);
}

}  // namespace anel::simulation

// Checks that the ring makes progress when every sync is slow, within the bounds in docs/internals/design.md, section 2.
#include <format>

#include "tests/simulation/simulation.hpp"

namespace anel::simulation {

using namespace std::chrono_literals;

void Simulation::run_slow_disk() {
    const auto sync = world_.plan.slow_sync;
    const auto long_bound = 2s + 16 * sync;
    const auto view_change_bound = cluster_.has_log() ? long_bound : 1500ms + 8 * sync;
    for (auto& host : hosts_) host->start();
    for (auto& client : clients_) client->start();
    for (auto& reader : readers_) reader->start();
    expect_acks("the start", 2s);

    world_.slow_sync = sync;
    if (world_.random.chance(0.5)) expect_acks("the disk turned slow", view_change_bound);
    for (int turn = 0; turn < 3; ++turn) {
        if (hosts_.size() > 1 && world_.random.chance(0.6)) {
            auto& host = any_host();
            if (world_.random.chance(0.5)) host.kill("killed");
            else host.arrive(LeaveAsked{});
            expect_acks("a node went away", view_change_bound);
            host.start();
            expect_acks("a node joined", view_change_bound);
        } else {
            add_visitor(rotate_prefix);
            expect_acks("a rotation", long_bound);
        }
    }
    // An append takes two syncs, and a message may have to wait for the append before its own.
    const auto grants = world_.counts["grants"];
    for (int count = 0; count < 30; ++count) world_.events.after(count * sync / 3, [this] { add_visitor(""); });
    expect_acks("new clients came", 500ms + (cluster_.has_log() ? 5 : 3) * sync);
    if (world_.counts["grants"] != grants) throw Violation{"liveness: a slow disk alone has ended an epoch"};
    liveness_phase();

    for (auto& host : hosts_) host->kill("all restart");
    for (auto& host : hosts_)
        world_.events.after(world_.random.between(0us, Duration{200ms}), [&host] { host->start(); });
    expect_acks("all nodes restarted",
                long_bound + (cluster_.has_log() ? 2 * sync * static_cast<int>(hosts_.size()) : 0s));
    world_.slow_sync = {};
}

void Simulation::add_visitor(std::string_view prefix) {
    const auto id = std::format("{}v{}", prefix, clients_.size());
    clients_.emplace_back(std::make_unique<Client>(world_, client_network_, judge_, id, id))->start();
}

void Simulation::expect_acks(std::string_view after, Duration bound) {
    world_.tell([&] { return std::format("--- {}", after); });
    std::vector<SimTime> acked_at(world_.plan.clients, world_.now());
    for (const auto end = world_.now() + 2 * bound + world_.random.between(0us, bound / 2); world_.now() < end;) {
        world_.events.after(100ms, [] {});  // time advances only with events
        run_until(world_.now() + 100ms);
        for (std::size_t index = 0; index < acked_at.size(); ++index) {
            if (clients_[index]->at_rest()) {
                acked_at[index] = world_.now();
                clients_[index]->send_one_more();
            } else if (world_.now() > acked_at[index] + bound) {
                throw Violation{std::format("liveness: with syncs of {} ms, client {} got no ack for {} ms after {}{}",
                                            world_.slow_sync / 1ms, index, bound / 1ms, after, describe_stuck())};
            }
        }
    }
}

}  // namespace anel::simulation

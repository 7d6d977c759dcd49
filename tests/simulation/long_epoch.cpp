// Simulates a healthy ring that stays in one epoch for months, and checks that nothing grows except the output.
#include <format>

#include "tests/simulation/simulation.hpp"

namespace anel::simulation {

using namespace std::chrono_literals;

void Simulation::run_months(std::uint64_t rounds) {
    for (auto& host : hosts_) host->start();
    for (auto& client : clients_) client->start();
    for (auto& reader : readers_) reader->start();
    std::uint64_t newcomers = 0;
    SimTime last_round_at{0};
    Round checked;
    while (judge_.newest().value < rounds) {
        const auto before = judge_.newest();
        run_until(world_.now() + 100ms);
        // Clients come and go for ever; none says bye.
        for (auto& client : clients_) {
            if (client->at_rest()) client->restart(std::format("g{}", newcomers++));
        }
        if (before != judge_.newest()) last_round_at = world_.now();
        if (world_.now() > last_round_at + 10s) {
            throw Violation{"liveness: no round comes any more" + describe_stuck()};
        }
        if (judge_.newest().value < checked.value + 500) continue;
        checked = judge_.newest();
        check_bounds();
        if (checked.value > 2000) judge_.forget_below({checked.value - 2000});
    }
    liveness_phase();
    run_until(world_.now() + 1s);
    reading_phase();
    check_agreement();
    world_.count("clients that came and went", newcomers);
    if (newcomers < 10 * world_.plan.config.clients) throw Violation{"too few clients came and went to prove a bound"};
    if (world_.struck[static_cast<std::size_t>(Fault::session_retired)] == 0) throw Violation{"no session retired"};
    if (world_.counts["grants"] != 1) throw Violation{"it was more than one epoch"};
    hosts_.front()->kill("to see what a start reads");
    hosts_.front()->start();
    run_until(world_.now() + 1s);
    if (hosts_.front()->rounds_read() > 3 * world_.plan.config.checkpoint_rounds) {
        throw Violation{std::format("a start reads {} records", hosts_.front()->rounds_read())};
    }
}

void Simulation::check_bounds() {
    const auto& config = world_.plan.config;
    const auto bound = [this](std::string_view what, std::uint64_t value, std::uint64_t limit) {
        auto& highest = world_.counts[std::format("highest: {} (at most {})", what, limit)];
        highest = std::max(highest, value);
        if (value > limit) {
            throw Violation{std::format("after {} rounds: {} is {}, at most {} is right", judge_.newest().value, what,
                                        value, limit)};
        }
    };
    const auto ledger = cluster_.kernel.disk.find(cluster_.stations.front().data() + "/.anel");
    const auto bytes_in = [&](const char* folder) {
        std::uint64_t bytes = 0;
        for (const auto& [name, file] : ledger->find(folder)->names) bytes += file->bytes.size();
        return bytes;
    };
    bound("segments", ledger->find("journal")->names.size(), 15);
    bound("bytes of the journal", bytes_in("journal"), 50 * config.segment_bytes);
    bound("bytes of checkpoints", bytes_in("checkpoint"), 300 * (config.sessions + hosts_.size()));
    for (const auto& host : hosts_) {
        const auto status = host->node()->status();
        bound("sessions of a node", status.sessions, config.sessions + hosts_.size());
        bound("clients that a node remembers", status.clients, config.clients);
        bound("messages that wait in a node", status.pending_messages, clients_.size() * world_.plan.messages_each * 2);
    }
    bound("events under way", world_.events.size(), 2000);
}

}  // namespace anel::simulation

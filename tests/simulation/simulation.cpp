#include "tests/simulation/simulation.hpp"

#include <format>

namespace anel::simulation {

using namespace std::chrono_literals;

Simulation::Simulation(std::uint64_t seed, const Plan& plan, std::function<void(const std::string&)> sink)
    : world_{plan, seed, std::move(sink)},
      network_{world_, [this](Process to, Input input) { host_of(to).arrive(std::move(input)); },
               [this](NodeId node) { return process_at(node); }},
      client_network_{world_, [this](NodeId to, Input input) { hosts_.at(to.value)->arrive(std::move(input)); },
                      [this](NodeId node) { return hosts_.at(node.value)->life(); }},
      hostile_client_{world_, client_network_},
      operator_{cluster_, [this] { end_history(); },
                [this] {
                    network_.power_cut();
                    for (auto& reader : readers_) reader->restart();
                }} {
    add_station("shared");
    const bool needs_machines = plan.config.remote_ledger || plan.migrate_mean > Duration{0};
    for (std::uint64_t id = 0; needs_machines && id < plan.nodes; ++id) add_station(std::format("machine{}", id));
    cluster_.servers.appended = [this] {
        cluster_.log.read_new_entries();
        operator_.log_has_grown();
    };
    for (std::size_t index = 0; index < plan.readers; ++index) {
        readers_.push_back(std::make_unique<Reader>(cluster_, index));
    }
    for (std::uint64_t id = 0; id < plan.nodes; ++id) {
        for (auto* processes : {&hosts_, &seconds_}) {
            const Process process{processes == &hosts_ ? id : id + limits::nodes_max};
            processes->push_back(std::make_unique<Host>(cluster_, process, network_, client_network_));
        }
    }
    cluster_.registered = [this] {
        for (auto* processes : {&hosts_, &seconds_}) {
            for (const auto& host : *processes) host->register_changed();
        }
    };
    for (std::size_t index = 0; index < plan.clients; ++index) {
        const bool rotates = plan.client_rotates && index + 1 == plan.clients;
        const auto id = std::format("{}c{}", rotates ? rotate_prefix : "", index);
        clients_.push_back(std::make_unique<Client>(world_, client_network_, judge_, id, id));
    }
    for (std::size_t index = 0; index < plan.text_clients; ++index) {
        text_clients_.push_back(
            std::make_unique<TextClient>(world_, client_network_, judge_, std::format("t{}", index)));
        keyed_clients_.push_back(
            std::make_unique<KeyedClient>(world_, client_network_, judge_, std::format("k{}", index)));
    }
    if (plan.rival) rival_ = std::make_unique<Client>(world_, client_network_, judge_, "c0", "rival");
}

void Simulation::add_station(const std::string& path) {
    auto& station = cluster_.stations.emplace_back();
    station.path = path;
    station.cut_power = [this, &station] {
        if (world_.faults) cut_power(station);
    };
    station.pages_evicted = [this, &station] { pages_evicted(station); };
    station.lose_pages = [this, &station] {
        if (world_.faults) lose_pages(station);
    };
    cluster_.kernel.disk.make_empty(path);
    cluster_.kernel.disk.make_empty(station.data());
    station.folder.emplace(world_, cluster_.kernel.disk, judge_, station, cluster_.stations.size() > 1);
}

void Simulation::end_history() {
    network_.power_cut();
    client_network_.lose_all();
    for (auto& client : clients_) client->begin_anew();
    for (auto& client : text_clients_) client->begin_anew();
    for (auto& client : keyed_clients_) client->begin_anew();
    if (rival_) rival_->begin_anew();
}

Host& Simulation::host_of(Process process) {
    auto& processes = process == first_process_of(node_of(process)) ? hosts_ : seconds_;
    return *processes.at(node_of(process).value);
}

Process Simulation::process_at(NodeId node) {
    const Process first = first_process_of(node);
    const Process second{node.value + limits::nodes_max};
    if (!host_of(second).alive()) return first;
    return host_of(first).alive() && world_.random.chance(0.5) ? first : second;
}

void Simulation::run() {
    if (world_.plan.slow_sync > Duration{0}) run_slow_disk();
    else if (world_.plan.lines_stay_narrow) start_whole_ring();
    else fault_phase();
    heal();
    liveness_phase();
    idle_phase();
    reading_phase();
    check_agreement();
    judge_.check_last_period();
}

void Simulation::run_until(SimTime end) {
    while (!world_.events.empty() && world_.events.next_time() <= end) world_.events.run_one();
}

void Simulation::fault_phase() {
    world_.faults = true;
    for (auto& host : hosts_) {
        world_.events.after(world_.random.between(0us, Duration{50ms}), [&host = *host] { host.start(); });
    }
    for (auto& client : clients_) client->start();
    for (auto& client : text_clients_) client->start();
    for (auto& client : keyed_clients_) client->start();
    if (rival_) {
        world_.strike(Fault::two_clients_with_one_id);
        rival_->start();
    }
    for (auto& reader : readers_) reader->start();
    if (world_.plan.hostile_client) hostile_client_.start();
    begin_faults();
    run_until(world_.plan.fault_phase);
}

/// The clients begin only when every node is in the ring, and are spread evenly.
void Simulation::start_whole_ring() {
    for (auto& host : hosts_) host->start();
    world_.events.after(world_.plan.fault_phase, [] {});  // time advances only with events
    run_until(world_.plan.fault_phase);
    for (std::size_t index = 0; index < clients_.size(); ++index) {
        clients_[index]->stay_at(NodeId{index % hosts_.size()});
        clients_[index]->start();
    }
    for (auto& reader : readers_) reader->start();
}

void Simulation::heal() {
    world_.faults = false;
    world_.is_healed = true;
    world_.tell([] { return "--- all faults stop"; });
    network_.heal();
    network_.heal_links();
    for (auto& second : seconds_) second->kill("one of an id is enough");
    if (rival_) rival_->vanish();
    for (auto& station : cluster_.stations) station.is_disk_full = false;
    // After a disk has lost writes, the operator restarts the nodes.
    for (auto& station : cluster_.stations) {
        if (station.has_lost_pages && !station.is_closed) cluster_.kernel.kill_all(station, "its disk has lost writes");
    }
    if (!operator_.is_busy()) remove_some();
    // One node can do without a silent one, but a log may still have to be made, or a folder to be put back.
    if (world_.nodes.size() == 1 || operator_.is_busy() || judge_.was_restored()) cluster_.servers.answer_at_last();
    for (auto& reader : readers_) reader->restart();
    for (auto& host : hosts_) {
        world_.events.after(world_.random.between(0us, Duration{200ms}), [&host = *host] {
            host.thaw();
            host.start();
        });
    }
    for (auto& client : clients_) client->hurry();
    for (auto& client : text_clients_) client->hurry();
    for (auto& client : keyed_clients_) client->hurry();
}

/// The ring shrinks, perhaps to one node.
void Simulation::remove_some() {
    while (world_.nodes.size() > world_.plan.remain) {
        const auto node = world_.any_node();
        world_.strike(Fault::removed);
        host_of(first_process_of(node)).remove();
        std::erase(world_.nodes, node);
    }
}

bool Simulation::all_done() const {
    for (const auto& client : clients_) {
        if (!client->done()) return false;
    }
    for (const auto& client : text_clients_) {
        if (!client->done()) return false;
    }
    for (const auto& client : keyed_clients_) {
        if (!client->done()) return false;
    }
    return true;
}

std::string Simulation::describe_stuck() const {
    std::string text;
    for (const auto& client : clients_) {
        if (!client->done()) text += "\n    " + client->describe();
    }
    for (const auto& client : text_clients_) {
        if (!client->done()) text += "\n    " + client->describe();
    }
    for (const auto& client : keyed_clients_) {
        if (!client->done()) text += "\n    " + client->describe();
    }
    for (std::size_t id = 0; id < hosts_.size(); ++id) {
        const auto& host = *hosts_[id];
        if (!host.alive()) {
            text += std::format("\n    node {}: {}", id, host.started() ? "starts" : "dead");
            continue;
        }
        const auto status = host.node()->status();
        text += std::format("\n    node {}: {}{} epoch {} members {} round {} durable {} pending {}{}{}", id,
                            name_of(status.phase), host.frozen() ? " (frozen)" : "",
                            status.view ? status.view->epoch.value : 0, status.view ? status.view->members.size() : 0,
                            status.tip.round.value, status.durable.value, status.pending_messages,
                            status.holder ? " holder" : "", status.parked ? " parked" : "");
    }
    return text;
}

void Simulation::liveness_phase() {
    const auto end = world_.now() + world_.plan.liveness_bound;
    while (!all_done() && !world_.events.empty() && world_.events.next_time() <= end) world_.events.run_one();
    if (!all_done()) {
        throw Violation{std::format("liveness: not everything is acked {} s after the last fault{}",
                                    world_.plan.liveness_bound.count() / 1'000'000, describe_stuck())};
    }
    world_.counts["healed after ms, sum"] +=
        static_cast<std::uint64_t>((world_.now() - world_.plan.fault_phase).count() / 1000);
}

/// A ring with nothing to do is whole, parks its token, and uses next to no processor.
void Simulation::idle_phase() {
    world_.tell([] { return "--- everything is acked"; });
    cluster_.servers.answer_at_last();
    run_until(world_.now() + world_.plan.whole_within);
    for (const auto& host : hosts_) {
        if (host->removed()) continue;
        if (!host->alive() || host->node()->status().phase != Phase::operational ||
            host->node()->status().view->members.size() != world_.nodes.size()) {
            throw Violation{std::format("liveness: the ring is not whole again{}", describe_stuck())};
        }
    }
    auto tokens = world_.counts["tokens"];
    auto inputs = world_.counts["inputs"];
    const auto files = world_.counts["files ended with their period"];
    run_until(world_.now() + 2s);
    if (world_.counts["files ended with their period"] != files) {  // a day has ended just now, and that is work
        run_until(world_.now() + 1s);
        tokens = world_.counts["tokens"];
        inputs = world_.counts["inputs"];
        run_until(world_.now() + 2s);
    }
    if (world_.counts["tokens"] != tokens) {
        throw Violation{
            std::format("liveness: an idle ring does not park: {} tokens in 2 s", world_.counts["tokens"] - tokens)};
    }
    if (world_.counts["inputs"] - inputs > 40 * hosts_.size()) {
        throw Violation{std::format("liveness: an idle ring takes {} inputs in 2 s", world_.counts["inputs"] - inputs)};
    }
}

void Simulation::reading_phase() {
    for (const auto end = world_.now() + 10s; const auto& reader : readers_) {
        while (!reader->done() && world_.now() < end) run_until(world_.events.next_time());
        if (!reader->done()) throw Violation{"liveness: " + reader->describe()};
    }
}

void Simulation::check_agreement() {
    const Round newest = judge_.newest();
    for (std::size_t id = 0; id < hosts_.size(); ++id) {
        if (hosts_[id]->removed()) continue;
        const auto snapshot = hosts_[id]->node()->snapshot();
        if (snapshot.round != newest) {
            throw Violation{
                std::format("node {} knows {} rounds, the ledger has {}", id, snapshot.round.value, newest.value)};
        }
        judge_.snapshot_taken(NodeId{id}, snapshot);
        if (cluster_.has_log()) cluster_.station_of(NodeId{id}).folder->check_end();
    }
    if (!cluster_.has_log()) cluster_.stations.front().folder->check_end();
    judge_.check_acked_written();
}

namespace {

Verdict verdict_of(std::uint64_t seed, Simulation& simulation, const std::function<void()>& run) {
    Verdict verdict;
    verdict.seed = seed;
    try {
        run();
    } catch (const std::exception& broken) {
        verdict.broken = broken.what();
        if (verdict.broken.empty()) verdict.broken = "an exception without words";
    }
    auto& world = simulation.world();
    verdict.hash = world.trace.hash();
    verdict.counts = world.counts;
    verdict.counts["calls on files"] = world.calls;
    verdict.struck = world.struck;
    verdict.ended = world.now();
    return verdict;
}

}  // namespace

Verdict run_seed(std::uint64_t seed, const PlanRange& range, std::function<void(const std::string&)> sink,
                 const std::string& calls_of) {
    Simulation simulation{seed, plan_of(seed, range), std::move(sink)};
    simulation.world().calls_of = calls_of;
    return verdict_of(seed, simulation, [&] { simulation.run(); });
}

Verdict run_months(std::uint64_t seed, std::uint64_t rounds) {
    Simulation simulation{seed, plan_of_months(), {}};
    return verdict_of(seed, simulation, [&] { simulation.run_months(rounds); });
}

}  // namespace anel::simulation

// Injects random faults during the fault phase, and records their lasting effects so that heal() can undo them.
#include <format>

#include "tests/simulation/simulation.hpp"
#include "tests/simulation/system/power_cut.hpp"

namespace anel::simulation {

using namespace std::chrono_literals;

void Simulation::repeat_fault(Duration mean, std::function<void()> strike) {
    if (mean.count() == 0) return;
    world_.events.after(world_.random.between(0us, mean * 2), [this, mean, strike = std::move(strike)] {
        if (!world_.faults) return;
        strike();
        repeat_fault(mean, strike);
    });
}

void Simulation::begin_faults() {
    const auto& plan = world_.plan;
    repeat_fault(plan.crash_mean, [this] { crash_one(); });
    repeat_fault(plan.pause_mean, [this] { pause_one(); });
    repeat_fault(plan.leave_mean, [this] { any_host().arrive(LeaveAsked{}); });
    repeat_fault(plan.hunt_mean, [this] { hunt(world_.random.between(3, 8)); });
    repeat_fault(plan.storm_mean, [this] { storm(any_host(), world_.random.between(3, 12)); });
    repeat_fault(plan.all_killed_mean, [this] { kill_all(); });
    repeat_fault(plan.second_process_mean, [this] { start_second_process(); });
    repeat_fault(plan.wall_jump_mean, [this] { any_host().jump_wall(); });
    repeat_fault(plan.power_cut_mean, [this] { cut_power(cluster_.any_station()); });
    repeat_fault(plan.pages_lost_mean, [this] { lose_pages(cluster_.any_station()); });
    repeat_fault(plan.partition_mean, [this] { part(); });
    repeat_fault(plan.link_reset_mean, [this] { network_.reset_some_link(); });
    repeat_fault(plan.deaf_mean, [this] { deafen_one(); });
    repeat_fault(plan.stale_control_mean, [this] { network_.repeat_stale_control(); });
    repeat_fault(plan.disk_full_mean, [this] { fill_disk(); });
    repeat_fault(plan.disk_hangs_mean, [this] { any_host().hang_disk(); });
    repeat_fault(plan.no_descriptors_mean, [this] { use_up_descriptors(); });
    repeat_fault(plan.log_away_mean, [this] { take_log_away(); });
    repeat_fault(plan.leap_mean, [this] {
        const auto leap_us = static_cast<std::int64_t>(world_.random.below(static_cast<std::uint64_t>(day_us)));
        world_.leaps_us += leap_us;
        for (auto& host : hosts_) host->leap(leap_us);
        for (auto& host : seconds_) host->leap(leap_us);
    });
    repeat_fault(plan.prune_mean, [this] { operator_.prune(); });
    repeat_fault(plan.compress_mean, [this] { operator_.compress(); });
    repeat_fault(plan.remove_mean, [this] { operator_.remove_oldest_file(); });
    repeat_fault(plan.append_mean, [this] { operator_.append_to_output(); });
    repeat_fault(plan.verify_mean, [this] { operator_.verify(); });
    repeat_fault(plan.backup_mean, [this] { operator_.back_up(); });
    repeat_fault(plan.snapshot_mean, [this] { operator_.take_snapshot(); });
    repeat_fault(plan.restore_mean, [this] { operator_.restore(); });
    repeat_fault(plan.migrate_mean, [this] { operator_.migrate(); });
    repeat_fault(plan.client_crash_mean, [this] {
        if (rival_ && world_.random.chance(0.3)) rival_->become_copy_of(*clients_.front());
        else if (!clients_.empty()) world_.random.pick(clients_)->crash();
    });
    repeat_fault(plan.failover_mean, [this] {
        if (!clients_.empty()) world_.random.pick(clients_)->fail_over();
    });
    // Whoever is down comes back some time, whatever took it down.
    repeat_fault(50ms, [this] {
        for (auto& host : hosts_) {
            if (!host->started() && world_.random.chance(0.2)) host->start();
        }
    });
}

void Simulation::crash_one() {
    auto& host = any_host();
    if (!host.started()) return;
    world_.strike(Fault::killed);
    host.kill("killed");
    if (world_.random.chance(0.3)) host.start();
}

void Simulation::pause_one() {
    world_.strike(Fault::frozen);
    const bool is_long = world_.random.chance(world_.plan.long_pause);
    any_host().freeze(is_long ? world_.random.between(1s, Duration{4s})
                              : world_.random.between(100us, world_.plan.pause_max));
}

/// Kills whoever holds the token or starts one, again and again, as soon as the others have made do without it.
void Simulation::hunt(std::uint64_t left) {
    if (left == 0 || !world_.faults) return;
    for (auto& host : hosts_) {
        if (!host->alive() || host->frozen()) continue;
        const auto status = host->node()->status();
        const bool coordinates =
            status.view && status.view->coordinator == host->node_id() && status.phase == Phase::entering;
        if (!status.holder && !coordinates) continue;
        world_.strike(Fault::holders_hunted);
        host->kill("hunted");
        if (world_.random.chance(0.5)) host->start();
        break;
    }
    world_.events.after(world_.random.between(1ms, 400ms), [this, left] { hunt(left - 1); });
}

void Simulation::storm(Host& host, std::uint64_t left) {
    if (left == 0 || !world_.faults) return;
    world_.strike(Fault::restart_storm);
    host.kill("a storm of restarts");
    host.start();
    world_.events.after(world_.random.between(1ms, 60ms), [this, &host, left] { storm(host, left - 1); });
}

void Simulation::kill_all() {
    world_.strike(Fault::all_killed);
    for (auto& host : hosts_) host->kill("all are killed");
    for (auto& host : seconds_) host->kill("all are killed");
}

/// A second process with the id of a node: an operator's mistake, or a container that was believed dead.
void Simulation::start_second_process() {
    auto& second = *world_.random.pick(seconds_);
    if (second.started() || cluster_.has_log()) return;
    world_.strike(Fault::second_process);
    second.start();
    world_.events.after(world_.random.between(10ms, 2000ms), [&second] { second.kill("one of an id is enough"); });
}

void Simulation::deafen_one() {
    const NodeId node{world_.random.below(hosts_.size())};
    world_.strike(Fault::link_deaf);
    world_.tell([&] { return std::format("no link of node {} stands", node.value); });
    network_.deafen(node);
    world_.events.after(world_.random.between(10ms, 3000ms), [this] { network_.heal_links(); });
}

void Simulation::cut_power(Station& station) {
    const bool is_shared = &station == &cluster_.stations.front();
    if (station.is_closed || (is_shared && cluster_.has_log())) return;
    const bool keeps_boot_id = world_.random.chance(world_.plan.keeps_boot_id);
    world_.strike(keeps_boot_id ? Fault::volume_lost : Fault::power_cut);
    world_.tell([&] {
        if (keeps_boot_id) return "the volume of " + station.path + " is lost, and mounted again";
        return is_shared ? "the power goes" : "the power of " + station.path + " goes";
    });
    cluster_.kernel.kill_all(station, "power cut");
    if (is_shared) network_.power_cut();
    if (!keeps_boot_id) ++station.boots;
    const PowerCut cut{cluster_.kernel.disk.current(station.path)};
    const auto outcome = cut.at_random([this](std::size_t limit) { return world_.random.below(limit); });
    for (std::size_t at = 0; at < outcome.size(); ++at) {
        const auto& doubt = cut.doubts()[at];
        if (outcome[at] == doubt.newest) continue;
        world_.strike(doubt.kind == PowerCut::Doubt::Kind::name ? Fault::name_lost : Fault::bytes_lost);
    }
    cluster_.kernel.disk.put(station.path, cut.image(outcome), Disk::Identities::same);
    station.folder->reread(Judge::Cause::power_cut);
}

void Simulation::lose_pages(Station& station) {
    if (station.is_closed || (&station == &cluster_.stations.front() && cluster_.has_log())) return;
    auto& random = world_.random;
    // All pages, those with the words, all others, or any.
    const auto some_pages = [&random](std::uint64_t kind) {
        return [&random, kind](const SimFile&, std::size_t sector) {
            return kind == 0 || (kind == 3 ? random.chance(0.5) : (kind == 1) == (sector == 0));
        };
    };
    auto& disk = cluster_.kernel.disk;
    if (random.chance(0.5)) disk.write_back(station.data(), some_pages(random.between(1, 3)));
    if (disk.fail_write_back(station.data(), some_pages(random.below(4)))) {
        world_.strike(Fault::write_back_failed);
        for (auto* program : cluster_.kernel.programs_on(station)) program->outlived_failed_write = true;
        world_.tell([&] { return "the disk of " + station.path + " refuses a write-back"; });
    }
    // Also those of a sync that has failed, and perhaps only after other nodes have started and read them.
    for (auto times = random.between(1, 3); times > 0; --times) {
        const auto delay = random.chance(0.5) ? 0us : random.between(0us, 500ms);
        world_.events.after(delay, [this, &station] { evict(station, world_.random.chance(0.5) ? 1 : 0.5); });
    }
}

void Simulation::evict(Station& station, double share) {
    if (!world_.faults || station.is_closed) return;
    const auto is_chosen = [&](const SimFile&, std::size_t) { return world_.random.chance(share); };
    if (cluster_.kernel.disk.evict(station.data(), is_chosen)) pages_evicted(station);
}

void Simulation::pages_evicted(Station& station) {
    world_.strike(Fault::page_evicted);
    world_.tell([&] { return "unwritten pages of " + station.path + " are evicted"; });
    station.has_lost_pages = true;
    station.folder->lost_pages();
    // Those that run may end now. Any process that starts later has no such excuse.
    for (auto* program : cluster_.kernel.programs_on(station)) program->met_error = true;
}

void Simulation::part() {
    const bool one_way = world_.random.chance(0.3);
    world_.strike(one_way ? Fault::one_way_partition : Fault::partition);
    std::vector<NodeId> here;
    std::vector<NodeId> there;
    for (std::uint64_t id = 0; id < hosts_.size(); ++id)
        (world_.random.chance(0.5) ? here : there).push_back(NodeId{id});
    for (const auto one : here) {
        for (const auto other : there) {
            if (world_.random.chance(0.1)) continue;
            network_.cut(one, other);
            if (!one_way) network_.cut(other, one);
        }
    }
    world_.tell([&] {
        return std::format("{} partition: {} nodes here, {} there", one_way ? "one-way" : "full", here.size(),
                           there.size());
    });
    world_.events.after(world_.random.between(1ms, 2000ms), [this] { network_.heal(); });
}

void Simulation::fill_disk() {
    auto& station = cluster_.any_station();
    station.is_disk_full = true;
    world_.tell([&] { return std::format("the disk of {} is full", station.path); });
    world_.events.after(world_.random.between(1ms, 1000ms), [&station] { station.is_disk_full = false; });
}

/// For less than the three seconds that a node waits for one.
void Simulation::use_up_descriptors() {
    auto& until = cluster_.any_station().without_descriptors_until;
    if (until + 100ms < world_.now()) until = world_.now() + world_.random.between(1ms, 500ms);
}

void Simulation::take_log_away() {
    if (!cluster_.has_log()) return;
    world_.strike(Fault::ledger_away);
    cluster_.servers.away_until = world_.now() + world_.random.between(10ms, world_.random.chance(0.2) ? 7s : 1s);
}

}  // namespace anel::simulation

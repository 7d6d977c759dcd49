// The simulated operator restores backups, migrates ledgers, and applies the fixes that nodes suggest in fatal errors.
#include <format>

#include "store/backup/migrate.hpp"
#include "tests/simulation/faults/operator.hpp"

namespace anel::simulation {

using namespace std::chrono_literals;

namespace {

/// `anel repair`, which must succeed unless it is killed.
void run_repair(Kernel& kernel, const std::string& folder, RepairMode mode) {
    RepairOptions options;
    options.folder = folder;
    options.mode = mode;
    const auto report = repair(options);
    kernel.check_alive();
    if (!report) throw Violation{"S6: a repair fails without a cause: " + report.error().message()};
}

}  // namespace

bool Operator::is_busy() const {
    return std::ranges::any_of(cluster_.stations, &Machine::is_closed) ||
           (cluster_.has_log() && !cluster_.servers.start);
}

void Operator::close(Station& station) {
    station.is_closed = true;
    ++station.closings;
    // Readers keep running.
    for (auto* program : kernel_.programs_on(station)) {
        if (!program->name.starts_with("reader")) kernel_.kill(*program, "the operator stops it");
    }
}

void Operator::run_offline(const std::string& name, Station& station, const std::function<void()>& command,
                           const std::function<void()>& afterwards) {
    const auto is_done = std::make_shared<bool>(false);
    const auto run = [command, is_done] {
        command();
        *is_done = true;
    };
    kernel_.spawn(name, station, Program::Role::offline, run, [=, this, &station] {
        world_.events.after(1ms, [=, this, &station] {
            if (*is_done) afterwards();
            else run_offline(name, station, command, afterwards);
        });
    });
}

void Operator::restore() {
    if (is_busy()) return;
    if (cluster_.has_log()) return put_log_back();
    if (!backups_.empty() && world_.random.chance(0.5)) return restore_backup();
    if (!snapshot_.empty()) restore_snapshot();
}

void Operator::restore_backup() {
    auto& station = cluster_.stations.front();
    world_.strike(Fault::backup_restored);
    world_.tell([] { return "a backup is restored"; });
    close(station);
    history_ends_();
    kernel_.disk.put(station.data(), world_.random.pick(backups_), Disk::Identities::fresh);
    const auto adopt = [this, &station] { run_repair(kernel_, station.data(), RepairMode::adopt); };
    run_offline("repair", station, adopt, [&station] {
        station.folder->reread(Judge::Cause::operator_);
        station.is_closed = false;
    });
}

void Operator::restore_snapshot() {
    world_.strike(Fault::snapshot_restored);
    put_machine_back(cluster_.stations.front());
    history_ends_();
}

void Operator::put_machine_back(Station& station) {
    world_.tell([&] { return std::format("{} is put back to its snapshot", station.path); });
    kernel_.kill_all(station, "its machine is put back");
    if (world_.random.chance(0.5)) ++station.boots;
    kernel_.disk.put(station.data(), snapshot_.at(station.path), Disk::Identities::same);
    station.folder->reread(Judge::Cause::operator_);
}

/// Some machines go back with the servers. The nodes of the others keep running, or sleep through it.
void Operator::put_log_back() {
    if (log_went_back_ || !snapshot_.contains(cluster_.stations.back().path)) return;
    log_went_back_ = true;
    world_.strike(Fault::log_put_back);
    world_.tell([&] { return std::format("the log is put back to {} entries", snapshot_entries_); });
    cluster_.log.read_new_entries();
    wake_at_entries_ = cluster_.servers.entries.size();
    cluster_.servers.go_back(snapshot_entries_);
    cluster_.log.reread();
    for (const auto node : world_.nodes) {
        auto& station = cluster_.station_of(node);
        if (world_.random.chance(0.6)) {
            put_machine_back(station);
            continue;
        }
        const bool sleeps = world_.random.chance(0.7);
        for (auto* program : kernel_.programs_on(station)) {
            program->knows_lost_rounds = true;
            if (!sleeps || program->role != Program::Role::node) continue;
            kernel_.freeze(*program, world_.random.between(1s, 4s));
            sleepers_.push_back(program);
        }
    }
    history_ends_();
}

void Operator::log_has_grown() {
    if (cluster_.servers.entries.size() != wake_at_entries_) return;
    for (auto* program : std::exchange(sleepers_, {})) {
        if (!program->is_dead) world_.strike(Fault::sleeper_met_other_log);
        kernel_.thaw(*program);
    }
}

void Operator::migrate() {
    auto& source = cluster_.stations.front();
    if (cluster_.has_log() || is_busy() || cluster_.judge.newest() == Round{}) return;
    world_.strike(Fault::migrated);
    close(source);
    std::vector<std::filesystem::path> targets;
    for (std::size_t number = 1; number < cluster_.stations.size(); ++number) {
        targets.emplace_back(cluster_.stations[number].data());
    }
    const auto move = [this, &source, targets] {
        const auto report = anel::migrate(source.data(), targets);
        kernel_.check_alive();
        // An earlier run may have been killed when it had done everything.
        if (!report && report.error().message().find("was moved by anel migrate") == std::string::npos) {
            throw Violation{"S6: a migration fails without a cause: " + report.error().message()};
        }
        start_old_folder(source.data());
    };
    run_offline("migrate", source, move, [this, &source] {
        auto& judge = cluster_.judge;
        source.folder->reread(Judge::Cause::power_cut);  // the copies have exactly its complete records
        judge.migrated();
        cluster_.log.begins_after(judge.newest_hash(), source.folder->newest_file());
        world_.plan.use_log();
        source.is_closed = false;
        nodes_moved_();
    });
}

void Operator::follow_hint(Station& station, const Error& error) {
    const auto says = [&](std::string_view words) { return error.message().find(words) != std::string::npos; };
    const auto soon = [&](std::function<void()> hint) {
        station.is_closed = true;
        world_.events.after(world_.random.between(1ms, 100ms), [this, &station, work = std::move(hint)] {
            close(station);
            work();
        });
    };
    const auto open = [&station] { station.is_closed = false; };
    if (cluster_.has_log() && says("was interrupted: stop all nodes and run anel repair")) {
        // A node that takes over the copy of a migration runs a repair, and may be killed in it.
        const auto mend = [this, &station] { run_repair(kernel_, station.data(), RepairMode::rewrite); };
        return soon([=, this, &station] { run_offline("repair", station, mend, open); });
    }
    if (!log_went_back_) throw Violation{"S6: a node ends without a cause: " + error.message()};
    world_.strike(Fault::node_told_restored);
    // Any other line asks to start the node again.
    if (!says("keep this node's folder") && !says("move it aside") && !says("anel reset")) return;
    soon([=, this, &station] {
        put_machine_back(station);
        open();
    });
}

}  // namespace anel::simulation

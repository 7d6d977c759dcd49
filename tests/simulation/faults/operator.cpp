#include "tests/simulation/faults/operator.hpp"

#include <format>

#include "ring/ledger/file_ledger.hpp"
#include "ring/ledger/output/removals.hpp"
#include "store/backup/backup.hpp"
#include "store/retention/compress.hpp"
#include "store/retention/prune.hpp"
#include "store/verify/verify.hpp"

namespace anel::simulation {

Operator::Operator(Cluster& cluster, std::function<void()> history_ends, std::function<void()> nodes_moved)
    : cluster_{cluster},
      world_{cluster.world},
      kernel_{cluster.kernel},
      history_ends_{std::move(history_ends)},
      nodes_moved_{std::move(nodes_moved)} {
    cluster.complain = [this](Station& station, const Error& error) { follow_hint(station, error); };
}

void Operator::run_tool(const std::string& name, const std::function<void(Station&)>& command,
                        const std::function<void(Station&)>& afterwards) {
    auto& station = cluster_.any_station();
    if (station.is_closed || !station.folder->is_in_use()) return;
    kernel_.spawn(
        name, station, Program::Role::tool, [command, &station] { command(station); },
        [afterwards, &station] {
            if (afterwards) afterwards(station);
        });
}

void Operator::remove_oldest_file() {
    run_tool("rm", [this](Station& station) {
        const auto finished = station.folder->rotated_files();
        if (finished.empty() || !station.folder->is_recovered()) return;
        const auto number = *finished.begin();
        // Without this, the file would be a gap, which `verify` and a restore rightly refuse.
        const auto accepted = open_to_read(station.data()).and_then([&](const OpenedLedger& ledger) {
            return record_removal(ledger.folders, number);
        });
        kernel_.check_alive();
        if (!accepted || !station.folder->is_recovered()) return;
        world_.strike(Fault::file_removed);
        cluster_.judge.removed(number);
        // At once and durably. Otherwise a power cut could bring back an older file and not a newer one.
        for (const auto& name : {rotated_name(number), temporary_archive_name(number), archive_name(number)}) {
            kernel_.disk.remove(station.data() + "/" + name);
        }
        world_.tell([&] { return std::format("rm removes file {} of {}", number, station.data()); });
    });
}

void Operator::append_to_output() {
    auto& station = cluster_.any_station();
    if (station.is_closed || !station.folder->is_in_use()) return;
    world_.strike(Fault::text_appended);
    world_.tell([&] { return "echo appends to the output.txt of " + station.path; });
    const auto text = std::string(world_.random.between(1, 300), FolderWatch::foreign_byte);
    kernel_.disk.append(station.data() + "/output.txt", text);
}

void Operator::run_retention(const std::string& name, const std::function<Result<void>(const std::string&)>& work) {
    auto& station = cluster_.any_station();
    // Also after a power cut, before any grant.
    if (station.is_closed || !station.folder->is_in_use()) return;
    const auto keep = [this, name, work, &station] {
        const auto done = work(station.data());
        kernel_.check_alive();
        if (done || kernel_.self().met_error || kernel_.self().met_full_disk) return;
        throw Violation{std::format("S6: {} fails without a cause: {}", name, done.error().message())};
    };
    kernel_.spawn(name, station, Program::Role::tool, keep, {});
}

void Operator::prune() {
    if (world_.plan.has_named_reader && !cluster_.reader_has_name) return;
    run_retention("prune", [this](const std::string& folder) {
        const bool is_of_node_0 = world_.any_node().value == 0;
        const PruneOptions options{.now_us = world_.true_wall_us() + (is_of_node_0 ? world_.plan.wrong_clock_us : 0)};
        return anel::prune(folder, options).transform([](const PruneReport&) {});
    });
}

void Operator::compress() {
    run_retention("compress", [this](const std::string& folder) -> Result<void> {
        Backoff backoff;
        const auto report = ANEL_TRY(compress_rotated(folder, backoff));
        if (!report.archived.empty()) world_.strike(Fault::archived);
        if (!report.failed.empty()) return std::unexpected{report.failed.begin()->second};
        return {};
    });
}

void Operator::verify() {
    run_tool("verify", [this](Station& station) {
        const bool may_be_torn = !station.folder->is_recovered() || station.has_lost_pages;
        const Round durable = cluster_.judge.durable();
        const auto report = verify_ledger(station.data());
        kernel_.check_alive();
        if (kernel_.self().met_error) return;
        // It gives up if it is frozen again and again while the journal is trimmed, and says so.
        if (!report && kernel_.self().freezes > 0 && report.error().cause.starts_with("the journal changes")) return;
        world_.strike(Fault::verified);
        if (report && !cluster_.has_log() && !report->failure && report->last_round < durable) {
            throw Violation{"S2: verify does not find rounds that were durable"};
        }
        if (report && (!report->difference || (may_be_torn && report->awaits_recovery))) return;
        throw Violation{"S6: verify finds fault with a sound ledger: " +
                        (report ? *report->difference : report.error().message())};
    });
}

void Operator::back_up() {
    const auto name = std::format("/backup{}", ++copies_);
    const auto make = [this, name](Station& station) {
        const auto target = station.path + name;
        const bool is_shared = !cluster_.has_log();
        const Round durable = cluster_.judge.durable();
        kernel_.disk.make_empty(target);
        const auto report = backup(station.data(), target);
        kernel_.check_alive();
        if (kernel_.self().met_error || kernel_.self().met_full_disk) return;
        if (!report) throw Violation{"S6: a backup fails without a cause: " + report.error().message()};
        if (!report->is_intact()) throw Violation{"S2: a backup of a sound ledger lacks something"};
        if (is_shared && report->last_round < durable) throw Violation{"S2: a backup lacks rounds that were durable"};
        world_.strike(Fault::backed_up);
        if (is_shared) backups_.push_back(kernel_.disk.image_of(target));
        start_old_folder(target);
    };
    run_tool("backup", make, [this, name](Station& station) { kernel_.disk.remove(station.path + name); });
}

void Operator::start_old_folder(const std::string& path) {
    LedgerOptions options;
    options.folder = path;
    const auto opened = FileLedger::open(options);
    kernel_.check_alive();
    world_.strike(Fault::old_folder_started);
    if (!opened) return;
    // Outside of this process, which would have to wait for the ledger's threads while it unwinds.
    world_.events.after(Duration{0}, [path] { throw Violation{"S7: a node starts on the old folder " + path}; });
    kernel_.wait_for(this);
}

void Operator::take_snapshot() {
    if (is_busy() || log_went_back_ || (cluster_.has_log() && !cluster_.servers.start)) return;
    snapshot_.clear();
    for (auto& station : cluster_.stations) {
        const bool is_used = cluster_.has_log() != (&station == &cluster_.stations.front());
        if (is_used) snapshot_[station.path] = kernel_.disk.image_of(station.data());
    }
    snapshot_entries_ = cluster_.servers.entries.size();
    world_.tell([] { return "a snapshot is taken"; });
}

}  // namespace anel::simulation

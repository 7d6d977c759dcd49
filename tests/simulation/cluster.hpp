// The simulated machines, their data folders, and the servers of the replicated log.
#pragma once

#include <deque>

#include "tests/simulation/judge/folder_watch.hpp"
#include "tests/simulation/judge/log_watch.hpp"
#include "tests/simulation/system/servers.hpp"

namespace anel::simulation {

/// A machine, together with the watcher that reports changes in its data folder to the judge.
struct Station : Machine {
    std::optional<FolderWatch> folder{};
    bool has_lost_pages = false;  ///< while processes ran, so its output may have holes until a checkpoint or a start
    std::uint64_t closings = 0;   ///< how often the operator has begun to work on its folder
};

struct Cluster {
    explicit Cluster(World& the_world) : world{the_world} {}

    World& world;
    Kernel kernel{world};
    Judge judge{world};
    Servers servers{world, kernel};
    LogWatch log{judge, servers.entries};
    /// The first one has the folder that all nodes share. With a log, each node has one of the others.
    std::deque<Station> stations{};

    // The register of nodes.
    std::set<Process> living{};
    std::function<void()> registered{};
    std::uint64_t beats = 0;

    bool reader_has_name = false;

    /// A node ends or does not start, and its disk gave it no reason. Throws, unless the operator did.
    std::function<void(Station&, const Error&)> complain{};

    [[nodiscard]] bool has_log() const { return world.plan.config.remote_ledger; }
    [[nodiscard]] Station& station_of(NodeId node) { return stations.at(has_log() ? node.value + 1 : 0); }
    [[nodiscard]] Station& any_station() { return station_of(world.any_node()); }
};

}  // namespace anel::simulation

// Builds one simulated world from a seed, runs its phases, and reports any violation.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/clients/client.hpp"
#include "tests/simulation/clients/keyed_client.hpp"
#include "tests/simulation/clients/reader.hpp"
#include "tests/simulation/clients/text_client.hpp"
#include "tests/simulation/faults/hostile_client.hpp"
#include "tests/simulation/faults/operator.hpp"
#include "tests/simulation/host.hpp"

namespace anel::simulation {

struct Verdict {
    std::uint64_t seed = 0;
    std::string broken;  ///< empty: every promise was kept
    std::uint64_t hash = 0;
    Counts counts;
    FaultCounts struck{};
    SimTime ended{0};
    [[nodiscard]] bool ok() const { return broken.empty(); }
};

class Simulation {
public:
    Simulation(std::uint64_t seed, const Plan& plan, std::function<void(const std::string&)> sink);
    Simulation(const Simulation&) = delete;
    Simulation& operator=(const Simulation&) = delete;
    ~Simulation() { cluster_.kernel.shut_down(); }
    void run();
    /// One epoch of so many rounds: what a node keeps, reads at its start, and leaves on the volume stays bounded.
    void run_months(std::uint64_t rounds);
    [[nodiscard]] World& world() { return world_; }

private:
    friend class Storyteller;  // stories.cpp: plays by hand what the phases leave to chance

    void add_station(const std::string& path);
    /// Clients begin anew, because the operator may have taken back what they were acked.
    void end_history();
    void run_until(SimTime end);
    void fault_phase();
    void start_whole_ring();
    void heal();
    void remove_some();
    void liveness_phase();
    void idle_phase();
    void reading_phase();
    /// All is quiet: nodes and folders have what was decided.
    void check_agreement();
    void check_bounds();
    [[nodiscard]] bool all_done() const;
    [[nodiscard]] std::string describe_stuck() const;

    // slow_disk.cpp
    void run_slow_disk();
    /// Starts a client that sends one message.
    void add_visitor(std::string_view prefix);
    /// For a while, each client of the plan sends one message after the other, and must never wait longer than `bound`.
    void expect_acks(std::string_view after, Duration bound);

    // Faults (faults.cpp): each comes again and again at random times around its mean, while the phase lasts.
    void begin_faults();
    void repeat_fault(Duration mean, std::function<void()> strike);
    void crash_one();
    void pause_one();
    void hunt(std::uint64_t left);
    void storm(Host& host, std::uint64_t left);
    void kill_all();
    void start_second_process();
    void deafen_one();
    void cut_power(Station& station);
    void lose_pages(Station& station);
    void pages_evicted(Station& station);
    /// @param share  of the pages that could not be written
    void evict(Station& station, double share);
    void part();
    void fill_disk();
    void use_up_descriptors();
    void take_log_away();
    [[nodiscard]] Host& any_host() { return *hosts_[world_.random.below(hosts_.size())]; }

    World world_;
    Cluster cluster_{world_};
    Judge& judge_{cluster_.judge};
    Network network_;
    ClientNetwork client_network_;
    /// Whoever hears what is sent to a node; with two processes of one id, either.
    [[nodiscard]] Process process_at(NodeId node);
    [[nodiscard]] Host& host_of(Process process);

    std::vector<std::unique_ptr<Host>> hosts_;
    std::vector<std::unique_ptr<Host>> seconds_;  ///< second processes of an id
    std::vector<std::unique_ptr<Client>> clients_;
    std::vector<std::unique_ptr<TextClient>> text_clients_;
    std::vector<std::unique_ptr<KeyedClient>> keyed_clients_;
    std::unique_ptr<Client> rival_;
    std::vector<std::unique_ptr<Reader>> readers_;
    HostileClient hostile_client_;
    Operator operator_;
};

[[nodiscard]] Verdict run_months(std::uint64_t seed, std::uint64_t rounds);
/// @param calls_of  the process whose calls on files the trace shows
[[nodiscard]] Verdict run_seed(std::uint64_t seed, const PlanRange& range,
                               std::function<void(const std::string&)> sink = {}, const std::string& calls_of = {});

}  // namespace anel::simulation

// The simulated process that runs one node. Like aneld, it uses the real core, driver and ledger, but its network and
// register are simulated. It can be frozen, paused, killed and restarted.
#pragma once

#include <deque>
#include <functional>
#include <optional>

#include "ring/driver/driver.hpp"
#include "ring/ledger/output_settings.hpp"
#include "tests/simulation/client_network.hpp"
#include "tests/simulation/cluster.hpp"
#include "tests/simulation/judge/strict_watch.hpp"
#include "tests/simulation/network.hpp"

namespace anel::simulation {

class Host final : Driver::Host {
public:
    Host(Cluster& cluster, Process self, Network& network, ClientNetwork& client_network);
    Host(const Host&) = delete;
    Host& operator=(const Host&) = delete;
    ~Host() override;

    void start();
    /// The process ends for good.
    void remove();
    /// The process ends as by SIGKILL.
    void kill(std::string_view why);
    /// SIGSTOP for so long.
    void freeze(Duration length);
    void thaw();
    /// The node finds that its own disk has hung, and pauses.
    void hang_disk();
    /// So much time passes at once, by the wall clock.
    void leap(std::int64_t us) { clock_.wall_offset_us += us; }
    /// Somebody sets the wall clock.
    void jump_wall();
    void arrive(Input input);
    /// Another node has registered.
    void register_changed();

    [[nodiscard]] NodeId node_id() const { return node_id_; }
    /// Whether there is a process. It may still be reading the ledger.
    [[nodiscard]] bool started() const { return program_ != nullptr; }
    [[nodiscard]] bool alive() const { return node_.has_value(); }
    [[nodiscard]] bool removed() const { return removed_; }
    [[nodiscard]] bool frozen() const { return started() && program_->is_frozen; }
    /// Counts the starts; names one life.
    [[nodiscard]] std::optional<std::uint64_t> life() const;
    [[nodiscard]] const std::optional<Node>& node() const { return node_; }
    /// How many records it had to read when it started.
    [[nodiscard]] std::size_t rounds_read() const { return rounds_read_; }

private:
    struct Clock {
        std::int64_t offset_us = 0;
        std::int64_t drift_ppm = 0;
        std::int64_t wall_offset_us = 0;
        [[nodiscard]] Moment read(SimTime now) const;
        [[nodiscard]] SimTime when(Instant instant) const;
    };
    struct OpenLedger;

    // host.cpp: the main thread
    void set_clock();
    /// What this node is given. It may not be what its ledger stores.
    [[nodiscard]] OutputSettings given_settings() const;
    void live();
    Result<void> run_cycle();
    Actions step_core(const Input& input) override;
    /// Leaves the ring as aneld does when its own disk is full or has hung. The process restarts a while later.
    void pause();
    void ended();
    /// The ledger has an error, and the process ends.
    [[noreturn]] void end(const Error& error);
    /// What a node says counts only as long as the operator has not taken back what it knows.
    [[nodiscard]] bool is_judged() const { return !program_->knows_lost_rounds; }

    // host_actions.cpp
    ActionOutcome perform(Action& action) override;
    void perform_send(const SendControl& send);
    void perform_link(SendLink& send);
    [[nodiscard]] LivingNodes living_nodes() const;

    // host_ledger.cpp
    Result<History> open_ledger();
    void start_driver();
    Result<void> open_folder();
    Result<void> open_log();
    void close_ledger();
    Result<void> check_folder() override;
    /// Receives what the ledger's threads deliver.
    void take_answer(Result<Input> answer);
    void note_answer(const Input& answer);

    Cluster& cluster_;
    World& world_;
    Kernel& kernel_;
    Judge& judge_;
    Process self_;
    NodeId node_id_;
    Network& network_;
    ClientNetwork& client_network_;

    // Of one life.
    Program* program_ = nullptr;
    Station* station_ = nullptr;
    std::unique_ptr<OpenLedger> ledger_;
    std::optional<Node> node_;
    StrictWatch strict_watch_;
    Incarnation incarnation_;
    Clock clock_;
    std::optional<Driver> driver_;
    std::deque<Input> inbox_;
    bool has_answers_ = false;
    bool is_disk_hung_ = false;
    std::optional<SimTime> paused_until_;
    std::size_t rounds_read_ = 0;

    std::uint64_t life_ = 0;
    bool removed_ = false;
    SimTime instant_{0};
    std::uint64_t inputs_this_instant_ = 0;
};

}  // namespace anel::simulation

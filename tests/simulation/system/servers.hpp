// Simulates the servers of a replicated log. An append may be lost, delayed or duplicated, or lose its ack. The servers
// may be down, ignore one node, or be rolled back to a snapshot.
#pragma once

#include "store/replication/engine.hpp"
#include "tests/simulation/system/kernel.hpp"

namespace anel::simulation {

class Servers {
public:
    Servers(World& world, Kernel& kernel) : world_{world}, kernel_{kernel} {}

    std::optional<LogStart> start;  ///< none: there is no log yet
    std::vector<Blob> entries;
    SimTime away_until{0};
    std::function<void()> appended;

    /// For the process that calls.
    [[nodiscard]] std::unique_ptr<ReplicatedLog> connect();
    /// Only so many entries are left, and all connections have ended.
    void go_back(std::size_t length);
    /// The node that has had no answer gets one.
    void answer_at_last();

private:
    class Line;
    /// @param after  none: wherever the log ends   @return whether it was taken
    bool take(const Blob& entry, std::optional<std::uint64_t> after);

    World& world_;
    Kernel& kernel_;
    std::uint64_t syncing_ = 0;  ///< entries that slow servers have accepted, and not stored yet
    SimTime synced_at_{0};       ///< of the last of them
    std::uint64_t restarts_ = 0;
    enum class Silence { not_yet, now, over } silence_ = Silence::not_yet;  ///< once, so that some node can go on
};

}  // namespace anel::simulation

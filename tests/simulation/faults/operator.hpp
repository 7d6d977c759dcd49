// A simulated operator, who runs the real commands at random times and follows the hints in nodes' fatal errors.
#pragma once

#include "common/files/io/system_calls.hpp"
#include "tests/simulation/cluster.hpp"

namespace anel::simulation {

class Operator {
public:
    /// @param history_ends  acked messages may be taken back now, so clients have to begin anew
    /// @param nodes_moved   they have other folders from now on
    Operator(Cluster& cluster, std::function<void()> history_ends, std::function<void()> nodes_moved);

    // --- beside a ring that runs (operator.cpp) --------------------------------------------------
    void remove_oldest_file();
    /// As `echo >> output.txt` does.
    void append_to_output();
    /// These two are the work of a thread in each node. Any number of them may run at once.
    void prune();
    void compress();
    void verify();
    void back_up();
    /// Of all disks and the log, at one moment.
    void take_snapshot();

    // --- what stops nodes (operator_restores.cpp) ------------------------------------------------
    /// Puts a backup or a snapshot back, if there is one.
    void restore();
    /// Moves the ring from its shared folder to a log.
    void migrate();
    /// Whether it is in the middle of one of the two, or the log of a migration is not made yet.
    [[nodiscard]] bool is_busy() const;
    /// Wakes a node that has slept while the log was put back, if it is as long now as it was then.
    void log_has_grown();

private:
    /// Runs a command beside the nodes, if their folder is in order. It may be killed.
    void run_tool(const std::string& name, const std::function<void(Station&)>& command,
                  const std::function<void(Station&)>& afterwards = {});
    void run_retention(const std::string& name, const std::function<Result<void>(const std::string&)>& work);
    /// Runs a command again and again until it was not killed.
    void run_offline(const std::string& name, Station& station, const std::function<void()>& command,
                     const std::function<void()>& afterwards);
    /// A node must refuse to start on this folder.
    void start_old_folder(const std::string& path);
    void close(Station& station);
    void restore_backup();
    void restore_snapshot();
    void put_log_back();
    void put_machine_back(Station& station);
    void follow_hint(Station& station, const Error& error);

    Cluster& cluster_;
    World& world_;
    Kernel& kernel_;
    std::function<void()> history_ends_;
    std::function<void()> nodes_moved_;
    std::uint64_t copies_ = 0;
    std::vector<SharedFile> backups_;
    std::map<std::string, SharedFile> snapshot_;  ///< by machine
    std::size_t snapshot_entries_ = 0;
    bool log_went_back_ = false;
    std::size_t wake_at_entries_ = 0;
    std::vector<Program*> sleepers_;
};

}  // namespace anel::simulation

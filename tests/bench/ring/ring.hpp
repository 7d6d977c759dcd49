// The ring that a bench measures: processes on this machine with a folder of their own, or nodes that run already.
#pragma once

#include <chrono>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "anel/options.hpp"
#include "ring/tools/cli/commands.hpp"
#include "ring/tools/up/local_ring.hpp"
#include "tests/bench/ring/options.hpp"

namespace anel::bench_ring {

using command::Children;
using command::LocalRing;
using command::signalled;
using command::sleep_for;

class Ring {
public:
    explicit Ring(const Options& options) : options_{options} {}

    /// Makes the folder. @return what is wrong with the options, in words, or nothing.
    [[nodiscard]] std::string prepare();
    /// Starts the nodes and waits until all take pushes. @return an error in words, or nothing.
    [[nodiscard]] std::string start();
    /// Whether the nodes are our own processes, whose output can be verified, and not those of --to.
    [[nodiscard]] bool ours() const { return options_.to.empty(); }
    [[nodiscard]] bool wait_whole();
    [[nodiscard]] std::string start_node(std::uint64_t node);
    /// Sends a signal to a node. SIGKILL and SIGTERM allow it to end.
    void signal_node(pid_t pid, int signal);
    /// Stops the nodes. @return whether each has ended as it was asked to.
    [[nodiscard]] bool stop();
    /// Runs `anel verify` on the output, in a process of its own.
    [[nodiscard]] bool verify();
    /// Removes the rotated files of the output. Under full load the output grows by gigabytes a minute, and
    /// the ring goes on without its oldest files.
    void remove_rotated_output();
    /// Deletes the folder if it is our own.
    void tidy();

    /// The options of client `number`. @param all_nodes  it may change to any node; otherwise it stays with one.
    [[nodiscard]] client::Options client_options(std::uint64_t number, bool all_nodes) const;
    /// The node that says it holds the token. @return none if no node says so.
    [[nodiscard]] std::optional<std::uint64_t> holder() const;
    /// @return 0 if the node does not run.
    [[nodiscard]] pid_t pid_of(std::uint64_t node) const;
    [[nodiscard]] std::vector<pid_t> pids() const;
    void reap() {
        children_.reap([](const Children::Child&) {});
    }
    [[nodiscard]] std::vector<std::string> addresses() const;

private:
    [[nodiscard]] std::filesystem::path data() const { return folder_ / "data"; }

    const Options& options_;
    Children children_;
    std::map<pid_t, std::string> asked_endings_;  ///< in the words of Children::Child::ending
    std::optional<LocalRing> processes_;
    std::filesystem::path folder_;
    bool own_folder_ = false;
};

}  // namespace anel::bench_ring

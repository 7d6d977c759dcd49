// A ring of `aneld` processes on loopback, for `anel up` and the bench (tests/bench/ring).
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <string>

#include "ring/tools/up/children.hpp"

namespace anel::command {

/// The folder of the running program, where `aneld` is, too. Empty: it cannot be found.
[[nodiscard]] std::filesystem::path program_folder();

class LocalRing {
public:
    struct Options {
        std::uint64_t nodes = 5;
        std::uint64_t base_port = 5000;    ///< client port of node 0; the others follow
        std::uint64_t http_base_port = 0;  ///< status page of node 0; the others follow; 0: none
        std::uint64_t feed_base_port = 0;  ///< the same for the feeds
        std::string format{};              ///< of a new ledger; empty: as the environment says
        std::filesystem::path data{};
        std::filesystem::path logs{};
        std::uint64_t linger_ms = 0;
        std::uint64_t output_bytes = 0;  ///< size of a file of the output; 0: as the environment says
    };
    LocalRing(Options options, Children& children) : options_{std::move(options)}, children_{children} {}

    /// What is wrong with the options, for people; empty: nothing. This includes a port that another program uses.
    [[nodiscard]] static std::string problem_of(const Options& options);
    /// @return an error for people; empty: all nodes were started.
    [[nodiscard]] std::string start();
    [[nodiscard]] std::string start_node(std::uint64_t node);
    /// Waits until every node takes pushes, a signal comes, no node is left, or the time is up. Calls `ended` for
    /// each child that ends meanwhile. @return whether all nodes take pushes.
    bool wait_serving(std::chrono::milliseconds timeout, const std::function<void(const Children::Child&)>& ended);
    /// "127.0.0.1:5000..5004"
    [[nodiscard]] std::string addresses() const;

private:
    Options options_;
    Children& children_;
};

}  // namespace anel::command

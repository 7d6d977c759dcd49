// Runs a ring of `aneld` processes on localhost, for `anel up`.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <set>
#include <string>

#include "ring/tools/up/children.hpp"

namespace anel::command {

/// Returns the folder that contains this program and `aneld`, or an empty path if it is unknown.
[[nodiscard]] std::filesystem::path program_folder();

class LocalRing {
public:
    struct Options {
        std::uint64_t nodes = 5;
        std::uint64_t base_port = 5000;    ///< the client port of node 0; node N uses base_port + N
        std::uint64_t http_base_port = 0;  ///< the status page port of node 0; 0 disables the pages
        std::uint64_t feed_base_port = 0;  ///< the feed port of node 0; 0 disables the feeds
        std::string format{};              ///< the format of a new ledger; if empty, taken from the environment
        std::filesystem::path data{};
        std::filesystem::path logs{};
        std::uint64_t linger_ms = 0;
        std::uint64_t output_bytes = 0;  ///< the rotation size; if 0, taken from the environment
        std::string mode{};              ///< if empty, taken from the environment
    };
    LocalRing(Options options, Children& children) : options_{std::move(options)}, children_{children} {}

    /// Validates the options and checks that the ports are free. Returns an error message or an empty string.
    [[nodiscard]] static std::string problem_of(const Options& options);
    /// Returns an error message, or an empty string on success.
    [[nodiscard]] std::string start();
    [[nodiscard]] std::string start_node(std::uint64_t node);
    /// Returns true once every node accepts pushes. Gives up on a signal, on timeout, or if all nodes exit. Calls
    /// `ended` for each child that exits in the meantime.
    bool wait_serving(std::chrono::milliseconds timeout, const std::function<void(const Children::Child&)>& ended);
    /// Returns the nodes' current warnings, each as a line that begins with "warning: ".
    [[nodiscard]] std::set<std::string> warnings() const;
    /// Returns the client addresses, for example "127.0.0.1:5000..5004".
    [[nodiscard]] std::string addresses() const;

private:
    Options options_;
    Children& children_;
};

}  // namespace anel::command

// Runs a ring of `aneld` processes on localhost, for `anel up`.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "programs/anel/up/children.hpp"

namespace anel::command {

/// Returns `port`, or prints a warning and returns 0 if it is taken.
/// @param otherwise  what it means that the port is taken   @param flag  the option that chooses the port
[[nodiscard]] std::uint64_t port_if_free(std::uint64_t port, std::string_view otherwise, std::string_view flag);

class LocalRing {
public:
    struct Options {
        std::uint64_t nodes = 5;
        std::uint64_t base_port = 5001;       ///< the client port of node 0; node N uses base_port + N
        std::uint64_t http_base_port = 8080;  ///< the status page port of node 0; 0 disables the pages
        std::uint64_t feed_base_port = 0;     ///< the feed port of node 0; 0 disables the feeds
        std::string format{};                 ///< the format of a new ledger
        std::filesystem::path data{};
        std::filesystem::path logs{};
        std::uint64_t hop_delay_ms = 0;
        std::string mode{};  ///< if empty, taken from the environment
    };
    LocalRing(Options options, Children& children);

    /// Validates the options and checks that the client and feed ports are free. Fails with `bad_configuration`.
    static Result<void> check(const Options& options);
    /// Fails like Children::start().
    Result<void> start();
    /// Returns true once every node accepts pushes. Gives up on a signal, on timeout, or if all nodes exit. Calls
    /// `ended` for each child that exits in the meantime.
    bool wait_serving(std::chrono::milliseconds timeout, const std::function<void(const Children::Child&)>& ended);
    /// Returns the nodes' current warnings.
    [[nodiscard]] std::set<std::string> warnings() const;
    /// Returns the client addresses, for example "127.0.0.1:5001..5005".
    [[nodiscard]] std::string addresses() const;
    /// Returns the link to the first status page, or an empty string if there is none.
    [[nodiscard]] std::string page() const;

private:
    Options options_;
    Children& children_;
    std::vector<std::uint64_t> page_ports_;  ///< 0 for a node without a status page
};

}  // namespace anel::command

#include "programs/anel/up/local_ring.hpp"

#include <format>
#include <span>
#include <thread>

#include "anel/options.hpp"
#include "common/base/print_error.hpp"
#include "common/base/try.hpp"
#include "common/os/address.hpp"
#include "common/protocol/limits.hpp"
#include "programs/anel/status/ask_nodes.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

/// Checks `nodes` consecutive ports, starting at `first`.
Result<void> check_ports(std::string_view flag, std::uint64_t first, std::uint64_t nodes) {
    constexpr std::uint64_t port_end = 65536;
    if (first == 0 || first > port_end - nodes) {
        return failure(ErrorCode::bad_configuration,
                       std::format("{} {}: {} consecutive ports between 1 and 65535 are needed", flag, first, nodes));
    }
    if (flag == "--http-base-port") return {};  // a node can do without its page
    for (std::uint64_t node = 0; node < nodes; ++node) {
        const auto port = static_cast<std::uint16_t>(first + node);
        const auto problem = listening_problem("localhost", port);
        if (problem.empty()) continue;
        return failure(ErrorCode::bad_configuration,
                       std::format("{} {}: node {} cannot use port {}: {}; ss -ltnp shows which program is using it",
                                   flag, first, node, port, problem));
    }
    return {};
}

}  // namespace

Result<void> LocalRing::check(const Options& options) {
    if (options.nodes == 0 || options.nodes > limits::nodes_max) {
        return failure(ErrorCode::bad_configuration,
                       std::format("invalid --nodes {}: must be between 1 and {}", options.nodes, limits::nodes_max));
    }
    std::vector<std::pair<const char*, std::uint64_t>> ranges{{"--base-port", options.base_port}};
    if (options.http_base_port != 0) ranges.emplace_back("--http-base-port", options.http_base_port);
    if (options.feed_base_port != 0) ranges.emplace_back("--feed-base-port", options.feed_base_port);
    for (auto range = ranges.begin(); range != ranges.end(); ++range) {
        const auto& [flag, first] = *range;
        for (const auto& [other_flag, other] : std::span{ranges.begin(), range}) {
            if (first >= other + options.nodes || other >= first + options.nodes) continue;
            return failure(ErrorCode::bad_configuration,
                           std::format("{} {}: its ports overlap those of {} {}; keep the two at least {} apart", flag,
                                       first, other_flag, other, options.nodes));
        }
        ANEL_TRY(check_ports(flag, first, options.nodes));
    }
    return {};
}

std::uint64_t port_if_free(std::uint64_t port, std::string_view otherwise, std::string_view flag) {
    const auto problem = port == 0 ? "" : listening_problem("localhost", static_cast<std::uint16_t>(port));
    if (problem.empty()) return port;
    print_error("anel up: warning: {}, because port {} cannot be used: {}; choose another with {}\n", otherwise, port,
                problem, flag);
    return 0;
}

LocalRing::LocalRing(Options options, Children& children)
    : options_{std::move(options)}, children_{children}, page_ports_(options_.nodes) {
    for (std::uint64_t node = 0; node < options_.nodes && options_.http_base_port != 0; ++node) {
        page_ports_[node] = port_if_free(options_.http_base_port + node,
                                         std::format("node {} has no status page", node), "--http-base-port");
    }
}

std::string LocalRing::page() const {
    for (const auto port : page_ports_) {
        if (port != 0) return std::format("http://127.0.0.1:{}/", port);
    }
    return {};
}

Result<void> LocalRing::start() {
    for (std::uint64_t node = 0; node < options_.nodes; ++node) {
        std::map<std::string, std::string> environment{
            {"ID", std::to_string(node)},
            {"PORT", std::to_string(options_.base_port + node)},
            {"CLUSTER_PORT", ""},  // use any free port, even if our own environment sets this variable
            {"ANEL_ADVERTISE", ""},
            {"ANEL_NODES_EXPECTED", std::to_string(options_.nodes)},
            {"ANEL_DATA", options_.data.string()},
            {"ANEL_FORMAT", options_.format},
            {"ANEL_HTTP_PORT", std::to_string(page_ports_[node])},
            {"ANEL_FEED_PORT", std::to_string(options_.feed_base_port == 0 ? 0 : options_.feed_base_port + node)},
            {"ANEL_HOP_DELAY_MS", std::to_string(options_.hop_delay_ms)}};
        if (!options_.mode.empty()) environment["ANEL_MODE"] = options_.mode;
        ANEL_TRY(children_.start({std::format("node {}", node),
                                  {(program_folder() / "aneld").string()},
                                  environment,
                                  options_.logs / std::format("node_{}.log", node)}));
    }
    return {};
}

bool LocalRing::wait_serving(std::chrono::milliseconds timeout,
                             const std::function<void(const Children::Child&)>& ended) {
    const auto nodes = client::parse_nodes(addresses());
    const auto until = std::chrono::steady_clock::now() + timeout;
    while (!signalled() && std::chrono::steady_clock::now() < until && children_.any_running("node")) {
        // Give the nodes time to start. If we hang up during a handshake, the node warns about a misconfigured client.
        if (health_of(ask_all(*nodes, 2000, {options_.data})) == Health::healthy) return true;
        std::this_thread::sleep_for(std::chrono::milliseconds{20});
        children_.reap(ended);
    }
    return false;
}

std::set<std::string> LocalRing::warnings() const {
    const auto answers = ask_all(*client::parse_nodes(addresses()), 300, {options_.data});
    auto lines = risks_of(answers);
    for (const auto& answer : answers) {
        if (answer.status) lines.insert(answer.status->warnings.begin(), answer.status->warnings.end());
    }
    return lines;
}

std::string LocalRing::addresses() const {
    return std::format("127.0.0.1:{}..{}", options_.base_port, options_.base_port + options_.nodes - 1);
}

}  // namespace anel::command

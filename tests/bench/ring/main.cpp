// `./dev bench KIND`: how fast a ring on this machine is, and how long acks stop when a node fails. Each run verifies
// the output.
#include <sys/resource.h>

#include <fmt/format.h>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <array>

#include "ring/os/power_cut_risk.hpp"
#include "tests/bench/ring/kinds.hpp"
#include "tests/bench/ring/summary.hpp"

namespace anel::bench_ring {
namespace {

constexpr int exit_success = 0;
constexpr int exit_wrong = 1;
constexpr int exit_usage = 2;

int fail(const std::string& text, int exit_code) {
    fmt::print(stderr, "bench_ring: {}\n", text);
    return exit_code;
}

struct Kind {
    const char* name;
    Measure measure;
    bool foreign;  ///< can also measure nodes that somebody else started (--to)
};
constexpr std::array kinds{Kind{"throughput", throughput, true}, Kind{"latency", latency, true},
                           Kind{"idle", idle, false}, Kind{"failover", failover, false}};
constexpr const char* scale = "scale";

/// What `scale` changes from ring to ring.
struct Axis {
    const char* name;
    std::vector<std::uint64_t> values;
    void (*set)(Options& options, std::uint64_t value);
};
const std::array axes{
    Axis{"nodes", {3, 5, 9, 17, 33}, [](Options& options, std::uint64_t value) { options.nodes = value; }},
    Axis{"clients", {1, 5, 25, 100, 1000}, [](Options& options, std::uint64_t value) { options.clients = value; }},
    Axis{"size", {16, 100, 1024, 4096, 16384, 65536, 262144, 1048576}, [](Options& options, std::uint64_t value) {
             options.size = value;
         }}};

template <class Array>
std::vector<std::string> names_of(const Array& all) {
    std::vector<std::string> names;
    for (const auto& one : all) names.emplace_back(one.name);
    return names;
}

/// One ring, one measurement.
/// @return the exit code; `result` has what was measured when it is 0 or `exit_wrong`.
int run_once(const Options& options, nlohmann::json& result) {
    const auto& kind =
        *std::find_if(kinds.begin(), kinds.end(), [&](const Kind& one) { return one.name == options.kind; });
    Ring ring{options};
    if (!ring.ours() && !kind.foreign) {
        return fail(fmt::format("--to: {} needs a ring of its own", options.kind), exit_usage);
    }
    if (const auto problem = ring.prepare(); !problem.empty()) return fail(problem, exit_usage);
    if (const auto problem = ring.start(); !problem.empty()) return fail(problem, exit_wrong);
    const bool measured = kind.measure(ring, options, result);
    if (!ring.stop()) return exit_wrong;
    if (!ring.ours()) return measured ? exit_success : exit_wrong;
    const bool verified = ring.verify();
    result["verified"] = verified;
    if (!measured || !verified) return exit_wrong;
    ring.tidy();
    return exit_success;
}

/// Measures as many rings, one after the other, as --runs says. With --data each of them has a subfolder.
int run_all(const Options& options, std::vector<nlohmann::json>& results) {
    int code = exit_success;
    for (std::uint64_t number = 0; number < options.runs && code == exit_success && !signalled(); ++number) {
        auto one = options;
        if (options.runs > 1 && !options.data.empty()) one.data += fmt::format("/run-{}", number + 1);
        auto result = nlohmann::json::object();
        code = run_once(one, result);
        if (!result.empty()) results.push_back(std::move(result));
    }
    return code;
}

nlohmann::json described(const Options& options, const std::vector<nlohmann::json>& results) {
    return {{"bench", options.kind}, {"nodes", options.nodes},       {"clients", options.clients},
            {"size", options.size},  {"batch", options.batch},       {"window", options.window},
            {"rate", options.rate},  {"result", median_of(results)}, {"runs", results}};
}

int run_kind(const Options& options) {
    std::vector<nlohmann::json> results;
    const int code = run_all(options, results);
    if (results.empty()) return code;
    if (options.json) {
        fmt::print("{}\n", described(options, results).dump(2));
        return code;
    }
    fmt::print("{}: {} nodes, {} clients, {} bytes a message, batches of {}, window {}, {} of {} s\n{}", options.kind,
               options.nodes, options.clients, options.size, options.batch, options.window,
               results.size() == 1 ? "1 run" : fmt::format("{} runs", results.size()), options.seconds,
               text_of(results));
    const auto folder = options.data.empty() ? std::filesystem::temp_directory_path().string() : options.data;
    if (const auto risk = power_cut_risk(folder); !risk.empty() && options.to.empty())
        fmt::print("warning: {}\n", risk);
    return code;
}

/// Measures the throughput of several rings, each with more nodes, more clients or larger messages than the one before.
int run_scale(const Options& options) {
    const auto& axis = *std::find_if(axes.begin(), axes.end(), [&](const Axis& one) { return one.name == options.by; });
    auto all = nlohmann::json::array();
    for (const auto value : axis.values) {
        auto one = options;
        one.kind = "throughput";
        axis.set(one, value);
        if (!options.data.empty()) one.data += fmt::format("/{}-{}", axis.name, value);
        std::vector<nlohmann::json> results;
        if (const int code = run_all(one, results); code != exit_success) return code;
        all.push_back(described(one, results));
    }
    if (options.json) {
        fmt::print("{}\n", all.dump(2));
        return exit_success;
    }
    const auto rate_of = [](const nlohmann::json& one) { return one["result"]["messages_per_second"].get<double>(); };
    double highest = 1;
    for (const auto& one : all) highest = std::max(highest, rate_of(one));
    for (const auto& one : all) {
        fmt::print("  {:>7} {} {:>9.0f} messages/s {:>7.1f} MB/s {}\n", one[axis.name].get<std::uint64_t>(), axis.name,
                   rate_of(one), one["result"]["megabytes_per_second"].get<double>(), bar(rate_of(one) / highest, 40));
    }
    return exit_success;
}

std::uint64_t descriptors_max() {
    rlimit limit{};
    return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : 1024;
}

/// How many clients the limit of open files allows. Each has its own wake-up, a socket with a mailbox, a monitor with
/// two, an epoll for both, and a connection: seven files.
std::uint64_t clients_max() {
    constexpr std::uint64_t of_a_client = 7;
    constexpr std::uint64_t of_the_bench = 100;
    const auto all = descriptors_max();
    return all > of_the_bench ? (all - of_the_bench) / of_a_client : 0;
}

int run(const Options& options) {
    command::catch_signals();
    if (options.clients == 0 || options.size == 0 || options.seconds <= 0 || options.times == 0 || options.runs == 0) {
        return fail("--clients, --size, --seconds, --times and --runs: more than 0 is allowed", exit_usage);
    }
    if (options.rate < 0) return fail("--rate: 0 or more is allowed", exit_usage);
    if (options.left >= options.nodes) {
        return fail(fmt::format("--left {}: fewer than --nodes {} are allowed", options.left, options.nodes),
                    exit_usage);
    }
    if (const auto most = clients_max(); options.clients > most) {
        return fail(fmt::format("--clients {}: {} are allowed where a process may have {} descriptors (ulimit -n)",
                                options.clients, most, descriptors_max()),
                    exit_usage);
    }
    try {
        return options.kind == scale ? run_scale(options) : run_kind(options);
    } catch (const std::invalid_argument& error) {
        return fail(error.what(), exit_wrong);
    }
}

}  // namespace
}  // namespace anel::bench_ring

int main(int argc, char** argv) {
    using namespace anel::bench_ring;
    CLI::App app{"Measures a ring on this machine, and verifies its file.", "bench_ring"};
    Options options;
    auto names = names_of(kinds);
    names.emplace_back(scale);
    app.add_option("kind", options.kind,
                   "What to measure; scale: throughput of several rings, each larger than the one before")
        ->check(CLI::IsMember(names))
        ->capture_default_str();
    const auto add = [&](const char* name, auto& value, const char* help) {
        return app.add_option(name, value, help)->capture_default_str();
    };
    add("--nodes", options.nodes, "How many nodes");
    add("--clients", options.clients, "How many clients");
    add("--size", options.size, "Size of a message in bytes");
    add("--batch", options.batch, "Most messages in one batch");
    add("--window", options.window, "Most messages that a client has in flight");
    add("--rate", options.rate, "Messages a second of all clients together; 0: as fast as possible");
    add("--runs", options.runs, "How often to measure; the result is the median");
    add("--by", options.by, "scale: what grows from ring to ring")->check(CLI::IsMember(names_of(axes)));
    add("--seconds", options.seconds, "How long to measure");
    add("--times", options.times, "failover: how many kills, ends and pauses");
    app.add_option("--left", options.left,
                   "failover: only kill, all at once but for so many nodes (default: all but one)");
    add("--base-port", options.base_port, "Client port of node 0");
    app.add_option("--to", options.to, "Measure these running nodes; their output is not verified");
    app.add_option("--data", options.data, "Keep the ring's files in this folder");
    app.add_option("--insist", options.insist, "throughput: each client stays at its node")->capture_default_str();
    app.add_flag("--json", options.json, "Print JSON");
    app.footer(
        "Exit code: 0 measured and the file is right, 1 not, or acks stopped for longer than promised, 2 usage.\n\n"
        "Examples:\n  ./dev bench throughput --size 1024 --seconds 10 --runs 3\n"
        "  ./dev bench throughput --rate 200000     latency under a load that leaves room\n"
        "  ./dev bench latency                      one message in flight, with a picture\n"
        "  ./dev bench scale --by size --seconds 3");
    try {
        app.parse(argc, argv);
    } catch (const CLI::ParseError& error) {
        return app.exit(error) == 0 ? exit_success : exit_usage;
    }
    return run(options);
}

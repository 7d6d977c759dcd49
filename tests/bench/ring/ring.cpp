#include "tests/bench/ring/ring.hpp"

#include <fmt/format.h>

#include <csignal>
#include <cstdlib>
#include <thread>

#include "ring/tools/status/ask_nodes.hpp"

namespace anel::bench_ring {

using namespace std::chrono_literals;

namespace {

/// Files that are rotated within seconds under full load, and never in a short run.
constexpr std::uint64_t output_bytes = std::uint64_t{1} << 30U;

}  // namespace

std::string Ring::prepare() {
    if (!ours()) {
        const auto nodes = client::parse_nodes(options_.to);
        return nodes ? std::string{} : "--to: " + nodes.error().text;
    }
    own_folder_ = options_.data.empty();
    if (own_folder_) {
        std::string pattern = (std::filesystem::temp_directory_path() / "anel-bench-XXXXXX").string();
        if (::mkdtemp(pattern.data()) == nullptr) return "no folder can be made in " + pattern;
        folder_ = pattern;
    } else {
        folder_ = options_.data;
    }
    std::error_code error;
    std::filesystem::create_directories(data(), error);
    const LocalRing::Options ring{.nodes = options_.nodes,
                                  .base_port = options_.base_port,
                                  .data = data(),
                                  .logs = folder_,
                                  .linger_ms = 0,
                                  .output_bytes = output_bytes};
    processes_.emplace(ring, children_);
    return LocalRing::problem_of(ring);
}

std::string Ring::start() {
    if (!ours()) return {};
    if (auto problem = processes_->start(); !problem.empty()) return problem;
    if (!wait_whole()) return "the ring did not form within 20 s; logs in " + folder_.string();
    return {};
}

bool Ring::wait_whole() {
    return processes_->wait_serving(20s, [](const Children::Child&) {});
}

std::string Ring::start_node(std::uint64_t node) { return processes_->start_node(node); }

void Ring::signal_node(pid_t pid, int signal) {
    if (signal == SIGKILL) asked_endings_[pid] = "signal 9";
    if (signal == SIGTERM) asked_endings_[pid] = "exit code 0";
    ::kill(pid, signal);
}

bool Ring::stop() {
    reap();
    for (const auto& child : children_.all()) {
        if (child.running) asked_endings_[child.pid] = "exit code 0";
    }
    children_.stop("node", 60s);
    bool as_asked = true;
    for (const auto& child : children_.all()) {
        if (child.ending == asked_endings_[child.pid]) continue;
        fmt::print(stderr, "bench_ring: {} ended with {}; see {}\n", child.name, child.ending, child.log.string());
        as_asked = false;
    }
    return as_asked;
}

bool Ring::verify() {
    const auto log = folder_ / "verify.log";
    const auto program = (command::program_folder() / "anel").string();
    const auto problem = children_.start({"verify", {program, "verify", data().string()}, {}, log});
    int code = -1;
    while (problem.empty() && children_.any_running("verify")) {
        std::this_thread::sleep_for(5ms);
        children_.reap([&](const Children::Child& child) { code = child.exit_code; });
    }
    if (code != 0) fmt::print(stderr, "bench_ring: the file is wrong {}; see {}\n", problem, log.string());
    return code == 0;
}

void Ring::remove_rotated_output() {
    std::error_code ignored;
    for (const auto& entry : std::filesystem::directory_iterator{data(), ignored}) {
        const auto name = entry.path().filename().string();
        if (name.starts_with("output.") && name != "output.txt") std::filesystem::remove(entry.path(), ignored);
    }
}

void Ring::tidy() {
    std::error_code ignored;
    if (own_folder_) std::filesystem::remove_all(folder_, ignored);
}

std::vector<std::string> Ring::addresses() const {
    return *client::parse_nodes(ours() ? processes_->addresses() : options_.to);
}

client::Options Ring::client_options(std::uint64_t number, bool all_nodes) const {
    client::Options options;
    const auto nodes = addresses();
    options.nodes = all_nodes ? nodes : std::vector{nodes[number % nodes.size()]};
    options.first_node = all_nodes ? number % nodes.size() : 0;
    options.client_id = fmt::format("bench-{}", number);
    if (const char* key = std::getenv("ANEL_KEY"); key != nullptr && *key != 0) {
        options.key_file = key;
        options.client_id = fmt::format("bench/{}", number);
    }
    options.batch_messages = options_.batch;
    options.window_messages = options_.window;
    options.stay = options_.insist;
    return options;
}

std::optional<std::uint64_t> Ring::holder() const {
    const auto answers = command::ask_all(addresses(), 300);
    for (std::uint64_t node = 0; node < answers.size(); ++node) {
        if (answers[node].status && answers[node].status->value("holder", false)) return node;
    }
    return std::nullopt;
}

pid_t Ring::pid_of(std::uint64_t node) const {
    pid_t pid = 0;
    for (const auto& child : children_.all()) {
        if (child.name == fmt::format("node {}", node) && child.running) pid = child.pid;
    }
    return pid;
}

std::vector<pid_t> Ring::pids() const {
    std::vector<pid_t> all;
    for (std::uint64_t node = 0; node < options_.nodes; ++node) all.push_back(pid_of(node));
    return all;
}

}  // namespace anel::bench_ring

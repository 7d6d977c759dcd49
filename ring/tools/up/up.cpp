// `anel up`: runs a whole ring on this machine, without Docker.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <optional>

#include "common/cli/print_json.hpp"
#include "common/files/durable_file.hpp"
#include "common/files/privilege.hpp"
#include "common/plural.hpp"
#include "common/reading/tailer.hpp"
#include "ring/services/reading/folder_source.hpp"
#include "ring/services/reading/opened_ledger.hpp"
#include "ring/tools/cli/commands.hpp"
#include "ring/tools/up/children.hpp"
#include "ring/tools/up/demo_step.hpp"
#include "ring/tools/up/local_ring.hpp"

namespace anel::command {
namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;

struct UpOptions {
    LocalRing::Options ring{.mode = "strict"};
    std::uint64_t clients = 5;
    std::string data = "shared_data";
    double seconds = 0;
    std::optional<std::uint64_t> linger_ms;
    std::optional<std::uint64_t> feed_base_port;
    std::uint64_t interval_ms = 1000;
    bool quiet = false;
    bool json = false;
};

constexpr auto client_stop_timeout = 3s;
constexpr auto node_stop_timeout = 10s;
constexpr auto form_timeout = 10s;
constexpr auto warnings_interval = 5s;

bool in_step(const UpOptions& options) { return options.clients > 0 && options.interval_ms > 0 && !options.linger_ms; }

std::string format_problem(const UpOptions& options) {
    FileSystem files;
    const auto ledger = open_to_read(files, options.ring.data);
    const auto wanted = options.ring.format.empty() ? variable("ANEL_FORMAT") : options.ring.format;
    if (!ledger || wanted.empty() || wanted == name_of(ledger->file.identity().format)) return {};
    return fmt::format(
        "{} uses the {} format, which cannot be changed. For {}, specify another folder, or start over with anel reset "
        "{}",
        options.data, name_of(ledger->file.identity().format), wanted, options.data);
}

/// Validates and completes the options, and creates the data and log folders. Returns an error message or an empty
/// string.
std::string prepare(UpOptions& options) {
    auto& ring = options.ring;
    const auto linger =
        DemoStep::linger(std::chrono::milliseconds{std::min<std::uint64_t>(options.interval_ms, 60'000)});
    ring.linger_ms = options.linger_ms.value_or(in_step(options) ? static_cast<std::uint64_t>(linger / 1ms) : 0);
    // A ring on the default ports also gets the default feed ports if they are free. Other rings have no feeds by
    // default.
    ring.feed_base_port = options.feed_base_port.value_or(ring.base_port == LocalRing::Options{}.base_port ? 7000 : 0);
    if (!options.feed_base_port && !LocalRing::problem_of(ring).empty()) ring.feed_base_port = 0;
    if (auto problem = LocalRing::problem_of(ring); !problem.empty()) return problem;
    if (program_folder().empty()) return "cannot locate the anel executable";
    std::error_code error;
    ring.data = std::filesystem::absolute(options.data, error);
    if (const auto entered = enter_data_folder(ring.data); !entered) return entered.error().message();
    if (auto problem = format_problem(options); !problem.empty()) return problem;
    const AsCaller caller;
    for (std::filesystem::path made; const auto& part : ring.data) {
        if (!error) error = make_durable_folder(made /= part);
    }
    if (error) return fmt::format("data folder {}: {}", options.data, error.message());
    auto pattern = (std::filesystem::temp_directory_path(error) / "anel-up-XXXXXX").string();
    if (::mkdtemp(pattern.data()) == nullptr) return fmt::format("{}: {}", pattern, std::strerror(errno));
    ring.logs = pattern;
    return {};
}

void report_end(const Children::Child& child) {
    fmt::print(stderr, "anel up: {} ended with {}; continuing without it (log: {})\n", child.name, child.ending,
               child.log.string());
}

class Ring {
public:
    explicit Ring(const UpOptions& options) : options_{options} {}

    int run() {
        catch_signals_while_printing();
        // Show only new messages. If there is no ledger yet, all messages are new.
        const auto before = source_.find({}, {});
        const Sequence first = before && *before ? (*before)->end.next() : Sequence{1};
        tailer_.emplace(source_, Selection{.start = first, .follow = true});
        if (const auto problem = ring_.start(); !problem.empty()) return fail("up", problem, exit_incomplete);
        // Wait for the nodes, so that each client connects to its assigned node. Ignore a timeout, because the ring can
        // run without a node that is slow to start.
        (void)ring_.wait_serving(form_timeout, report_end);
        if (const auto problem = start_clients(); !problem.empty()) return fail("up", problem, exit_incomplete);
        while (!signalled() && (options_.seconds <= 0 || seconds() < options_.seconds) &&
               children_.any_running("node")) {
            show_warnings();
            show(100ms);
            children_.reap(report_end);
        }
        const double took = seconds();
        const bool all_died = !children_.any_running("node");
        if (all_died) fmt::print(stderr, "anel up: all nodes have exited\n");
        children_.stop("client", client_stop_timeout);
        children_.stop("node", node_stop_timeout);
        while (show(0ms)) {
        }
        summary(took);
        return all_died ? exit_incomplete : exit_success;
    }

private:
    [[nodiscard]] double seconds() const { return std::chrono::duration<double>(steady_clock::now() - begun_).count(); }

    std::string start_clients() {
        const auto& ring = options_.ring;
        const auto nodes = ring_.addresses();
        for (std::uint64_t client = 0; client < options_.clients; ++client) {
            const auto number = std::to_string(client);
            const auto problem = children_.start(
                {"client " + number,
                 {(program_folder() / "anel").string(), "demo", "--client", number, "--nodes", nodes, "--first-node",
                  std::to_string(client % ring.nodes), "--interval-ms", std::to_string(options_.interval_ms),
                  "--together", std::to_string(in_step(options_) ? options_.clients : 0)},
                 {},
                 ring.logs / fmt::format("client_{}.log", client)});
            if (!problem.empty()) return problem;
        }
        fmt::print(stderr, "anel up: {} on {}, {}, {}; logs in {}; press Ctrl-C to stop\n", plural(ring.nodes, "node"),
                   nodes, plural(options_.clients, "client"), (ring.data / "output.txt").string(), ring.logs.string());
        if (ring.feed_base_port != 0) {
            fmt::print(stderr, "anel up: feeds for readers on 127.0.0.1:{}..{}\n", ring.feed_base_port,
                       ring.feed_base_port + ring.nodes - 1);
        }
        if (in_step(options_)) {
            fmt::print(
                stderr,
                "anel up: each round waits {} ms to collect a line from each client; --linger-ms 0 turns this off\n",
                ring.linger_ms);
        }
        if (ring.http_base_port != 0) {
            fmt::print(stderr, "anel up: status page: http://127.0.0.1:{}/\n", ring.http_base_port);
        }
        return {};
    }

    /// Prints each warning of the nodes once.
    void show_warnings() {
        if (steady_clock::now() < check_warnings_at_) return;
        for (const auto& line : ring_.warnings()) {
            if (warned_.insert(line).second) fmt::print(stderr, "anel up: {}\n", line);
        }
        check_warnings_at_ = steady_clock::now() + warnings_interval;
    }

    /// Prints new messages unless --quiet or --json is set, and returns whether there were any.
    bool show(std::chrono::milliseconds wait) {
        const auto rounds = tailer_->next(wait);
        if (!rounds) {
            if (std::exchange(last_error_, rounds.error().text) != rounds.error().text) {
                fmt::print(stderr, "anel up: {}\n", last_error_);
            }
            sleep_for(wait);
            return false;
        }
        for (const auto& round : *rounds) {
            if (!options_.quiet && !options_.json) (void)std::fwrite(round.text.data(), 1, round.text.size(), stdout);
            messages_ += round.count;
        }
        rounds_ += rounds->size();
        std::fflush(stdout);
        return !rounds->empty();
    }

    void summary(double took) const {
        auto endings = nlohmann::json::object();
        std::vector<std::string> nodes;
        for (const auto& child : children_.all()) {
            endings[child.name] = child.ending;
            if (child.name.starts_with("node")) nodes.push_back(child.name + ": " + child.ending);
        }
        if (options_.json) {
            print_json_line({{"rounds", rounds_},
                             {"messages", messages_},
                             {"seconds", took},
                             {"endings", endings},
                             {"data", options_.ring.data.string()},
                             {"logs", options_.ring.logs.string()}});
            return;
        }
        fmt::print(stderr,
                   "\n"
                   "anel up: {}, {} in {:.1f} s ({:.1f} messages/s)\n"
                   "{}\n"
                   "logs in {}\n",
                   plural(rounds_, "round"), plural(messages_, "message"), took,
                   static_cast<double>(messages_) / std::max(took, 0.001), fmt::join(nodes, ", "),
                   options_.ring.logs.string());
    }

    const UpOptions& options_;
    steady_clock::time_point begun_ = steady_clock::now();
    Children children_;
    LocalRing ring_{options_.ring, children_};
    FolderSource source_{options_.ring.data};
    std::optional<Tailer> tailer_;
    std::string last_error_;  ///< the most recent error from reading the output
    std::set<std::string> warned_;
    steady_clock::time_point check_warnings_at_{};
    std::uint64_t rounds_ = 0;
    std::uint64_t messages_ = 0;
};

int run(UpOptions& options) {
    if (const auto problem = prepare(options); !problem.empty()) return fail("up", problem, exit_usage);
    return Ring{options}.run();
}

}  // namespace

Command up_command() {
    auto options = std::make_shared<UpOptions>();
    Command command{"up", "Run a local ring with demo clients until Ctrl-C", [options] { return run(*options); }};
    command.add("--nodes", &options->ring.nodes, "Number of nodes", "N").show_default = true;
    command.add("--clients", &options->clients, "Number of demo clients", "N").show_default = true;
    command.add("folder", &options->data, "The data folder, created if missing", "FOLDER").show_default = true;
    command.add("--base-port", &options->ring.base_port, "Client port of node 0; node N uses this port plus N")
        .show_default = true;
    command.add("--http-base-port", &options->ring.http_base_port, "First status page port, or 0 to disable the page")
        .show_default = true;
    command
        .add("--feed-base-port", &options->feed_base_port,
             "First feed port, or 0 to disable feeds (default: 7000 if it is free and --base-port is 5000)")
        .variable = "ANEL_FEED_PORT";
    command
        .add("--format", &options->ring.format,
             "Format of a new output.txt, which cannot be changed later; jsonl adds sequence, time and sender "
             "(default: classic)")
        .one_of = {"classic", "jsonl"};
    auto& mode = command.add(
        "--mode", &options->ring.mode,
        "In strict mode, every node votes in every round; fast mode skips steps for speed (default: strict)");
    mode.one_of = {"strict", "fast"};
    mode.variable = "ANEL_MODE";
    command.add("--seconds", &options->seconds, "Stop after this many seconds", "S");
    command.add("--linger-ms", &options->linger_ms,
                "How long an idle ring waits for more messages (default: until each demo client has sent one)", "MS");
    command.add("--interval-ms", &options->interval_ms, "Time between a demo client's messages").show_default = true;
    command.add("--quiet", &options->quiet, "Do not print output.txt");
    command.add("--json", &options->json, "Print a summary as one JSON object instead of output.txt");
    command.footer =
        "Exit codes: 0 clean shutdown, 1 a process failed to start or all nodes exited, 2 usage error.\n\n"
        "Example: three nodes, three clients, for ten seconds\n"
        "  anel up /tmp/ring --nodes 3 --clients 3 --seconds 10";
    return command;
}

}  // namespace anel::command

// `anel status`: asks every node how it is, once or again and again.
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>

#include "client/command/commands.hpp"
#include "client/command/print_json.hpp"
#include "client/command/status/ask_nodes.hpp"
#include "client/command/status/status_screen.hpp"
#include "client/options.hpp"
#include "ring/ledger/key_files.hpp"

namespace anel::command {
namespace {

using std::chrono::steady_clock;

struct StatusOptions {
    std::string nodes;
    bool json = false;
    bool healthy = false;
    bool watch = false;
    bool page = false;
    std::string data = default_data_folder();
    int timeout_ms = 1000;
    int interval_ms = 1000;
};

nlohmann::json json_of(const std::vector<NodeAnswer>& answers, Health health) {
    auto nodes = nlohmann::json::array();
    for (const auto& answer : answers) {
        nlohmann::json one{{"address", answer.address}, {"answered", answer.status.has_value()}};
        if (answer.status) one["status"] = *answer.status;
        else one["problem"] = answer.problem;
        nodes.push_back(std::move(one));
    }
    return {{"ring", name_of(health)}, {"nodes", nodes}};
}

std::string variable(const char* name) {
    const char* value = std::getenv(name);
    return value == nullptr ? "" : value;
}

/// Looked up before each frame, because the size of a window may change.
Surface surface_of_output() {
    if (isatty(STDOUT_FILENO) != 1 || variable("TERM") == "dumb") return {};
    Surface surface{.in_place = true, .colours = variable("NO_COLOR").empty(), .columns = 80};
    winsize size{};
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0) surface.columns = size.ws_col;
    return surface;
}

/// Waits until the next look is due or a signal has come. It waits a little at a time, because a signal that comes just
/// before the wait would not end it.
void wait_until(steady_clock::time_point due) {
    while (!signalled()) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(due - steady_clock::now()).count();
        if (left <= 0) return;
        (void)::poll(nullptr, 0, static_cast<int>(std::min<std::int64_t>(left, 100)));
    }
}

int watch(const StatusOptions& options, const std::vector<std::string>& nodes) {
    catch_signals();
    StatusScreen screen;
    for (auto due = steady_clock::now(); !signalled(); wait_until(due)) {
        due += std::chrono::milliseconds{options.interval_ms};
        const auto wall = std::chrono::system_clock::now();
        Look look{.answers = ask_all(nodes, options.timeout_ms),
                  .at_s = std::chrono::duration<double>(steady_clock::now().time_since_epoch()).count(),
                  .clock = fmt::format("{:%H:%M:%S} UTC", fmt::gmtime(std::chrono::system_clock::to_time_t(wall)))};
        if (signalled()) break;
        if (options.json) {
            auto json = json_of(look.answers, health_of(look.answers));
            json["time_ms"] = std::chrono::duration_cast<std::chrono::milliseconds>(wall.time_since_epoch()).count();
            print_json_line(json);
        } else {
            const auto surface = surface_of_output();
            // If a frame cannot be drawn over the last one, there is an empty line between them.
            fmt::print("{}{}", screen.frame(look, surface), surface.in_place ? "" : "\n");
        }
        if (std::fflush(stdout) != 0) break;  // main() reports it
        if (due < steady_clock::now())
            due = steady_clock::now();  // nodes were slow; looks that were missed are left out
    }
    return exit_success;
}

/// Prints where the status page of each node is, with the token that lets a browser in from anywhere.
int print_pages(const StatusOptions& options, const std::vector<NodeAnswer>& answers) {
    FileSystem files;
    const auto token = page_token(files, options.data);
    if (!token) return fail("status", token.error().text, exit_usage);
    bool any = false;
    for (const auto& answer : answers) {
        const auto port = answer.status ? answer.status->value("http_port", 0) : 0;
        if (port == 0) continue;
        any = true;
        const auto host = answer.address.substr(0, answer.address.rfind(':'));
        fmt::print("http://{}:{}/?token={}\n", host, port, *token);
    }
    if (any) return exit_success;
    return fail("status", "no node that answers has a status page: set ANEL_HTTP_PORT",
                std::max(exit_usage, exit_code_of(health_of(answers))));
}

int run(const StatusOptions& options) {
    const auto nodes = client::parse_nodes(options.nodes);
    if (!nodes) return fail("status", "--nodes: " + nodes.error().text, exit_usage);
    if (options.timeout_ms <= 0) return fail("status", "--timeout-ms: 1 at least is allowed", exit_usage);
    if (options.interval_ms <= 0) return fail("status", "--interval-ms: 1 at least is allowed", exit_usage);
    if (options.watch) return watch(options, *nodes);
    const auto answers = ask_all(*nodes, options.timeout_ms);
    if (options.page) return print_pages(options, answers);
    const auto health = health_of(answers);
    if (options.json) print_json(json_of(answers, health));
    else fmt::print("{}ring: {}\n", table_of(answers), name_of(health));
    if (options.healthy && all_serving(answers)) return exit_success;
    // If an asked node does not serve, the answer is never "healthy", however the rest of the ring is.
    if (options.healthy && health == Health::healthy) return exit_code_of(Health::degraded);
    return exit_code_of(health);
}

}  // namespace

Command status_command() {
    auto options = std::make_shared<StatusOptions>();
    Command command{"status", "Ask every node how it is", [options] { return run(*options); }};
    add_nodes_option(command, options->nodes);
    command.add("--json", &options->json,
                "Print the answers of the nodes as JSON; with --watch one line for each look");
    command.add("--healthy", &options->healthy, "For health checks: exit with 0 if every node asked takes messages");
    command.add("--watch", &options->watch, "Refresh until Ctrl-C").excludes = {"--healthy"};
    command.add("--page", &options->page, "Print links to the status pages, with the token they need").excludes = {
        "--healthy", "--watch"};
    command.add("--data", &options->data, "--page: the data folder (default: ANEL_DATA, shared_data or .)", "FOLDER")
        .needs = "--page";
    auto& interval = command.add("--interval-ms", &options->interval_ms, "With --watch: time between two looks", "MS");
    interval.show_default = true;
    interval.needs = "--watch";
    command.add("--timeout-ms", &options->timeout_ms, "How long to wait for an answer", "MS").show_default = true;
    command.footer =
        "Exit code: 0 healthy, 1 degraded, 2 usage, 3 no ring, 4 no node answered; with --watch 0.\n"
        "Colours are for terminals; NO_COLOR=1 turns them off.\n\n"
        "Examples:\n  anel status --nodes 127.0.0.1:5000,127.0.0.1:5001\n  anel status --watch";
    return command;
}

}  // namespace anel::command

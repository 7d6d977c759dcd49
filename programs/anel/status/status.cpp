// `anel status`: asks every node for its status, once or repeatedly.
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <format>
#include <memory>
#include <print>
#include <utility>

#include "common/base/print_error.hpp"
#include "common/base/try.hpp"
#include "common/files/users/privilege.hpp"
#include "common/os/address.hpp"
#include "common/protocol/endpoint.hpp"
#include "common/protocol/limits.hpp"
#include "common/text/concat.hpp"
#include "common/text/lines.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/status/ask_nodes.hpp"
#include "programs/anel/support/chosen_ring.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/cli/print_json.hpp"
#include "programs/shared/settings/own_address.hpp"
#include "ring/ledger/register_files.hpp"
#include "store/backup/set_aside.hpp"
#include "store/keys/shared_key_files.hpp"

namespace anel::command {
namespace {

using std::chrono::steady_clock;

constexpr std::chrono::milliseconds register_poll_interval{20};

struct StatusOptions {
    std::string nodes;
    bool json = false;
    bool healthy = false;
    bool watch = false;
    bool page = false;
    bool search = false;
    std::string folder;  ///< empty unless it is on the command line
    std::string key_file;
    double timeout_s = 2;
    std::uint64_t interval_ms = 1000;

    [[nodiscard]] std::string data() const { return folder.empty() ? default_data_folder() : folder; }
};

/// Returns the machine-readable name. See name_of() for the display name.
const char* code_of(Health health) {
    switch (health) {
        case Health::healthy: return "healthy";
        case Health::degraded: return "degraded";
        case Health::no_ring: return "no_ring";
        case Health::no_answer: return "no_answer";
    }
    return "";
}

nlohmann::json answers_as_json(const std::vector<NodeAnswer>& answers, Health health) {
    auto nodes = nlohmann::json::array();
    for (const auto& answer : answers) {
        nlohmann::json one{{"address", answer.address}, {"answered", answer.status.has_value()}};
        if (answer.status) one["status"] = answer.status->json;
        else one["error"] = answer.problem;
        nodes.push_back(std::move(one));
    }
    nlohmann::json json{{"ring", code_of(health)}, {"nodes", nodes}};
    if (const auto line = two_rings_of(answers); !line.empty()) json["two_rings"] = line.substr(0, line.size() - 1);
    return json;
}

/// Returns the highest sequence reported by any node, if there is one.
std::optional<std::uint64_t> sequence_of(const std::vector<NodeAnswer>& answers) {
    std::optional<std::uint64_t> highest;
    for (const auto& answer : answers) {
        if (answer.status) highest = std::max(highest.value_or(0), answer.status->sequence);
    }
    return highest;
}

/// Displays the frames of --watch. On a terminal, each frame overwrites the previous one. Otherwise, frames are
/// separated by an empty line.
class Screen {
public:
    void draw(const std::vector<NodeAnswer>& answers, std::time_t time) {
        const auto health = health_of(answers);
        const auto table = table_of(answers);
        if (terminal_ && lines_ > 0) std::print("\x1b[{}A\r", lines_);
        print_line(table.front(), nullptr);
        for (std::size_t node = 0; node < answers.size(); ++node) {
            print_line(table[node + 1], is_serving(answers[node]) ? nullptr : answers[node].status ? yellow : red);
        }
        const auto first_warning = table.size() - warning_lines(answers).size();
        for (auto line = answers.size() + 1; line < table.size(); ++line)
            print_line(table[line], line >= first_warning ? yellow : nullptr);
        print_line(std::format("ring: {}{}   {} messages/s   {:%H:%M:%S} UTC", name_of(health),
                               two_rings_of(answers).empty() ? "" : " (two rings)", next_rate(answers),
                               std::chrono::sys_seconds{std::chrono::seconds{time}}),
                   health == Health::healthy    ? green
                   : health == Health::degraded ? yellow
                                                : red);
        if (!terminal_) std::print("\n");
        else if (table.size() + 1 < lines_) std::print("\x1b[J");  // clears the rest of a longer frame
        lines_ = table.size() + 1;
    }

private:
    static constexpr const char* red = "\x1b[31m";
    static constexpr const char* green = "\x1b[32m";
    static constexpr const char* yellow = "\x1b[33m";

    /// Returns the messages per second since the last frame, or "-".
    std::string next_rate(const std::vector<NodeAnswer>& answers) {
        const auto before = std::exchange(sequence_, sequence_of(answers));
        const auto now = steady_clock::now();
        const std::chrono::duration<double> passed = now - std::exchange(drawn_at_, now);
        // The sequence can decrease if the most up-to-date nodes stop responding.
        if (!before || sequence_ < before || passed.count() <= 0) return "-";
        return std::format("{:.0f}", static_cast<double>(*sequence_ - *before) / passed.count());
    }

    void print_line(std::string line, const char* colour) const {
        if (terminal_) {
            // Truncate to the current window width, because wrapped lines cannot be redrawn.
            winsize size{};
            const bool known = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0;
            line = line.substr(0, known ? size.ws_col : 80);
            if (colour != nullptr && output_has_colors()) line = colour + line + "\x1b[0m";
            line += "\x1b[K";  // clears any leftover text from the previous frame
        }
        std::print("{}\n", line);
    }

    bool terminal_ = output_is_terminal();
    std::size_t lines_ = 0;  ///< the height of the last frame
    std::optional<std::uint64_t> sequence_;
    steady_clock::time_point drawn_at_;
};

/// Returns the ring to query. If its folder has no running node, waits for one until the timeout expires.
Result<ChosenRing> ring_to_ask(const StatusOptions& options, int timeout_ms) {
    const auto until = steady_clock::now() + std::chrono::milliseconds{timeout_ms};
    for (;; sleep_for(register_poll_interval)) {
        auto ring = ANEL_TRY(choose_ring(options.nodes, options.folder));
        // A container's health check covers only its own node.
        if (const auto own = node_of_container(options.folder); own && options.healthy && !ring.is_listed)
            return ChosenRing{{*own}, ring.folder, true};
        if (!ring.nodes.empty() || steady_clock::now() >= until || signalled()) return ring;
    }
}

/// Queries the ring's nodes. Unless they were listed, also queries all other nodes that they report.
std::vector<NodeAnswer> ask_ring(const ChosenRing& ring, int timeout_ms, const StatusAccess& access) {
    if (ring.nodes.empty()) return {{ring.folder->name(), std::nullopt, "no node is running"}};
    auto found = ask_all(ring.nodes, timeout_ms, access, ring.folder.get());
    const auto knows = [](const NodeAnswer& one) { return one.status.has_value(); };
    const auto first = std::ranges::find_if(found, knows);
    if (ring.is_listed || first == found.end()) return found;
    std::vector<std::string> others;
    for (const auto& living : first->status->living) {
        const auto is_it = [&](const NodeAnswer& one) { return one.status && one.status->node == living.node; };
        if (std::ranges::none_of(found, is_it)) others.push_back(as_seen_from_here(living.address));
    }
    std::vector<NodeAnswer> answers;
    for (const auto& one : found) {
        if (one.status || std::erase(others, one.address) > 0) answers.push_back(one);
    }
    for (auto& one : ask_all(others, timeout_ms, access, ring.folder.get())) {
        // Omit nodes that reject our status key, as nodes on other machines may do.
        if (one.cause != NodeAnswer::Cause::key) answers.push_back(std::move(one));
    }
    std::ranges::stable_sort(answers, {},
                             [](const NodeAnswer& one) { return one.status ? one.status->node : limits::nodes_max; });
    return answers;
}

int watch(const StatusOptions& options, int timeout_ms, const StatusAccess& access) {
    catch_signals_while_printing();
    Screen screen;
    while (!signalled()) {
        const auto due = steady_clock::now() + std::chrono::milliseconds{options.interval_ms};
        const auto wall = std::chrono::system_clock::now();
        const auto ring = ring_to_ask(options, timeout_ms);
        if (!ring) return fail("status", ring.error());
        const auto answers = ask_ring(*ring, timeout_ms, access);
        if (signalled()) break;
        if (options.json) {
            auto json = answers_as_json(answers, health_of(answers));
            json["time_ms"] = std::chrono::duration_cast<std::chrono::milliseconds>(wall.time_since_epoch()).count();
            print_json_line(json);
        } else {
            screen.draw(answers, std::chrono::system_clock::to_time_t(wall));
        }
        if (std::fflush(stdout) != 0) break;  // main() reports the error
        sleep_for(due - steady_clock::now());
    }
    return exit_success;
}

/// On multiple machines, each data folder has its own tokens, unless a mounted secret overrides them.
bool has_other_token(const NodeAnswer& node, const std::string& data, const HttpTokenFile& file) {
    std::error_code ignored;
    if (!node.status->is_replicated() || std::filesystem::exists(file.secret, ignored)) return false;
    return std::ranges::none_of(RegisterFiles::living_in(data), [&](const auto& own) {
        return std::format("{:016x}", own.second.incarnation.value) == node.status->incarnation;
    });
}

/// Prints the URL of each node's status page or its search view, including the token for remote access.
int print_pages(const StatusOptions& options, const std::vector<NodeAnswer>& answers) {
    const auto& file = options.search ? search_token_file : page_token_file;
    const auto token = http_token(options.data(), file);
    if (!token) return fail("status", token.error().message(), exit_usage);
    auto links = nlohmann::json::array();
    for (const auto& answer : answers) {
        const auto port = answer.status ? answer.status->http_port : 0;
        if (port == 0) continue;
        if (has_other_token(answer, options.data(), file)) {
            print_error("anel status: node {} has its own token; for its link, run this command on its machine\n",
                        answer.status->node);
            continue;
        }
        const auto& bind = answer.status->http_bind;
        const auto host =
            is_any_host(bind) ? parse_endpoint(answer.address).value_or(Endpoint{}).host : host_nearby(bind);
        links.push_back(std::format("http://{}/{}?token={}", to_text(Endpoint{host, static_cast<std::uint16_t>(port)}),
                                    options.search ? "search" : "", *token));
        if (!options.json) std::print("{}\n", links.back().get<std::string>());
    }
    if (options.json) print_json({{"pages", links}});
    if (!links.empty()) return exit_success;
    return fail("status", "no responding node of this data folder has a status page; set ANEL_HTTP_PORT",
                std::max(exit_usage, exit_code_of(health_of(answers))));
}

/// Returns the warnings to print below the table. A node that lacks the ring's secret key cannot respond, so we
/// normally learn of that problem from the other nodes. If no node responds, we check the keys in the data folder
/// directly.
std::string warnings_of(const std::vector<NodeAnswer>& answers, const std::string& data) {
    std::string lines;
    for (const auto& risk : risks_of(answers)) lines += std::format("warning: {}\n", risk);
    if (std::ranges::any_of(answers, [](const NodeAnswer& one) { return one.status.has_value(); })) return lines;
    for (const auto& warning : key_warnings_in(data)) lines += std::format("warning: {}\n", warning);
    return lines;
}

/// Nothing expires these folders, so the operator must not forget them.
std::string set_aside_lines(const StatusOptions& options, const ChosenRing& ring) {
    std::string lines;
    for (const auto& path : ring.is_listed ? std::vector<std::filesystem::path>{} : set_aside_in(options.data()))
        lines +=
            std::format("set aside by a restore: {}; delete it once you no longer need it\n", printable(path.string()));
    return lines;
}

/// Implements --healthy. Without --nodes, we only query the nodes that are running, so we must also check that the ring
/// has the expected number of members.
bool all_serve(const ChosenRing& ring, const std::vector<NodeAnswer>& answers) {
    const auto serves = [&](const NodeAnswer& one) {
        if (!ring.is_listed) return is_serving(one) && !one.status->misses_nodes();
        return accepts_pushes(one);
    };
    return two_rings_of(answers).empty() && std::ranges::all_of(answers, serves);
}

int run(const StatusOptions& options) {
    const auto access = status_access(options.data(), options.key_file);
    if (const auto entered = enter_data_folder(options.data()); !entered) return fail("status", entered.error());
    const auto timeout_ms = timeout_ms_of(options.timeout_s);
    if (!access) return fail("status", access.error().message(), exit_usage);
    if (options.watch) return watch(options, timeout_ms, *access);
    const auto ring = ring_to_ask(options, timeout_ms);
    if (!ring) return fail("status", ring.error());
    const auto answers = ask_ring(*ring, timeout_ms, *access);
    if (options.page || options.search) return print_pages(options, answers);
    const auto health = health_of(answers);
    if (options.json) print_json(answers_as_json(answers, health));
    else
        std::print("{}\n{}ring: {}\n", join(table_of(answers), "\n"),
                   set_aside_lines(options, *ring) + two_rings_of(answers) + warnings_of(answers, options.data()),
                   name_of(health));
    return options.healthy && all_serve(*ring, answers) ? exit_success : exit_code_of(health);
}

}  // namespace

Command status_command() {
    auto options = std::make_shared<StatusOptions>();
    Command command{"status", "Show the status of every node", [options] { return run(*options); }};
    add_nodes_option(command, options->nodes);
    command.add("--json", &options->json, "Print the nodes' responses as JSON; with --watch, one line per refresh");
    command.add("--healthy", &options->healthy,
                "For health checks: exit with 0 if every node accepts messages, ignoring warnings");
    command.add("--watch", &options->watch, "Refresh until Ctrl-C").excludes = {"--healthy"};
    command.add("--page", &options->page, "Print the status page URLs, including the access token").excludes = {
        "--healthy", "--watch"};
    command
        .add("--search", &options->search,
             "Print the URLs of the search view, including the token that can read all messages")
        .excludes = {"--healthy", "--watch", "--page"};
    add_folder_argument(command, options->folder);
    add_key_option(command, options->key_file);
    auto& interval =
        command.add("--interval-ms", in_milliseconds(&options->interval_ms, 1), "Refresh interval for --watch", "MS");
    interval.show_default = true;
    interval.needs = "--watch";
    add_timeout_option(command, options->timeout_s, "How long to wait for each node to respond");
    command.footer =
        "Without --nodes, shows every node of the ring that uses the data folder.\n"
        "If the ring has keys, you need read access to its data folder, or a key with push permission.\n"
        "Exit codes: 0 healthy, 1 degraded or two rings, 2 usage error, 3 no ring, 4 no node responded.\n"
        "With --watch, the exit code is 0. Set NO_COLOR=1 to turn off colours.\n\n"
        "Examples:\n"
        "  anel status --nodes 127.0.0.1:5001,127.0.0.1:5002\n"
        "  anel status --watch";
    return command;
}

}  // namespace anel::command

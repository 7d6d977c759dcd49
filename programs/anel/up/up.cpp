// `anel up`: runs a whole ring on this machine, without Docker.
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <format>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "anel/options.hpp"
#include "common/base/print_error.hpp"
#include "common/base/try.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/users/permission_scope.hpp"
#include "common/files/users/privilege.hpp"
#include "common/os/address.hpp"
#include "common/protocol/limits.hpp"
#include "common/reading/tailer.hpp"
#include "common/text/concat.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/status/ask_nodes.hpp"
#include "programs/anel/up/children.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/cli/print_json.hpp"
#include "programs/shared/settings/ledger_settings.hpp"
#include "ring/ledger/ledger_file.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "store/keys/key_files.hpp"
#include "store/read/folder_source.hpp"
#include "store/repair/auto_repair.hpp"

namespace anel::command {
namespace {

/// Runs a ring of `aneld` processes on localhost.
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

/// Returns `port`, or prints a warning and returns 0 if it is taken.
/// @param otherwise  what it means that the port is taken   @param flag  the option that chooses the port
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

// Shows the problems of `anel up` and its children in the terminal, each of them once.

class Notices {
public:
    /// Prints a problem, unless its text up to the first semicolon has been printed before. Counts follow a semicolon.
    /// Once a refused repair has said what to do, other hints to repair are left out, because they know less.
    void show(std::string text) {
        if (const auto hint = text.find("anel repair"); has_advised_ && hint != text.npos)
            text = text.substr(0, text.rfind(": ", hint));
        if (shown_.insert(text.substr(0, text.find(';'))).second) print_error("anel up: {}\n", printable(text));
    }
    /// Prints why the data folder cannot be repaired automatically.
    void show(const Error& error) {
        has_advised_ = has_advised_ || !error.hint.text.empty();
        if (shown_.insert(error.cause).second) fail("up", error);
    }

    /// Shows a line of a child's log if it is from the PULL port, or is a node's warning about a client or about text
    /// that it has set aside.
    void show_logged(const Children::Child& child, const std::string& line) {
        if (child.name == "pull") return print_error("anel up: PULL port: {}\n", line);
        const auto mark = std::format(" W {}: ", child.name);
        const auto at = line.find(mark);
        auto text = at == line.npos ? "" : line.substr(at + mark.size());
        const bool is_refusal = text.starts_with("refused ") && text.find("cluster port") == text.npos;
        // Leave out a leading address. A node may know it or not, and the warning is the same.
        const std::size_t word = is_refusal ? text.find(' ') + 1 : 0;
        if (const auto colon = text.find(": "); colon != text.npos && text.find(' ', word) == colon + 1)
            text.replace(0, colon + 2, is_refusal ? "refused a peer: " : "");
        if (is_refusal || text.find("client") != text.npos || text.find(".anel.discarded") != text.npos)
            show("warning: " + text);
        if (line.starts_with("aneld: ")) fatal_[child.pid] = line.substr(line.find(' ') + 1);
    }

    /// Shows why a child has exited. Its log must have been passed to show_logged().
    void show_end(const Children::Child& child) {
        if (fatal_.contains(child.pid)) return show("a node has stopped: " + fatal_[child.pid]);
        print_error("anel up: {} ended with {}; continuing without it (log: {})\n", child.name, child.ending,
                    child.log.string());
    }

    /// Whether this is a node that has stopped because of output.txt.
    [[nodiscard]] bool failed_on_output(const Children::Child& child) const {
        return fatal_.contains(child.pid) && fatal_.at(child.pid).starts_with("output.txt ");
    }

private:
    std::set<std::string> shown_;
    bool has_advised_ = false;
    std::map<pid_t, std::string> fatal_;  ///< the last words of each node that has failed
};

using namespace std::chrono_literals;
using std::chrono::steady_clock;

struct UpOptions {
    LocalRing::Options ring{.mode = "strict"};
    std::uint64_t clients = 5;
    std::string data = "shared_data";
    double seconds = 0;
    std::optional<std::uint64_t> hop_delay_ms;
    std::optional<std::uint64_t> feed_base_port;
    std::uint64_t pull_port = 5555;
    std::optional<std::uint64_t> interval_ms;
    bool quiet = false;
    bool json = false;
};

constexpr auto client_stop_timeout = 3s;
constexpr auto node_stop_timeout = 10s;
constexpr auto form_timeout = 10s;
constexpr int failed_starts_max = 3;  ///< after that, more repairs will not help
constexpr auto warnings_interval = 5s;

/// An election takes one to two laps, so with this ratio, it fills about half of the demo clients' interval.
constexpr std::uint64_t lap_percent_of_interval = 35;
constexpr std::uint64_t hop_delay_ms_max = 2000;

/// Derives the hop delay from the demo clients' interval, or the other way around.
void set_pace(UpOptions& options) {
    const auto nodes = std::max<std::uint64_t>(options.ring.nodes, 1);
    const auto lap_ms = nodes * options.hop_delay_ms.value_or(0);
    options.interval_ms =
        options.interval_ms.value_or(std::max<std::uint64_t>(1000, lap_ms * 100 / lap_percent_of_interval));
    const auto fitting = std::min(*options.interval_ms * lap_percent_of_interval / 100 / nodes, hop_delay_ms_max);
    options.ring.hop_delay_ms = options.hop_delay_ms.value_or(options.clients > 0 ? fitting : 0);
}

/// Reads only the ledger's header, because output.txt may still need a repair.
std::optional<OutputFormat> format_of_ledger(const std::filesystem::path& folder) {
    const auto folders = DataFolder::open(folder, Intent::inspect);
    const auto file = folders ? LedgerFile::open(*folders, false) : std::nullopt;
    return file && *file ? std::optional{(*file)->identity().format} : std::nullopt;
}

/// A new ledger gets the assignment's format unless the user asks for another. An existing ledger keeps its own.
Result<void> choose_format(UpOptions& options) {
    auto& wanted = options.ring.format;
    if (wanted.empty()) wanted = variable("ANEL_FORMAT");
    const auto stored = format_of_ledger(options.ring.data);
    if (wanted.empty()) wanted = name_of(stored.value_or(OutputFormat::classic));
    if (!stored || wanted == name_of(*stored)) return {};
    return failure(
        ErrorCode::bad_configuration,
        std::format("{0} uses the {1} format, which cannot be changed: start over with anel reset {0}, or {2}",
                    options.data, name_of(*stored), change_format_hint(options.data, wanted)));
}

/// Validates and completes the options, and creates the data and log folders.
Result<void> prepare(UpOptions& options) {
    auto& ring = options.ring;
    set_pace(options);
    // A ring on the default ports also gets the default feed ports if they are free. Other rings have no feeds by
    // default.
    ring.feed_base_port = options.feed_base_port.value_or(ring.base_port == LocalRing::Options{}.base_port ? 7001 : 0);
    if (!options.feed_base_port && !LocalRing::check(ring)) ring.feed_base_port = 0;
    ANEL_TRY(LocalRing::check(ring));
    if (options.pull_port > UINT16_MAX) return invalid_value("--pull-port", options.pull_port, "at most 65535");
    if (program_folder().empty()) return failure(ErrorCode::io_failed, "cannot locate the anel executable");
    std::error_code error;
    ring.data = std::filesystem::absolute(options.data, error);
    ANEL_TRY(enter_data_folder(ring.data));
    if (const auto folders = DataFolder::open(ring.data, Intent::enter)) ANEL_TRY(check_folder_version(*folders));
    ANEL_TRY(choose_format(options));
    if (!find_file(ring.data).value_or(FileStatus{}).is_folder()) {
        if (const auto created = Folder::create_all(ring.data); !created)
            return unusable(std::format("data folder {}: {}", options.data, reason_of(created.error())));
    }
    const PermissionScope caller{User::caller};
    auto pattern = (std::filesystem::temp_directory_path(error) / "anel-up-XXXXXX").string();
    if (::mkdtemp(pattern.data()) == nullptr)
        return failure(ErrorCode::io_failed, std::format("{}: {}", pattern, std::strerror(errno)));
    ring.logs = pattern;
    return {};
}

/// The demo's output is for everyone to watch. A new ledger takes its permissions from an empty output.txt, so that
/// file is created here, as the umask allows. The nodes report any problem with the folder.
void create_public_output(const std::filesystem::path& data) {
    const auto folders = DataFolder::open(data, Intent::enter);
    if (folders && folders->kind() == FolderKind::empty) std::ignore = folders->data.open_or_create("output.txt");
}

class Ring {
public:
    explicit Ring(const UpOptions& options) : options_{options} {}

    int run() {
        catch_signals_while_printing();
        repair();
        // Show only new messages. If there is no ledger yet, all messages are new.
        if (const auto before = source_->find({}, {}); before && *before) next_ = (*before)->end.next();
        if (const auto started = start_nodes(); !started) return fail("up", started.error().message(), exit_incomplete);
        check_children();
        if (children_.any_running("node")) {
            if (const auto started = start_clients(); !started)
                return fail("up", started.error().message(), exit_incomplete);
        }
        while (!signalled() && (options_.seconds <= 0 || seconds() < options_.seconds) &&
               children_.any_running("node")) {
            show_warnings();
            show(100ms);
            check_children();
        }
        const double took = seconds();
        const bool all_died = !children_.any_running("node");
        if (all_died) print_error("anel up: all nodes have exited\n");
        children_.stop("client", client_stop_timeout);
        children_.stop("pull", node_stop_timeout);
        children_.stop("node", node_stop_timeout);
        show_logs();
        while (show(0ms)) {
        }
        summary(took);
        return all_died ? exit_incomplete : exit_success;
    }

private:
    [[nodiscard]] double seconds() const { return std::chrono::duration<double>(steady_clock::now() - begun_).count(); }

    Result<void> start_nodes() {
        // A repair may have replaced the files or the ledger's id, so read them afresh.
        tailer_.emplace(source_.emplace(options_.ring.data), Selection{.start = next_, .follow = true});
        create_public_output(options_.ring.data);
        auto started = ring_.start();
        // Wait for the nodes, so that each client connects to its assigned node. Ignore a timeout, because the ring can
        // run without a node that is slow to start.
        const bool serves =
            started && ring_.wait_serving(form_timeout, [this](const auto& child) { ended_.push_back(child); });
        failed_starts_ = serves ? 0 : failed_starts_ + 1;
        return started;
    }

    /// Undoes an accident with output.txt, or returns false and says why it does not. Our nodes must not be running.
    /// @param otherwise  what to report if there is nothing left to repair
    bool repair(const std::string& otherwise = {}) {
        const auto done = auto_repair(options_.ring.data);
        if (!done) notices_.show(done.error());
        if (!done || (done->empty() && otherwise.empty())) return done.has_value();
        print_error("anel up: {}\n", printable(done->empty() ? otherwise : *done));
        print_error(
            "anel up: only the ring may change output.txt. To start over, press Ctrl-C and run: {} reset --yes {}\n",
            program_invocation_name, options_.data);
        return true;
    }

    /// Restarts the nodes around a repair, if that is allowed. Returns whether it did.
    bool restart_repaired() {
        const auto allowed = needs_auto_repair(options_.ring.data);
        if (!allowed) notices_.show(allowed.error());
        if (!allowed || signalled() || failed_starts_ >= failed_starts_max) return false;
        children_.stop("node", node_stop_timeout);
        show_logs();
        // The surviving nodes undo some accidents themselves, when they begin a new epoch.
        if (!repair("output.txt was changed; it is intact again, and no message was lost. Any text that was removed is "
                    "saved in " +
                    (options_.ring.data / discarded_folder).string()))
            return false;
        if (const auto started = start_nodes(); !started) notices_.show(started.error().message());
        return true;
    }

    /// Says why children have exited, unless the cause is an accident that can be repaired.
    void check_children() {
        children_.reap([this](const auto& child) { ended_.push_back(child); });
        const auto failed_on_output = [this](const auto& child) { return notices_.failed_on_output(child); };
        for (show_logs(); !ended_.empty(); show_logs()) {
            auto ended = std::exchange(ended_, {});
            if (std::ranges::any_of(ended, failed_on_output) && restart_repaired())
                std::erase_if(ended, failed_on_output);
            for (const auto& child : ended) {
                if (!restart_if_crashed(child)) notices_.show_end(child);
            }
        }
    }

    /// Restarts the PULL command if a signal has ended it, because its senders cannot fail over. Returns whether it did.
    bool restart_if_crashed(const Children::Child& child) {
        if (child.name != "pull" || child.exit_code >= 0 || signalled()) return false;
        print_error("anel up: restarting the PULL port, which ended with {}; its queued messages are lost\n",
                    child.ending);
        return start_pull().has_value();
    }

    void show_logs() {
        children_.read_logs([this](const auto& child, const auto& line) { notices_.show_logged(child, line); });
    }

    /// A PULL port does not know its senders, so it never gets a key, and a ring with keys has none.
    Result<void> start_pull() {
        if (open_key_folders(options_.ring.data).and_then(keys_are_needed).value_or(false)) return {};
        const auto port = port_if_free(options_.pull_port, "there is no PULL port", "--pull-port");
        if (port == 0) return {};
        print_error("anel up: connect ZeroMQ REQ sockets to a node, and PUSH sockets to 127.0.0.1:{}\n", port);
        return children_.start({"pull",
                                {(program_folder() / "anel").string(), "send", "--quiet", "--pull",
                                 std::to_string(port), "--nodes", ring_.addresses()},
                                {{"ANEL_KEY", ""}, {"ANEL_DATA", options_.ring.data.string()}},
                                options_.ring.logs / "pull.log"});
    }

    Result<void> start_clients() {
        const auto& ring = options_.ring;
        const auto nodes = ring_.addresses();
        for (std::uint64_t client = 0; client < options_.clients; ++client) {
            const auto number = std::to_string(client);
            ANEL_TRY(
                children_.start({"client " + number,
                                 {(program_folder() / "anel").string(), "demo", "--client", number, "--nodes", nodes,
                                  "--first-node", std::to_string(client % ring.nodes), "--interval-ms",
                                  std::to_string(*options_.interval_ms), "--together", (ring.logs / "start").string()},
                                 {},
                                 ring.logs / std::format("client_{}.log", client)}));
        }
        print_error("anel up: {} on {}, {}, {}; logs in {}; press Ctrl-C to stop\n", plural(ring.nodes, "node"), nodes,
                    plural(options_.clients, "client"), (ring.data / "output.txt").string(), ring.logs.string());
        if (ring.feed_base_port != 0) {
            print_error("anel up: feeds for readers on 127.0.0.1:{}..{}\n", ring.feed_base_port,
                        ring.feed_base_port + ring.nodes - 1);
        }
        if (ring.hop_delay_ms > 0) {
            print_error(
                "anel up: messages wait {} ms at each hop so that you can watch; --hop-delay-ms 0 turns this off\n",
                ring.hop_delay_ms);
        }
        if (!ring_.page().empty()) {
            const auto token = http_token(ring.data, search_token_file);
            print_error("anel up: status page: {}{}\n", ring_.page(), token ? "?token=" + *token : "");
        }
        return start_pull();
    }

    /// Prints each warning of the nodes once.
    void show_warnings() {
        if (steady_clock::now() < check_warnings_at_) return;
        for (const auto& line : ring_.warnings()) notices_.show("warning: " + line);
        check_warnings_at_ = steady_clock::now() + warnings_interval;
    }

    /// Prints new messages unless --quiet or --json is set, and returns whether there were any.
    bool show(std::chrono::milliseconds wait) {
        const auto rounds = tailer_->next(wait);
        if (!rounds) {
            if (std::exchange(last_error_, rounds.error().text) != rounds.error().text) {
                const bool is_accident = needs_auto_repair(options_.ring.data).value_or(false);
                if (children_.any_running("node") && !(is_accident && restart_repaired())) notices_.show(last_error_);
            }
            sleep_for(wait);
            return false;
        }
        for (const auto& round : *rounds) {
            if (!options_.quiet && !options_.json) (void)std::fwrite(round.text.data(), 1, round.text.size(), stdout);
            messages_ += round.count;
            next_ = round.last().next();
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
        print_error(
            "\n"
            "anel up: {}, {} in {:.1f} s ({:.1f} messages/s)\n"
            "{}\n"
            "logs in {}\n",
            plural(rounds_, "round"), plural(messages_, "message"), took,
            static_cast<double>(messages_) / std::max(took, 0.001), join(nodes, ", "), options_.ring.logs.string());
    }

    const UpOptions& options_;
    steady_clock::time_point begun_ = steady_clock::now();
    Children children_;
    LocalRing ring_{options_.ring, children_};
    std::optional<FolderSource> source_{std::in_place, options_.ring.data};
    Sequence next_{1};       ///< the first message that has not been shown
    int failed_starts_ = 0;  ///< how often in a row the ring has not come up
    std::optional<Tailer> tailer_;
    std::string last_error_;  ///< the most recent error from reading the output
    Notices notices_;
    std::vector<Children::Child> ended_;  ///< the exits that check_children() has yet to handle
    steady_clock::time_point check_warnings_at_{};
    std::uint64_t rounds_ = 0;
    std::uint64_t messages_ = 0;
};

int run(UpOptions& options) {
    if (const auto prepared = prepare(options); !prepared) return fail("up", prepared.error().message(), exit_usage);
    return Ring{options}.run();
}

}  // namespace

Command up_command() {
    auto options = std::make_shared<UpOptions>();
    Command command{"up", "Run a local ring with demo clients until Ctrl-C", [options] { return run(*options); }};
    command.add("--nodes", &options->ring.nodes, "Number of nodes", "N").show_default = true;
    command.add("--clients", &options->clients, "Number of demo clients", "N").show_default = true;
    command.add("folder", &options->data, "The data folder, created if missing", "FOLDER").show_default = true;
    command.add("--base-port", &options->ring.base_port, "Client port of node 0; node N uses this port plus N", "PORT")
        .show_default = true;
    command
        .add("--http-base-port", &options->ring.http_base_port, "First status page port, or 0 to disable the page",
             "PORT")
        .show_default = true;
    command
        .add("--feed-base-port", &options->feed_base_port,
             "First feed port, or 0 to disable feeds (default: 7001 if it is free and --base-port is 5001)", "PORT")
        .variable = "ANEL_FEED_PORT";
    command
        .add("--pull-port", &options->pull_port, "Port for PUSH sockets, or 0 for none; a ring with keys has none",
             "PORT")
        .show_default = true;
    command
        .add("--format", &options->ring.format,
             "Format of a new output.txt, which cannot be changed later; jsonl adds sequence, time and sender "
             "(default: classic)")
        .one_of = {"classic", "jsonl"};
    auto& mode = command.add(
        "--mode", &options->ring.mode,
        "In strict mode, the nodes elect each round's writer; fast mode skips that for speed (default: strict)");
    mode.one_of = {"strict", "fast"};
    mode.variable = "ANEL_MODE";
    command.add("--seconds", in_seconds(&options->seconds, 0, 365 * day_ms), "Stop after this many seconds", "S");
    command
        .add("--hop-delay-ms", in_milliseconds(&options->hop_delay_ms, 0, hop_delay_ms_max),
             "How long a token with messages waits at each hop, up to 2000 (default: 70 with five nodes, or 0 without "
             "demo clients)",
             "MS")
        .variable = "ANEL_HOP_DELAY_MS";
    command.add("--interval-ms", in_milliseconds(&options->interval_ms, 0),
                "Time between a demo client's messages (default: 1000, or about three laps if that is longer)", "MS");
    command.add("--quiet", &options->quiet, "Do not print output.txt");
    command.add("--json", &options->json, "Print a summary as one JSON object instead of output.txt");
    command.footer =
        "Exit codes: 0 clean shutdown, 1 a process failed to start or all nodes exited, 2 usage error.\n\n"
        "Example: three nodes, three clients, for ten seconds\n"
        "  anel up /tmp/ring --nodes 3 --clients 3 --seconds 10";
    return command;
}

}  // namespace anel::command

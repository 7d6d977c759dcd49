// The program of a node: reads the settings, puts the parts together, and runs until the node has left the ring.
#include <fmt/format.h>
#include <malloc.h>

#include <atomic>
#include <random>
#include <thread>

#include "common/exit_status.hpp"
#include "common/feed_protocol.hpp"
#include "common/random_number.hpp"
#include "common/try.hpp"
#include "ring/core/version.hpp"
#include "ring/ledger/bid_files.hpp"
#include "ring/node/backend/shared.hpp"
#include "ring/node/daemon.hpp"
#include "ring/node/settings/command_line.hpp"
#include "ring/node/settings/ledger_settings.hpp"
#include "ring/node/settings/memory.hpp"
#include "ring/node/settings/own_address.hpp"
#include "ring/node/slow_start.hpp"
#include "ring/os/clock.hpp"
#include "ring/os/log.hpp"
#include "ring/os/power_cut_risk.hpp"
#include "ring/os/privilege.hpp"
#include "ring/os/systemd.hpp"
#include "ring/services/feed/output_feed.hpp"
#include "ring/services/keys/client_folder.hpp"
#include "ring/services/keys/key_files.hpp"
#include "ring/services/status/health_monitor.hpp"
#include "ring/services/status/status_page.hpp"
#include "ring/transport/route.hpp"

namespace anel {
namespace {

constexpr std::chrono::seconds own_name_timeout{10};

/// The name or address by which others know this node; empty: use the address of its machine.
std::string own_name_of(const Settings& settings) {
    if (!settings.advertise.empty()) return settings.advertise;
    return is_numeric_host(settings.bind) && !is_any_host(settings.bind) ? settings.bind : std::string{};
}

/// The numeric address at which others reach this node. In a container its name may become known only a moment after
/// the start, so this keeps trying for ten seconds.
/// @param landmark  see landmark_of()
Result<std::string> find_own_host(const Settings& settings, const std::string& landmark, Signals& signals) {
    const auto name = own_name_of(settings);
    if (const auto routed = address_towards(landmark)) return *routed;
    if (name.empty()) return is_any_host(settings.bind) ? address_in_network() : "127.0.0.1";
    const ExitOnSignal meanwhile{signals};
    for (const auto until = steady_now() + own_name_timeout;;) {
        auto host = resolve_host(name);
        if (host || steady_now() > until) return host;
        std::this_thread::sleep_for(std::chrono::milliseconds{200});
    }
}

TransportOptions transport_options(const Settings& settings, Incarnation incarnation, const KeyPair& key,
                                   const std::string& own_host) {
    const auto& node = settings.node;
    // A token has bids of token_bytes in all, or one push of any size. Twice that leaves room for their framing.
    const auto link_frame_bytes_max = 2 * (node.token_bytes + node.client_limits.batch_bytes);
    return {
        .self = node.self,
        .incarnation = incarnation,
        .bind_host = bind_host_of(settings, own_host),
        .own_name = own_name_of(settings),
        .own_host = own_host,
        .client_port = settings.port,
        .control_port = settings.cluster_port,
        .link_ports = settings.link_ports,
        // A push above batch_bytes is received all the same, so that its client can be told why it is refused.
        .client_frame_bytes_max = settings.unread_bytes,
        .client_bounds = {.connections = settings.connections,
                          .connections_after_cut = settings.unread_bytes / node.client_limits.window_bytes,
                          .memory_bytes = settings.cut_above_bytes},
        .link_frame_bytes_max = link_frame_bytes_max,
        .key = key,
        .heartbeat = {.every = std::chrono::duration_cast<std::chrono::milliseconds>(node.timing.heartbeat),
                      .timeout = std::chrono::duration_cast<std::chrono::milliseconds>(node.timing.heartbeat_timeout)}};
}

/// Lowers the number of connections to what the limit of open files allows.
Result<void> fit_connections(Settings& settings) {
    auto most = connections_that_fit();
    if (!most) return tl::unexpected{most.error()};
    if (settings.feed_port != 0) *most = *most / (readers_part + 1) * readers_part;
    if (settings.connections > *most) {
        log_warning(
            "the limit of open files allows {} client connections, and memory_bytes would allow {}; raise the limit "
            "with ulimit -n or LimitNOFILE",
            *most, settings.connections);
        settings.connections = *most;
    }
    return {};
}

/// Batches and bids of several megabytes come and go all the time. glibc would give each back to the system, which then
/// has to clear new pages for the next one. The guard gives them back when memory is short.
void keep_freed_memory() {
    mallopt(M_MMAP_THRESHOLD, 32 * 1024 * 1024);  // the largest that glibc accepts
    mallopt(M_TRIM_THRESHOLD, 64 * 1024 * 1024);
}

LedgerOptions ledger_options_of(const Settings& settings, SharedHistogram& sync_us, Mailbox<Result<Input>>& answers) {
    LedgerOptions options;
    options.folder = settings.data;
    options.format = settings.format;
    options.settings = settings.output;
    options.sync_took = [&](std::chrono::microseconds took) {
        sync_us.observe(static_cast<std::uint64_t>(took.count()));
    };
    options.durable = [&](const Result<Round>& durable) {
        answers.put(durable.map([](Round round) -> Input { return BecameDurable{round}; }));
    };
    return options;
}

/// Opens and reads the ledger, builds the node, and runs its loop. A start after a crash or a power cut takes the same
/// path (docs/internals/RECOVERY.md). Returns an error if the node could not start.
Result<ExitStatus> run(Settings settings) {
    keep_freed_memory();
    Signals signals;  // before any thread
    SharedHistogram sync_us;
    Mailbox<Result<Input>> answers;
    const auto ledger_options = ledger_options_of(settings, sync_us, answers);
    start_log(settings.log_level, settings.id);
    for (const auto& line : unknown_variables(own_variables())) log_warning("{}", line);
    // The servers of a remote ledger may need minutes, and this node must react to signals meanwhile.
    std::optional<ExitOnSignal> until_loop;
    if (settings.node.remote_ledger) until_loop.emplace(signals);
    std::optional<SlowStart> slow;
    if (!settings.ledger.empty()) slow.emplace("its data folder to be read");
    const auto shared =
        ANEL_TRY(slow ? share_log(settings, ledger_options, *slow) : share_folder(settings, ledger_options));
    const auto& ledger = shared.ledger;
    const auto& nodes = shared.nodes;
    const auto& ask_copies = shared.ask_copies;
    const auto& key_sync = shared.key_sync;
    const auto self = settings.node.self = shared.self;
    settings.node.format = shared.format;
    settings.node.rotation = shared.rotation;
    name_in_log(self);
    if (slow) slow->waits_for("the rest of the log, from the servers of ANEL_LEDGER");
    if (nodes->descriptor() < 0) {
        log_warning(
            "no inotify watch is available, so this node is slow to notice new nodes; raise "
            "fs.inotify.max_user_instances");
    }
    const auto risk = power_cut_risk(settings.data);
    if (!risk.empty()) log_warning("{}", risk);
    ANEL_TRY(fit_connections(settings));
    const bool finds_address = is_any_host(settings.bind) && settings.advertise.empty();
    const auto landmark = finds_address ? landmark_of(settings) : std::string{};
    const auto own_host = find_own_host(settings, landmark, signals);
    if (!own_host) {
        return ExitStatus{
            2, fmt::format("advertise (ANEL_ADVERTISE): {}; allowed: a name or address at which the others can "
                           "reach this node",
                           own_host.error().message())};
    }
    ANEL_TRY(check_advertise(settings, *own_host));
    FeedMetrics feed_metrics;
    SharedHealth health;
    std::atomic<bool> is_paused = false;
    const auto warnings = [&] { return shared.warnings->all(); };
    const auto check_settings = [own = settings](const OutputSettings& stored) mutable {
        if (own.ledger.empty()) own.node.rotation = stored.rotation_in_force();  // the main loop reloads it
        return warnings_about(own, stored);
    };
    RetentionThread retention{settings.data, check_settings};
    const ProcessInfo process{
        settings, Incarnation{random_number()}, moment_now(), sync_us, feed_metrics, warnings, health, retention, risk};

    const auto key = ANEL_TRY(new_key_pair());
    zmq::context_t context{socket_threads};
    ClientFolder clients{settings.data};
    const auto read_keys = [&] { return key_sync ? shared.read_ring_keys() : clients.read(); };
    auto options = transport_options(settings, process.incarnation, key, *own_host);
    options.client_keys = read_keys();
    options.landmark = landmark;
    const auto transport = ANEL_TRY(Transport::open(context, options));
    std::optional<RegisterFiles> folder_register;
    if (ask_copies)
        folder_register = ANEL_TRY(register_in_folder(settings, options.bind_host, transport->registration()));

    Mailbox<ReportRequest> report_requests;
    StatusPage page{process, report_requests, context, key};
    if (settings.http_port != 0) ANEL_TRY(page.start(transport->refusals()));
    const auto history = ANEL_TRY(ledger->read(Round{}));
    until_loop.reset();
    slow.reset();
    std::optional<LedgerThread> ledger_thread;
    if (settings.node.remote_ledger) ledger_thread.emplace(*ledger, answers);
    CursorsAhead::AskLog ask_log;
    if (ledger_thread) ask_log = [&](auto found) { ledger_thread->ask(FindLastRound{std::move(found)}); };
    std::unique_ptr<OutputFeed> output_feed;
    if (settings.feed_port != 0) {
        output_feed = ANEL_TRY(OutputFeed::start(
            context,
            {.folder = settings.data,
             .at = {options.bind_host, settings.feed_port},
             .now = steady_now,
             .connections = settings.connections / readers_part,
             .bytes_under_way = std::min<std::size_t>(limits::feed_bytes_under_way_max, settings.unread_bytes / 2),
             .ask_log = ask_log,
             .keys = read_keys(),
             .needs_key = settings.read_access == ReadAccess::restricted,
             .metrics = feed_metrics,
             .guard = transport->guard(),
             .why_stale = [&]() -> std::string_view {
                 if (is_paused) return "its disk is full";
                 return health.now().reaches_quorum() ? "" : "it reaches no majority of the servers";
             },
             .found_damage = [&](Sequence first) { retention.check_again(first); }}));
    }

    FileSystem files;
    BidFiles bids{files, settings.data, self};
    Node node{settings.node, process.incarnation, history, std::mt19937_64{random_number()}, moment_now()};
    const auto at = transport->registration();
    log_info("anel {} incarnation {:016x}: clients at {}, nodes at {}, ledger {} up to round {}", version_text(),
             process.incarnation.value, at.clients, at.nodes, settings.data, history.tip.round.value);
    std::optional<HealthMonitor> monitor;
    if (ask_copies) monitor.emplace(HealthMonitor::Parts{self, ask_copies, report_requests, context, key, health});
    CursorChecks cursor_checks{settings.data, ledger->id(), ledger_thread ? &*ledger_thread : nullptr};
    const auto set_feed_keys = [&](const ClientKeys& keys) {
        if (output_feed) output_feed->clients_are(keys);
    };
    Daemon daemon{{.node = node,
                   .ledger = *ledger,
                   .ledger_thread = ledger_thread ? &*ledger_thread : nullptr,
                   .check_path = shared.check_path,
                   .reload_rotation = shared.reload_rotation,
                   .cursor_checks = cursor_checks,
                   .nodes = *nodes,
                   .transport = *transport,
                   .keys_descriptor = key_sync ? key_sync->descriptor() : clients.descriptor(),
                   .read_keys = read_keys,
                   .set_feed_keys = set_feed_keys,
                   .bids = bids,
                   .signals = signals,
                   .answers = answers,
                   .report_requests = report_requests,
                   .space_check = ask_copies ? std::optional{SpaceCheck{settings}} : std::nullopt,
                   .may_change_id = !settings.id,
                   .on_pause = [&] { is_paused = true; },
                   .space_held = [&] { return retention.seen().held; }},
                  self,
                  settings.node.client_limits,
                  {.status = [&](const Report& report) { return status_json(report, process); },
                   .metrics = [&](const Report& report) { return metrics_json(report, process); }}};
    notify_ready();
    auto ending = daemon.run();
    if (ending.exit_code != 0 || is_paused) return ending;
    if (const auto finished = ledger->finish(node.status().tip.round); !finished)
        return exit_status_of(finished.error());
    log_info("left the ring");
    return ending;
}

/// Runs the node, and restarts it when it asks for that. With a remote ledger, a start on a full disk waits for space.
ExitStatus run_with_restarts(const Settings& settings) {
    while (true) {
        const auto ran = run(settings);
        if (ran && ran->exit_code == exit_code_restart) continue;
        if (ran) return *ran;
        const SpaceCheck space_check{settings};
        const auto code = ran.error().code;
        const bool lacks_space =
            code == ErrorCode::disk_full || (code == ErrorCode::folder_unusable && !space_check.has_space());
        if (settings.ledger.empty() || !lacks_space) return exit_status_of(ran.error());
        fmt::print(stderr, "aneld: {}\n", space_check.warning(ran.error()));
        Signals signals;
        const ExitOnSignal meanwhile{signals};
        do {
            // The retention limit may be new, or a reader that blocked it may be gone. The next start reports errors.
            FileSystem files;
            (void)prune(files, settings.data, {.now_us = moment_now().wall_us});
            std::this_thread::sleep_for(SpaceCheck::poll_interval);
        } while (!space_check.has_space());
    }
}

}  // namespace
}  // namespace anel

int main(int argc, char** argv) {
    const auto asked = anel::read_command_line({argv + 1, argv + argc});
    if (!asked) return anel::report_exit(anel::exit_status_of(asked.error()));
    if (!asked->print.empty()) {
        fmt::print("{}", asked->print);
        return 0;
    }
    const anel::PrivilegeGuard guard;
    const auto entered = anel::enter_data_folder(asked->settings.data);  // before any thread
    const auto ending = entered ? anel::run_with_restarts(asked->settings) : anel::exit_status_of(entered.error());
    return anel::report_exit(ending);
}

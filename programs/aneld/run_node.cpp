#include <unistd.h>

#include <atomic>
#include <format>
#include <functional>
#include <thread>

#include "common/base/exit_status.hpp"
#include "common/base/random_number.hpp"
#include "common/base/try.hpp"
#include "common/files/data_folder/power_cut_risk.hpp"
#include "common/files/io/env.hpp"
#include "common/files/users/path_walk.hpp"
#include "common/files/users/permissions.hpp"
#include "common/files/users/privilege.hpp"
#include "common/os/clock.hpp"
#include "common/os/log.hpp"
#include "common/os/systemd.hpp"
#include "common/protocol/feed_protocol.hpp"
#include "programs/aneld/container_volume.hpp"
#include "programs/aneld/daemon.hpp"
#include "programs/aneld/feed/output_feed.hpp"
#include "programs/aneld/heap.hpp"
#include "programs/aneld/nats/health_monitor.hpp"
#include "programs/aneld/page/status_page.hpp"
#include "programs/aneld/run_node.hpp"
#include "programs/shared/settings/command_line.hpp"
#include "programs/shared/settings/ledger_settings.hpp"
#include "programs/shared/settings/memory.hpp"
#include "programs/shared/settings/own_address.hpp"
#include "ring/core/version.hpp"
#include "ring/transport/own_host.hpp"
#include "store/keys/key_files.hpp"
#include "store/read/folder_reader.hpp"
#include "store/repair/auto_repair.hpp"
#include "store/retention/retention_thread.hpp"

namespace anel {
namespace {

constexpr std::chrono::seconds own_name_timeout{10};

/// Returns the name or address to advertise, or an empty string to use the machine's address.
std::string own_name_of(const Settings& settings) {
    if (!settings.advertise.empty()) return settings.advertise;
    return is_numeric_host(settings.bind) && !is_any_host(settings.bind) ? settings.bind : std::string{};
}

/// Returns the numeric address to advertise. Retries for ten seconds, because a container's name may not resolve
/// immediately after startup.
/// @param landmark  see landmark_of()
Result<std::string> find_own_host(const Settings& settings, const std::string& landmark, Signals& signals) {
    const auto name = own_name_of(settings);
    if (const auto routed = address_towards(landmark)) return *routed;
    if (name.empty()) return is_any_host(settings.bind) ? address_in_network() : "127.0.0.1";
    const auto meanwhile = exit_on_signal(signals);
    for (const auto until = steady_now() + own_name_timeout;;) {
        auto host = resolve_host(name);
        if (host) return host;
        if (steady_now() > until) {
            return failure(ErrorCode::bad_configuration,
                           std::format("advertise (ANEL_ADVERTISE): {}; set it to a name or address at which other "
                                       "nodes can reach this node",
                                       host.error().message()));
        }
        std::this_thread::sleep_for(std::chrono::milliseconds{200});
    }
}

/// The Debian package's gateway must write to the package's ring, although it may not read the log.
std::optional<uid_t> package_gateway_user() {
    return user_named("anel") == ::geteuid() ? user_named("anel-gateway") : std::nullopt;
}

/// Returns the rule for a port of a ring without keys.
FindStranger keyless_rule(const Settings& settings, std::optional<uid_t> guest = std::nullopt) {
    if (settings.allow_anonymous) return {};
    return [data = settings.data, guest](int connection) { return find_stranger(connection, data, guest); };
}

TransportOptions transport_options(const Settings& settings, Incarnation incarnation, const KeyPair& key,
                                   const std::string& own_host) {
    const auto& node = settings.node;
    // A token carries up to token_bytes of messages, or a single larger batch. Double the limit to allow for encoding
    // overhead.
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
        // Let the socket accept frames larger than batch_bytes, so we can reject them with an explanation.
        .client_frame_bytes_max = settings.unread_bytes,
        .client_bounds = {.connections = settings.connections,
                          .connections_after_cut = settings.unread_bytes / node.client_limits.window_bytes,
                          .memory_bytes = settings.cut_above_bytes},
        .link_frame_bytes_max = link_frame_bytes_max,
        .key = key,
        .heartbeat = {.every = std::chrono::duration_cast<std::chrono::milliseconds>(node.timing.heartbeat),
                      .timeout = std::chrono::duration_cast<std::chrono::milliseconds>(node.timing.heartbeat_timeout)},
        .find_stranger = keyless_rule(settings, package_gateway_user())};
}

/// Caps the number of connections to fit the open file limit.
Result<void> fit_connections(Settings& settings) {
    auto most = connections_that_fit();
    if (!most) return std::unexpected{most.error()};
    if (settings.feed_port != 0) *most = *most / (readers_part + 1) * readers_part;
    if (settings.connections > *most) {
        log_warning(
            "the open file limit allows {} client connections, but memory_bytes would allow {}; raise the limit with "
            "ulimit -n or LimitNOFILE",
            *most, settings.connections);
        settings.connections = *most;
    }
    return {};
}

LedgerOptions ledger_options_of(const Settings& settings, Synchronized<Histogram>& sync_us, LedgerAnswers& answers) {
    LedgerOptions options;
    options.folder = settings.data;
    options.format = settings.format;
    options.settings = settings_of_new_ledger(settings);
    options.sync_took = [&](std::chrono::microseconds took) {
        sync_us.update([&](Histogram& all) { all.observe(static_cast<std::uint64_t>(took.count())); });
    };
    options.warn = [](const std::string& text) { log_warning("{}", text); };
    options.durable = [&](const Result<Round>& durable) {
        answers.put(durable.transform([](Round round) -> Input { return BecameDurable{round}; }));
    };
    return options;
}

/// Owns a node's components until it exits or restarts. They stop in reverse declaration order.
class RunningNode {
public:
    RunningNode(Settings settings, MakeBackend make_backend)
        : settings_{std::move(settings)},
          disk_{settings_.node.remote_ledger ? std::make_unique<DiskWatchdog>() : nullptr},
          backend_{make_backend(settings_)} {}

    /// Starts and runs the node. Normal startup also recovers from a crash or power loss (docs/internals/recovery.md).
    /// @return an error if the node could not start
    Result<ExitStatus> run() {
        ANEL_TRY(open_backend());
        ANEL_TRY(open_ports());
        auto history = ANEL_TRY(backend_->ledger().read(Round{}));
        monitor_ = backend_->finish_startup({settings_.node.self, report_requests_, context_, key_, health_});
        ledger_queue_.emplace(backend_->ledger(), [this](Result<Input> answer) { answers_.put(std::move(answer)); });
        if (settings_.feed_port != 0) feed_ = ANEL_TRY(OutputFeed::start(context_, feed_options()));
        return run_loop(std::move(history));
    }

private:
    Result<void> open_backend() {
        const auto opened = ANEL_TRY(backend_->open(ledger_options_of(settings_, sync_us_, answers_), signals_));
        settings_.node.self = opened.self;
        settings_.node.format = opened.format;
        settings_.node.rotation = opened.rotation;
        known_ledger_.manifest = opened.manifest;
        name_in_log(opened.self);
        if (backend_->nodes().descriptor() < 0) {
            log_warning(
                "inotify is unavailable, so this node is slow to notice new nodes; raise fs.inotify.max_user_instances "
                "and fs.inotify.max_user_watches");
        }
        power_cut_risk_ = power_cut_risk(settings_.data);
        if (!power_cut_risk_.empty()) log_warning("{}", power_cut_risk_);
        return {};
    }

    /// Opens the ports. Also starts retention, because the status page shows its state.
    Result<void> open_ports() {
        ANEL_TRY(fit_connections(settings_));
        const bool finds_address = is_any_host(settings_.bind) && settings_.advertise.empty();
        const auto landmark = finds_address ? landmark_of(settings_) : std::string{};
        const auto own_host = ANEL_TRY(find_own_host(settings_, landmark, signals_));
        ANEL_TRY(check_advertise(settings_, own_host));
        retention_.emplace(known_ledger_, std::bind_front(warnings_about, settings_));
        process_.emplace(ProcessInfo{settings_, Incarnation{random_number()}, moment_now(), sync_us_, feed_metrics_,
                                     [this] { return backend_->warnings(); }, health_, retention_->health(),
                                     power_cut_risk_});
        key_ = ANEL_TRY(new_key_pair());
        auto options = transport_options(settings_, process_->incarnation, key_, own_host);
        options.client_keys = backend_->read_keys();
        options.landmark = landmark;
        bind_host_ = options.bind_host;
        transport_ = ANEL_TRY(Transport::open(context_, options));
        ANEL_TRY(backend_->record_address(bind_host_, transport_->registration()));
        page_.emplace(*process_, report_requests_, context_, key_);
        if (settings_.http_port == 0) return {};
        return page_->start(
            transport_->refusals(),
            {.folder = settings_.data, .known_durable = known_durable_, .why_stale = [this] { return why_stale(); }});
    }

    std::string_view why_stale() const {
        if (const char* why = why_paused_) return why;
        return health_.now().reaches_quorum() ? "" : "it cannot find a working leader among the NATS servers";
    }

    /// A replica's node hears of a round from the log or from the token, whichever is first.
    Round known_round() const {
        const auto replica = backend_->replica_progress();
        if (!replica || why_paused_ != nullptr) return {};
        const Round durable = known_durable_;
        return durable == unknown_round ? replica->received : std::max(durable, replica->received);
    }

    FeedOptions feed_options() {
        CursorsAhead::AskLog ask_log;
        if (settings_.node.remote_ledger)
            ask_log = [this](auto found) { ledger_queue_->submit(FindLastRound{std::move(found)}); };
        return {
            .folder = settings_.data,
            .at = {bind_host_, settings_.feed_port},
            .now = steady_now,
            .connections = settings_.connections / readers_part,
            .bytes_in_flight_max = std::min<std::size_t>(limits::feed_bytes_in_flight_max, settings_.unread_bytes / 2),
            .ask_log = ask_log,
            .keys = backend_->read_keys(),
            .needs_key = settings_.read_access == ReadAccess::restricted,
            .find_stranger = keyless_rule(settings_),
            .metrics = feed_metrics_,
            .guard = transport_->guard(),
            .known_durable = known_durable_,
            .known_round = [this] { return known_round(); },
            .why_stale = [this] { return why_stale(); },
            .found_damage = [this](Sequence first) { retention_->health().check_again(first); },
            .admit_reader = [this](const CommitCursor& request) { return backend_->admit_reader(request); }};
    }

    ExitStatus run_loop(History history) {
        const auto at = transport_->registration();
        log_info("anel {} incarnation {:016x}: clients at {}, nodes at {}, ledger {} up to round {}", version_text(),
                 process_->incarnation.value, at.clients, at.nodes, settings_.data, history.tip.round.value);
        const auto set_feed_keys = [this](const ClientKeys& keys) {
            if (feed_) feed_->set_client_keys(keys);
        };
        Daemon daemon{{.process = *process_,
                       .backend = *backend_,
                       .ledger = *ledger_queue_,
                       .answers = answers_,
                       .transport = *transport_,
                       .signals = signals_,
                       .disk = disk_.get(),
                       .report_requests = report_requests_,
                       .known_durable = known_durable_,
                       .why_paused = why_paused_,
                       .set_feed_keys = set_feed_keys},
                      history};
        history = {};  // the core has its own copy of the tables, which can be large
        notify_ready();
        auto status = begin_shutdown(daemon.run());
        if (status.exit_code != 0 || why_paused_ != nullptr) return status;
        const auto finished = backend_->ledger().finish(daemon.node().status().tip.round);
        if (!finished) return begin_shutdown(exit_status_of(finished.error()));
        log_info("left the ring");
        return status;
    }

    /// Stopping the other threads waits for the disk, so make sure that the process can end even if the disk hangs.
    ExitStatus begin_shutdown(ExitStatus status) {
        if (status.exit_code == exit_code_restart || status.exit_code == exit_code_heal)
            exit_on_signal_ = exit_on_signal(signals_);
        else if (disk_) disk_->exit_if_hung(status);
        return status;
    }

    Settings settings_;
    Signals signals_;  ///< must be constructed before any thread starts
    /// Null unless the folder is a replica. After a restart, it learns the disk's speed anew from the startup's syncs.
    std::unique_ptr<DiskWatchdog> disk_;
    std::jthread exit_on_signal_;
    Synchronized<Histogram> sync_us_;
    LedgerAnswers answers_;
    SlowSyncWatch slow_syncs_{[this](Duration took) { answers_.put(Input{SyncEnded{took}}); }};
    std::unique_ptr<Backend> backend_;
    std::string power_cut_risk_;
    FeedMetrics feed_metrics_;
    Synchronized<ClusterHealth> health_;
    std::atomic<const char*> why_paused_ = nullptr;
    std::atomic<Round> known_durable_ = unknown_round;
    KnownLedger known_ledger_{settings_.data};
    std::optional<RetentionThread> retention_;
    std::optional<ProcessInfo> process_;
    KeyPair key_;
    zmq::context_t context_{socket_threads};
    std::string bind_host_;
    std::unique_ptr<Transport> transport_;
    Mailbox<ReportRequest> report_requests_;
    std::optional<StatusPage> page_;
    std::unique_ptr<HealthMonitor> monitor_;
    std::optional<LedgerQueue> ledger_queue_;
    std::unique_ptr<OutputFeed> feed_;
};

/// Waits for free disk space after a startup that failed on a full disk.
void wait_for_space(const Settings& settings, const SpaceCheck& space_check) {
    Signals signals;
    const auto meanwhile = exit_on_signal(signals);
    do {
        // Keep trying to delete old files, since the operator may have lowered the retention limit or removed a reader
        // that needed them. Ignore errors, because the next startup reports them.
        (void)prune(settings.data, {.now_us = moment_now().wall_us});
        std::this_thread::sleep_for(SpaceCheck::poll_interval);
    } while (!space_check.has_space());
}

/// Returns whether missing text has stopped the node, and is back now.
Result<bool> heal_if_due(const TextHealer& healer, const Result<ExitStatus>& ran) {
    const bool is_due =
        ran ? ran->exit_code == exit_code_heal
            : ran.error().code == ErrorCode::modified_externally || ran.error().code == ErrorCode::folder_unusable;
    if (!is_due) return false;
    Signals signals;
    const auto meanwhile = exit_on_signal(signals);
    const bool is_healed = ANEL_TRY(healer.heal(ran.has_value()));
    if (ran && !is_healed) return failure(ErrorCode::modified_externally, ran->text);
    return is_healed;
}

/// Runs the node, and restarts it on request.
ExitStatus run_with_restarts(const Settings& settings, MakeBackend make_backend) {
    keep_freed_memory();
    const auto space_check = make_backend(settings)->space_check();
    while (true) {
        start_log(settings.log_level);
        name_in_log(settings.id);
        for (const auto& line : unknown_variables(own_variables())) log_warning("{}", line);
        const TextHealer healer{settings.data};
        const auto ran = RunningNode{settings, make_backend}.run();
        if (ran && ran->exit_code == exit_code_restart) continue;
        const auto healed = heal_if_due(healer, ran);
        if (!healed) return exit_status_of(healed.error());
        if (*healed) continue;
        if (ran) return *ran;
        const auto code = ran.error().code;
        const bool lacks_space = space_check && (code == ErrorCode::disk_full ||
                                                 (code == ErrorCode::folder_unusable && !space_check->has_space()));
        if (!lacks_space) return exit_status_of(ran.error());
        log_error("{}", space_check->warning(ran.error()));
        wait_for_space(settings, *space_check);
    }
}

}  // namespace

ExitStatus run_node(const Settings& settings, MakeBackend make_backend) {
    const PrivilegeGuard guard;
    if (const auto kept = check_is_on_volume(settings.data); !kept) return exit_status_of(kept.error());
    const auto entered = enter_data_folder(settings.data);  // must run before any thread starts
    if (!entered) return exit_status_of(entered.error());
    keep_others_out_like(settings.data);
    return run_with_restarts(settings, make_backend);
}

}  // namespace anel

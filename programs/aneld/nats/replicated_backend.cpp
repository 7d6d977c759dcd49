// The backend for a ring on several machines. The NATS servers listed in ANEL_LEDGER store the log, and each node keeps
// a replica in its data folder.
#include <atomic>
#include <format>
#include <future>

#include "common/base/try.hpp"
#include "common/files/io/file_lock.hpp"
#include "common/files/io/retry.hpp"
#include "common/os/log.hpp"
#include "common/os/periodic_thread.hpp"
#include "common/os/worker.hpp"
#include "common/protocol/endpoint.hpp"
#include "common/text/lines.hpp"
#include "programs/aneld/nats/health_monitor.hpp"
#include "programs/aneld/run_node.hpp"
#include "programs/shared/settings/own_address.hpp"
#include "ring/ledger/output_settings.hpp"
#include "ring/ledger/register_files.hpp"
#include "store/replication/engine.hpp"
#include "store/replication/log/log_ledger.hpp"
#include "store/replication/replica/own_log.hpp"
#include "store/replication/replica/refetch.hpp"
#include "store/replication/replica/replica_folder.hpp"
#include "store/replication/shared/deletion_mark.hpp"
#include "store/replication/shared/key_sync.hpp"
#include "store/replication/shared/reader_homes.hpp"
#include "store/replication/shared/shared_value.hpp"

namespace anel {
namespace {

// All replicas have the same output files, so the ring has a single rotation policy, which the engine stores.
//
// `anel settings` changes the policy in one folder and creates the `new_rotation` marker. That folder's node publishes
// the policy when it restarts, and the other nodes adopt it when they restart. Until then, files are rotated according
// to the policy of whichever node holds the token, which is harmless.

std::string rotation_text(const OutputRotation& rotation) {
    return std::format("{} {} {}", rotation.bytes, rotation.seconds, rotation.seconds_min);
}

std::optional<OutputRotation> parse_rotation(std::string_view text) {
    const auto bytes = parse_number(take_until(' ', text));
    const auto seconds = parse_number<std::uint32_t>(take_until(' ', text));
    const auto seconds_min = parse_number<std::uint32_t>(take_until(' ', text));
    if (!bytes || !seconds || !seconds_min) return std::nullopt;
    return OutputRotation{*bytes, *seconds, *seconds_min};
}

/// Copies the ring's rotation policy to this folder. If the ring has no policy yet, or the folder has the
/// `new_rotation` marker, publishes the folder's policy instead. Fails with `unreachable` if the servers do not
/// respond or the policy keeps changing, or like read_settings() or replace_settings().
Result<void> share_rotation(SharedValue& value, const Folders& folders) {
    const auto lock = ANEL_TRY(lock_out_other_writers(folders.anel));
    const auto own = ANEL_TRY(read_settings(folders));
    const bool is_new = ANEL_TRY(unshared_rotation(folders).exists());
    return retry_on_race(
        [&]() -> Result<void> {
            const auto seen = ANEL_TRY(value.read());
            const auto of_ring = parse_rotation(seen.text);
            auto agreed = own;
            if (of_ring && !is_new && of_ring != own.rotation_in_force()) agreed.rotation = *of_ring;
            // This folder's retention limits may require a different rotation size or interval from the ring's.
            const auto wanted = agreed.rotation_in_force();
            if (wanted != of_ring && !ANEL_TRY(value.replace(seen.position, rotation_text(wanted))))
                return try_again("the ring's rotation settings change faster than they can be read");
            if (agreed != own) ANEL_TRY(replace_settings(folders, agreed));
            return unshared_rotation(folders).remove();
        },
        [](const Error& last) { return failure(ErrorCode::unreachable, last.cause); });
}

/// Fetches the ring's rotation policy from the servers, or uses the one in the local folder if they do not respond.
/// This is safe, because the policy only affects where the output is split into files.
Result<OutputRotation> rotation_of_ring(SharedValue& value, const Folders& folders) {
    constexpr int attempts = 3;
    auto shared = share_rotation(value, folders);
    for (int attempt = 1; !shared && attempt < attempts; ++attempt) shared = share_rotation(value, folders);
    if (!shared) log_warning("using this folder's own rotation settings: {}", shared.error().message());
    return read_rotation(folders);
}

class ReplicatedBackend final : public Backend {
public:
    explicit ReplicatedBackend(Settings settings) : settings_{std::move(settings)} {}

    Result<Opened> open(const LedgerOptions& options, Signals& signals) override {
        exit_on_signal_ = exit_on_signal(signals);
        const auto log_wait = [this](const std::stop_token&) {
            log_info("still starting: waiting for {}", awaited_.load());
        };
        startup_log_ = periodic_thread("anel-startup", std::chrono::seconds{5}, std::chrono::seconds{30}, log_wait);
        ANEL_TRY(open_ledger(options));
        awaited_ = "the servers of ANEL_LEDGER to confirm its node id";
        self_ = ANEL_TRY(engine_.nodes->take_id(settings_.id));
        deletion_watch_ = mark_deletions(*engine_.deleted, replica_->folders(), self_);
        awaited_ = "the ring's keys, from the servers of ANEL_LEDGER";
        key_sync_ = ANEL_TRY(
            KeySync::start(*engine_.keys, {.folder = settings_.data, .self = self_, .warnings = engine_.warnings}));
        reader_homes_.emplace(*engine_.readers, replica_->folders(), self_);
        awaited_ = "the rest of the log, from the servers of ANEL_LEDGER";
        return Opened{self_, engine_.format, rotation_, {}};
    }

    /// Registers the node in its data folder as well as on the servers, because `anel doctor` looks for nodes in the
    /// folder.
    Result<void> record_address(const std::string& bind_host, const Registration& own) override {
        auto nearby = own;
        for (auto* address : {&nearby.nodes, &nearby.clients}) {
            *address = to_text({host_nearby(bind_host), parse_endpoint(*address).value_or(Endpoint{}).port});
        }
        in_folder_ = ANEL_TRY(RegisterFiles::open(settings_.data));
        ANEL_TRY(in_folder_->take_id(std::nullopt));
        return in_folder_->register_node(nearby);
    }

    std::unique_ptr<HealthMonitor> finish_startup(const MonitorParts& monitor) override {
        exit_on_signal_ = {};
        startup_log_ = {};
        return std::make_unique<HealthMonitor>(monitor, engine_.ask_replicas, engine_.ask_servers);
    }

    Ledger& ledger() override { return *ledger_; }
    NodeRegister& nodes() override { return *engine_.nodes; }

    /// Checks in the background and returns the previous result, because the main loop must be able to report a hung
    /// disk. The delay is safe, since the log has all acked messages.
    Result<void> check_path() override {
        if (path_check_.valid()) {
            if (path_check_.wait_for(std::chrono::seconds{0}) == std::future_status::timeout) return {};
            ANEL_TRY(path_check_.get());
        }
        const auto result = std::make_shared<std::promise<Result<void>>>();
        path_check_ = result->get_future();
        path_worker_.submit([this, result] { result->set_value(replica_->check_path()); });
        return {};
    }
    /// A node reads the ring's rotation policy only at startup.
    OutputRotation reload_rotation() override { return rotation_; }

    /// Also collects other nodes' warnings about their keys. A node with a key problem rejects all clients, so the
    /// other nodes must report the problem on its behalf.
    ClientKeys read_keys() override {
        auto keys = key_sync_->read();
        for (NodeId node{0}; node.value < limits::nodes_max; node = node.next()) {
            const auto warning = keys.warnings.find(node.value);
            const bool applies =
                warning != keys.warnings.end() && node != self_ && engine_.nodes->known().contains(node);
            engine_.warnings->set(
                std::format("keys of {}", node.value),
                applies ? std::optional{Error{ErrorCode::bad_configuration, warning->second}} : std::nullopt);
        }
        return keys;
    }
    int keys_descriptor() const override { return key_sync_->descriptor(); }

    ReadResult<std::unique_lock<std::mutex>> admit_reader(const CommitCursor& request) override {
        return reader_homes_->admit(request);
    }

    std::optional<SpaceCheck> space_check() const override { return SpaceCheck{settings_}; }
    std::optional<ReplicaProgress> replica_progress() const override {
        return ReplicaProgress{ledger_->received(), replica_->stored()};
    }
    std::vector<std::string> warnings() const override { return engine_.warnings->all(); }

private:
    /// Connects to the servers only if a record is damaged.
    Result<void> refetch_damaged(const LedgerOptions& options, LedgerId own) {
        std::optional<Engine> engine;
        const auto connect = [&]() -> Result<ReplicatedLog*> {
            awaited_ = "the servers of ANEL_LEDGER, to replace a damaged journal record";
            auto opened = open_engine(engine_address_of(settings_), std::nullopt, options.format);
            if (!opened && opened.error().code != ErrorCode::log_missing) return forward_error(opened);
            return opened && opened->start.id == own ? engine.emplace(std::move(*opened)).log.get() : nullptr;
        };
        const auto rounds = ANEL_TRY(refetch_damaged_rounds(options.folder, connect));
        if (!rounds.empty()) {
            log_warning("the journal was damaged at round {}, so {} fetched from the servers again; check the disk",
                        rounds.front().value,
                        rounds.size() == 1 ? "1 round was" : std::format("{} rounds were", rounds.size()));
        }
        return {};
    }

    /// Waits for the servers as long as it takes, as the other steps of the start do.
    Result<void> check_may_start_empty() {
        awaited_ = "the servers of ANEL_LEDGER to tell whether other machines have deleted messages";
        for (;; std::this_thread::sleep_for(std::chrono::milliseconds{200})) {
            const auto checked = check_may_fetch_all(*engine_.deleted, *engine_.nodes, engine_.start.id);
            const bool is_unknown = !checked && checked.error().code == ErrorCode::unreachable;
            engine_.warnings->set("deletions", is_unknown ? std::optional{checked.error()} : std::nullopt);
            if (!is_unknown) return checked;
        }
    }

    /// Opens the replica, connects to the servers, and catches up with the log.
    Result<void> open_ledger(const LedgerOptions& options) {
        const auto own = ANEL_TRY(LocalReplica::id_of(options.folder).transform_error(with_hint_for_replica));
        LocalReplica::Options replica_options{.folder = options.folder,
                                              .id = own.value_or(LedgerId{}),
                                              .format = options.format,
                                              .settings = options.settings,
                                              .checkpoint_bytes = settings_.node.checkpoint_bytes,
                                              .checkpoint_rounds = settings_.node.checkpoint_rounds,
                                              .sync_took = options.sync_took,
                                              .boot = {},
                                              .warn = options.warn};
        if (own) ANEL_TRY(refetch_damaged(options, *own));
        std::unique_ptr<LocalReplica> replica;
        if (own) replica = ANEL_TRY(LocalReplica::open(replica_options).transform_error(with_hint_for_replica));
        awaited_ = "the servers of ANEL_LEDGER";
        engine_ = ANEL_TRY(open_own_log(engine_address_of(settings_), replica.get(), options.format));
        replica_options.id = engine_.start.id;
        replica_options.format = engine_.format;
        if (!replica || replica->round() == Round{}) ANEL_TRY(check_may_start_empty());
        if (!replica) replica = ANEL_TRY(LocalReplica::open(replica_options));
        rotation_ = ANEL_TRY(rotation_of_ring(*engine_.rotation, replica->folders()));
        replica_ = replica.get();
        awaited_ = "the servers of ANEL_LEDGER to accept an entry and return earlier entries";
        ledger_ = ANEL_TRY(LogLedger::open(std::move(engine_.log), std::move(replica), engine_.start,
                                           {.rotation = rotation_, .durable = options.durable}));
        return {};
    }

    Settings settings_;
    NodeId self_{};
    OutputRotation rotation_{};
    std::jthread exit_on_signal_;  ///< active until the main loop starts
    std::atomic<const char*> awaited_ = "its data folder to be read";
    std::jthread startup_log_;  ///< logs `awaited_` until the main loop starts
    std::unique_ptr<LogLedger> ledger_;
    LocalReplica* replica_ = nullptr;  ///< owned by the ledger
    Engine engine_;                    ///< without its log, which the ledger has taken
    std::jthread deletion_watch_;
    std::unique_ptr<KeySync> key_sync_;
    std::optional<ReaderHomes> reader_homes_;
    std::optional<RegisterFiles> in_folder_;
    std::future<Result<void>> path_check_;
    Worker path_worker_{"anel-path-check"};  ///< declared last because it uses the ledger
};

std::unique_ptr<Backend> make_replicated_backend(const Settings& settings) {
    return std::make_unique<ReplicatedBackend>(settings);
}

}  // namespace

ExitStatus run_replicated_node(const Settings& settings) { return run_node(settings, make_replicated_backend); }

}  // namespace anel

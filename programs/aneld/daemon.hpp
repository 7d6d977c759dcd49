// The main loop of aneld. It runs the ring as ring/example/small_node.cpp does, and adds what a production node needs:
// client keys, cursor checks, reports, a graceful stop, and a pause while its disk does not work.
#pragma once

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/exit_status.hpp"
#include "common/os/synchronized.hpp"
#include "common/os/worker.hpp"
#include "programs/aneld/backend.hpp"
#include "programs/aneld/disk_watch.hpp"
#include "programs/aneld/heap.hpp"
#include "programs/aneld/monitoring/observer.hpp"
#include "programs/aneld/monitoring/report.hpp"
#include "programs/aneld/monitoring/report_text.hpp"
#include "programs/aneld/progress_watch.hpp"
#include "programs/aneld/signals.hpp"
#include "programs/aneld/space_check.hpp"
#include "ring/core/config.hpp"
#include "ring/core/io.hpp"
#include "ring/driver/driver.hpp"
#include "ring/driver/ledger_queue.hpp"
#include "ring/transport/mailbox.hpp"
#include "ring/transport/ring_network.hpp"
#include "store/read/folder_reader.hpp"

namespace anel {

// When a client resumes a session, its hello contains a cursor: the ledger position of its last acknowledged message.
// The hello is passed to the core only if the ledger still contains that position (docs/internals/design.md, promise S7).
//
// For example, client "tea" receives an ack for sequence 50. Then a snapshot that ends at sequence 30 is restored, and
// other clients write 31 to 60. The round that contains sequence 50 now has a different hash, so the next hello from
// "tea" is rejected with `other_history`.

/// Reads the folder on a separate thread, so that connecting clients do not delay the token.
class CursorChecks {
public:
    /// Either the hello to pass to the core, or the rejection to send.
    using Verdict = std::variant<ClientArrived, ReplyClient>;

    /// @param remote  used to check whether a replica is up to date; null if the folder is not a replica
    CursorChecks(std::filesystem::path folder, LedgerId ledger, LedgerQueue* remote);

    /// Returns true if the request is a hello whose cursor needs checking. The verdict is then delivered later.
    [[nodiscard]] bool takes(const ClientArrived& arrived);
    [[nodiscard]] Mailbox<Verdict>& verdicts() { return verdicts_; }

private:
    struct Shown {
        ClientArrived arrived;
        HelloRequest hello;
    };
    void judge_waiting();
    void judge(FolderReader& reader, std::vector<Shown> hellos);
    /// Waits until the replica contains every round decided so far. Returns false on timeout.
    [[nodiscard]] bool catch_up(FolderReader& reader);

    std::filesystem::path folder_;
    LedgerId ledger_;
    LedgerQueue* remote_;
    /// Keeps the promise alive, so that the future times out instead of throwing if the ledger drops the request.
    std::shared_ptr<std::promise<Round>> asked_;
    std::future<Round> last_round_;  ///< valid while a query to the remote ledger is pending
    Mailbox<Verdict> verdicts_;
    std::mutex mutex_;  ///< guards `waiting_`
    std::vector<Shown> waiting_;
    std::optional<FolderReader> reader_;
    Worker worker_{"anel-cursors", [this] { reader_.reset(); }};
};

/// Answers `compare` requests on a thread of its own, one for each sender at a time.
class Comparisons {
public:
    /// @param verdicts  receives the replies, and must outlive this object
    Comparisons(std::filesystem::path folder, const limits::ClientLimits& limits,
                Mailbox<CursorChecks::Verdict>& verdicts)
        : reader_{std::move(folder), ReadLevel::decided}, limits_{limits}, verdicts_{verdicts} {}

    /// Returns true if this is a valid `compare` request. The reply is then delivered later.
    [[nodiscard]] bool takes(const ClientArrived& arrived);

private:
    [[nodiscard]] Reply answer(const CompareRequest& request);

    FolderReader reader_;
    limits::ClientLimits limits_;
    Mailbox<CursorChecks::Verdict>& verdicts_;
    Synchronized<std::set<Sender>> senders_;  ///< those that wait for a reply
    std::optional<Worker> worker_;            ///< started by the first request
};

// The `hop_delay_ms` setting, which slows the token down so that people can watch it. To the core, it is a slow link.

/// Delays only tokens that carry messages, so view changes are as quick as ever. A hello or a result is quick too, unless
/// it must wait for such a token or share it.
class HopDelay {
public:
    explicit HopDelay(Duration delay) : delay_{delay} {}

    /// Returns `config` with enough time for a delayed hop to be acked.
    [[nodiscard]] NodeConfig allowed_in(NodeConfig config) const {
        config.timing.silence = std::max(config.timing.silence, config.timing.token_timeout) + delay_;
        return config;
    }

    /// Returns true if the caller must not send this now.
    [[nodiscard]] bool holds_back(const SendLink& send, Instant now) {
        const auto* token = std::get_if<Token>(&send.message);
        if (delay_ == Duration::zero() || token == nullptr || !token->open) return false;
        if (std::ranges::none_of(token->open->bids, [](const Bid& bid) { return bid.earliest.has_value(); }))
            return false;
        waiting_ = send;
        since_ = now;
        return true;
    }
    [[nodiscard]] std::optional<Instant> due() const {
        return waiting_ ? std::optional{since_ + delay_} : std::nullopt;
    }
    /// Returns the waiting token once it is due.
    [[nodiscard]] std::optional<SendLink> take(Instant now) {
        return now >= since_ + delay_ ? std::exchange(waiting_, std::nullopt) : std::nullopt;
    }
    void turn_off() { delay_ = {}; }

private:
    Duration delay_;
    std::optional<SendLink> waiting_;
    Instant since_;
};

/// A pseudo exit code that restarts the node within the same process.
inline constexpr int exit_code_restart = -1;
/// Another one, which first writes missing text again.
inline constexpr int exit_code_heal = -2;

class Daemon final : Driver::Host {
public:
    /// What exists before the loop starts. Most of it is shared with other threads.
    struct Parts {
        const ProcessInfo& process;
        Backend& backend;
        LedgerQueue& ledger;
        LedgerAnswers& answers;
        Transport& transport;
        Signals& signals;
        const DiskWatchdog* disk;  ///< null if all nodes share one disk
        Mailbox<ReportRequest>& report_requests;
        std::atomic<Round>& known_durable;     ///< see publish_durable_round()
        std::atomic<const char*>& why_paused;  ///< set to a string literal when a pause begins
        std::function<void(const ClientKeys&)> set_feed_keys;
    };
    /// @param history  everything that the ledger contains
    Daemon(Parts parts, const History& history);

    /// Runs until the node leaves the ring, fails, or needs to restart.
    [[nodiscard]] ExitStatus run();
    [[nodiscard]] const Node& node() const { return node_; }

private:
    /// Which descriptors are readable.
    struct Ready {
        bool signals = false;
        bool answers = false;
        bool cursor_checks = false;
        bool report_requests = false;
        bool nodes = false;
        bool keys = false;
        bool refusals = false;
    };
    struct Pause {
        bool is_full = false;  ///< otherwise the disk is hung
        std::string why;
    };

    // --- the loop --------------------------------------------------------------------------------
    void wait();
    /// Serves the ledger, the ring and the clients, in that order.
    void run_cycle();
    void take_from_ring();
    void take_clients();
    /// Passes hellos with valid cursors to the core, and rejects the others.
    void take_verdicts();
    void step(Input input);

    // --- what the driver calls -------------------------------------------------------------------
    Actions step_core(const Input& input) override;
    ActionOutcome perform(Action& action) override;
    /// Also reloads the rotation policy.
    Result<void> check_folder() override;
    void drop_keys() override { node_.drop_keys(); }
    /// Adds to a reply what the core does not know.
    void complete(ReplyClient& action) const;
    /// Appends an explanation to a disk-full message if old files cannot be deleted because a reader still needs them.
    [[nodiscard]] std::string with_slow_reader(std::string text) const;

    // --- keys, node lists and reports ------------------------------------------------------------
    /// Reloads the client keys and applies them to the ports.
    void reload_keys();
    void nodes_changed();
    /// Returns false if the client has disconnected.
    bool send_node_list(const Connection& client);
    /// Sends the list of live nodes to subscribed clients, so that they can fail over if this node dies.
    void notify_listeners();
    /// Handles `nodes` and `status` requests, which do not involve the core. `status` is answered once all waiting
    /// requests have been read. Returns false for any other request.
    [[nodiscard]] bool answer_question(const ClientArrived& arrived);
    /// Runs after each cycle, and updates the feed, the warnings, the log and the metrics.
    void publish();
    /// Tells the feed the last durable round. The value survives a view change, but not a lasting loss of the ring.
    void allow_memory_for_keys();
    void publish_durable_round();
    [[nodiscard]] Report report();

    // --- stopping and pausing --------------------------------------------------------------------
    /// Ends, restarts or pauses the node.
    void fail(const Error& error);
    void stop_asked(const std::string& signal);
    /// Runs once a second. Refreshes the warnings, and begins or ends a pause.
    void check_progress();
    void check_missing_text();
    /// Leaves the ring until the disk works again. The ports stay open to report the reason to clients, readers and
    /// operators.
    void pause(Pause reason);
    void refuse_while_paused(const ClientArrived& arrived);

    Parts parts_;
    const Settings& settings_;
    NodeRegister& nodes_;
    HopDelay hop_delay_;
    Node node_;
    Driver driver_;
    RingNetwork network_;
    CursorChecks cursor_checks_;
    Comparisons comparisons_{settings_.data, settings_.node.client_limits, cursor_checks_.verdicts()};
    Observer observer_;
    ProgressWatch progress_;
    std::optional<SpaceCheck> space_check_;  ///< decides when a pause ends; unset if the node never pauses
    HeapTrimmer heap_;
    Ready ready_;

    /// When to reload the keys. Set only if the last reload failed, or if we cannot be notified of changes.
    std::optional<Instant> reload_keys_at_;
    std::optional<Error> keys_error_;      ///< why the client port is closed
    bool serves_keys_ = true;              ///< the client port is open, and at least one client may use it
    bool was_open_ = false;                ///< Transport::is_open() at the last key reload
    std::vector<std::string> mismatches_;  ///< a warning for each live node with a different protocol
    std::vector<Connection> status_asked_;
    std::set<Connection> listeners_;  ///< clients that subscribe to the list of live nodes
    std::size_t listeners_max_ = 1024;

    Instant check_progress_at_{};
    Instant check_text_at_{};
    bool is_stopping_ = false;
    std::optional<Pause> pause_;
    std::optional<ExitStatus> exit_;
};

}  // namespace anel

// A node's main loop waits for an input, passes it to the core, and performs the returned actions in order. The loop
// makes no decisions itself.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <future>
#include <optional>
#include <set>

#include "common/base/exit_status.hpp"
#include "ring/core/node.hpp"
#include "ring/core/node_register.hpp"
#include "ring/node/backend.hpp"
#include "ring/node/cursor_checks.hpp"
#include "ring/node/disk_watchdog.hpp"
#include "ring/node/heap.hpp"
#include "ring/node/hop_delay.hpp"
#include "ring/node/ledger_queue.hpp"
#include "ring/node/observer.hpp"
#include "ring/node/progress_watch.hpp"
#include "ring/node/report.hpp"
#include "ring/node/signals.hpp"
#include "ring/node/space_check.hpp"
#include "ring/transport/mailbox.hpp"
#include "ring/transport/transport.hpp"

namespace anel {

/// A pseudo exit code that restarts the node within the same process.
inline constexpr int exit_code_restart = -1;

class Daemon {
public:
    struct Parts {
        Node& node;
        Backend& backend;
        LedgerQueue& ledger;
        CursorChecks& cursor_checks;
        ProgressWatch& progress;
        const DiskWatchdog* disk;  ///< null if all nodes share one disk
        Transport& transport;
        std::function<void(const ClientKeys&)> set_feed_keys;
        std::atomic<Round>& known_durable;  ///< see publish_durable_round()
        HopDelay& hop_delay;
        Signals& signals;
        Mailbox<Result<Input>>& answers;  ///< asynchronous ledger results, such as BecameDurable
        Mailbox<ReportRequest>& report_requests;
        bool may_change_id;                             ///< true if the node's id was chosen automatically
        std::function<void(const char* why)> on_pause;  ///< receives a string literal
        std::function<std::string()> space_held;        ///< returns why old files cannot be deleted, or an empty string
        std::function<std::string(const Report&)> status;   ///< builds the reply to a client's `status` request
        std::function<std::string(const Report&)> metrics;  ///< builds the metrics for another node's status page
    };
    Daemon(Parts parts, NodeId self, limits::ClientLimits limits);

    /// Runs until the node leaves the ring, fails, or needs to restart.
    [[nodiscard]] ExitStatus run();

private:
    struct Ready {
        bool signals = false;
        bool answers = false;
        bool cursor_checks = false;
        bool report_requests = false;
        bool nodes = false;
        bool keys = false;
        bool refusals = false;
    };
    /// Waits for events, handles inputs from the ledger, the ring and the clients, and then starts the sync.
    void run_cycle();
    /// Tells the feed the last durable round. The value survives a view change, but not a lasting loss of the ring.
    void publish_durable_round();
    /// Stops the node if its folder was moved, since readers of the old path would not see the messages that it acks.
    /// Also reloads the rotation policy.
    void check_folder();
    /// Runs once a second. Refreshes the warnings, and begins or ends a pause.
    void check_progress();
    /// Passes the ledger's results, such as BecameDurable, to the core.
    void take_answers();
    void take_clients();
    /// Passes hellos with valid cursors to the core, and rejects the others.
    void take_verdicts();
    /// Returns true for a control message whose sender is not a live node of this ring.
    [[nodiscard]] bool is_from_stranger(const Input& input);
    /// Whether this process was in the register when we last read it.
    [[nodiscard]] bool is_known(NodeId id, Incarnation incarnation) const;
    void read_register();
    /// Reloads the client keys and applies them to the ports.
    void reload_keys();
    [[nodiscard]] LivingNodes register_and_read();
    /// Returns false if the client has disconnected or is not reading.
    bool send_node_list(const Connection& client);
    /// Sends the list of live nodes to subscribed clients, so that they can fail over if this node dies.
    void notify_listeners();
    /// Handles `nodes` and `status` requests, which do not involve the core. `status` is answered at the end of the
    /// cycle. Returns false for any other request.
    [[nodiscard]] bool answer_question(const ClientArrived& arrived);
    [[nodiscard]] Report report();

    /// Passes one input to the core, followed by any immediate results of its actions.
    void step(Input input);
    void perform(const ReadRegister& action);
    void perform(const SendHeartbeat& action);
    void perform(const Deregister& action);
    void perform(const AskGrant& action) { ask_ledger(action); }
    void perform(const CatchUp& action) { ask_ledger(action); }
    void perform(DecideRound& action) { ask_ledger(std::move(action)); }
    void perform(const MakeDurable& action) { unsynced_ = action; }
    void perform(const RotateSegment& action) { ask_ledger(action); }
    void perform(const WriteCheckpoint& action);
    void perform(const CheckFreeSpace& action) { ask_ledger(action); }
    void perform(const ReadSegmentState& action) { ask_ledger(action); }
    void perform(const Stop& action);
    void perform(const BindLink& action);
    void perform(SendLink& action);
    void perform(ReplyClient& action);
    /// Appends an explanation to a disk-full message if old files cannot be deleted because a reader still needs them.
    [[nodiscard]] std::string with_slow_reader(std::string text) const;
    void perform(const auto& action) { parts_.transport.perform(action); }
    /// Starts syncing the rounds written so far. When the sync completes, BecameDurable is posted to `Parts::answers`.
    /// @param is_idle  true if the main loop has no other work, in which case a fast sync may run on this thread
    void sync(bool is_idle);
    void ask_ledger(LedgerAction action);
    void end(const Error& error);
    void stop_asked(const std::string& signal);
    struct Pause {
        bool is_full = false;  ///< otherwise the disk is hung
        std::string why;
    };
    /// Leaves the ring until the disk works again. The ports stay open to report the reason to clients, readers and
    /// operators.
    void pause(Pause reason);
    void refuse_while_paused(const ClientArrived& arrived);

    Parts parts_;
    NodeRegister& nodes_;
    std::optional<SpaceCheck> space_check_;  ///< decides when a pause ends; unset if the node never pauses
    NodeId self_;
    limits::ClientLimits limits_;
    Observer observer_;
    /// When to reload the keys. Set only if the last reload failed, or if we cannot be notified of changes.
    std::optional<Instant> reload_keys_at_;
    std::string keys_error_;               ///< why the client port is closed; empty if it is open
    bool serves_keys_ = true;              ///< the client port is open, and at least one client may use it
    bool was_open_ = false;                ///< Transport::is_open() at the last key reload
    std::vector<std::string> mismatches_;  ///< a warning for each live node with a different protocol
    Instant check_folder_at_{};
    Instant check_progress_at_{};
    HeapTrimmer heap_;
    std::vector<Connection> status_asked_;
    std::set<Connection> listeners_;  ///< clients that subscribe to the list of live nodes
    std::size_t listeners_max_ = 1024;
    Ready ready_;
    std::vector<Input> arrived_;
    std::deque<Input> pending_;  ///< inputs that step() has yet to pass to the core
    /// The newest round that needs a sync. Syncing it also makes all earlier rounds durable.
    std::optional<MakeDurable> unsynced_;
    std::optional<ExitStatus> exit_;
    bool is_stopping_ = false;
    std::optional<Pause> pause_;
};

}  // namespace anel

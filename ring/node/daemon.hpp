// The main loop of a node: wait for something, give it to the core, and perform the actions that the core returns, in
// their order. The loop itself decides nothing.
#pragma once

#include <deque>
#include <functional>
#include <future>
#include <optional>
#include <set>

#include "common/exit_status.hpp"
#include "ring/core/node.hpp"
#include "ring/core/node_register.hpp"
#include "ring/core/token/spilled_bids.hpp"
#include "ring/node/backend.hpp"
#include "ring/node/cursor_checks.hpp"
#include "ring/node/ledger_queue.hpp"
#include "ring/node/observer.hpp"
#include "ring/node/signals.hpp"
#include "ring/node/space_check.hpp"
#include "ring/transport/mailbox.hpp"
#include "ring/transport/transport.hpp"

namespace anel {

/// The state of a running node for people and other programs, taken between two steps.
struct Report {
    NodeStatus node;
    LedgerId ledger;
    RingCounters ring;
    RingHistograms histograms;
    TokenSeen token;
    std::deque<ViewSeen> views;
    TransportCounters transport;
    RefusalCounters refusals;
    Registrations living;                 ///< this node included
    bool keys_needed = false;             ///< clients without a key are refused
    bool open = false;                    ///< see Transport::is_open()
    std::vector<std::string> warnings{};  ///< that the loop knows of, each with its hint
};
/// Another thread waits for a report.
using ReportRequest = std::promise<Report>;

/// Used instead of an exit code: the process does not end, but starts the node again.
inline constexpr int exit_code_restart = -1;

class Daemon {
public:
    struct Parts {
        Node& node;
        Backend& backend;
        LedgerQueue& ledger;
        CursorChecks& cursor_checks;
        Transport& transport;
        std::function<void(const ClientKeys&)> set_feed_keys;
        BidStore& bids;
        Signals& signals;
        Mailbox<Result<Input>>& answers;  ///< of the ledger that come later, for example that rounds are durable
        Mailbox<ReportRequest>& report_requests;
        bool may_change_id;  ///< the id was not configured
        std::function<void()> on_pause;
        std::function<std::string()> space_held;  ///< says why old files are retained; empty: they are not
    };
    /// How a report is written, for each audience.
    struct Texts {
        std::function<std::string(const Report&)> status;   ///< for a client's `status`
        std::function<std::string(const Report&)> metrics;  ///< for another node that shows the ring on its status page
    };
    Daemon(Parts parts, NodeId self, limits::ClientLimits limits, Texts texts);

    /// Runs until the node has left the ring, or must end because of an error, or has to restart.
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
    /// One cycle of the loop: waits, takes inputs from the ledger, the ring and the clients, and then starts the sync.
    void run_cycle();
    /// Ends the node if somebody has moved its folder. Otherwise it would ack what no reader of that path sees.
    /// Also takes up a new rotation.
    void check_folder();
    /// Gives the core the ledger's answers, such as that rounds are durable.
    void take_answers();
    void take_clients();
    /// Gives the core the hellos whose cursors the ledger contains, and refuses the others.
    void take_verdicts();
    /// Whether a message comes from anything but a living node of this folder.
    [[nodiscard]] bool is_from_stranger(const Input& input);
    void read_register();
    /// Reads which clients have keys, and tells the ports.
    void reload_keys();
    [[nodiscard]] LivingNodes register_and_read();
    /// @return false: the client is gone, or does not read
    bool send_node_list(const Connection& client);
    /// Sends the list of living nodes to the clients that asked for it, so that they survive the loss of this node.
    void notify_listeners();
    /// Answers requests about the node rather than the ledger. `status` is answered at the end of the cycle.
    /// @return false: it is another request
    [[nodiscard]] bool answer_question(const ClientArrived& arrived);
    [[nodiscard]] Report report() const;

    /// Gives one input to the core, and then the outcomes that its actions have at once.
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
    /// The text of a refusal for a full disk, with the reader that may be its cause.
    [[nodiscard]] std::string with_slow_reader(std::string text) const;
    void perform(const auto& action) { parts_.transport.perform(action); }
    /// Starts the sync that MakeDurable asked for. BecameDurable comes back through `Parts::answers`.
    /// @param is_idle  the cycle is over and nothing waits to be sent, so this thread may do a short sync itself
    void sync(bool is_idle);
    void ask_ledger(LedgerAction action);
    void end(const Error& error);
    void stop_asked(const std::string& signal);
    /// Leaves the ring at once. The ports stay open, so that clients, readers and operators are told why.
    void pause(const Error& cause);
    void check_free_space();
    void refuse_while_paused(const ClientArrived& arrived);

    Parts parts_;
    NodeRegister& nodes_;
    std::optional<SpaceCheck> space_check_;  ///< ends a pause; none: this node never pauses
    NodeId self_;
    limits::ClientLimits limits_;
    Texts texts_;
    Observer observer_;
    std::optional<Instant> reload_keys_at_;  ///< when to read the keys again, after an error or without a watch
    std::string keys_error_;                 ///< why the port for clients is closed; empty: it is open
    bool serves_keys_ = true;                ///< that port is open, and some client may use it
    bool was_open_ = false;                  ///< when the keys were last read
    std::vector<std::string> mismatches_;    ///< a warning for each living node that speaks another protocol
    Instant check_folder_at_{};
    std::vector<Connection> status_asked_;
    std::set<Connection> listeners_;  ///< clients that are told when the list of living nodes changes
    std::size_t listeners_max_ = 1024;
    Ready ready_;
    std::vector<Input> arrived_;
    std::deque<Input> pending_;            ///< inputs that step() still has to give to the core
    std::optional<MakeDurable> unsynced_;  ///< the last round of this cycle; one sync serves all before it
    std::optional<ExitStatus> exit_;
    bool is_stopping_ = false;
    struct Pause {
        std::string why;
        Instant poll_at;
    };
    std::optional<Pause> pause_;
};

}  // namespace anel

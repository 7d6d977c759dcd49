// One node's protocol logic, as a pure state machine that turns inputs and the current time into actions.
#pragma once

#include <memory>
#include <optional>
#include <random>
#include <string_view>

#include "ring/core/config.hpp"
#include "ring/core/io.hpp"
#include "ring/core/token_seen.hpp"

namespace anel {

enum class Phase {
    seeking,      ///< not in a ring; waiting for an invitation (Call), or for its turn to send one
    calling,      ///< has invited the other nodes to form a ring, and is collecting their answers
    granting,     ///< a candidate that is waiting for the ledger to grant an epoch
    entering,     ///< in a view, waiting for the first token
    operational,  ///< in a view, and has received the token
    stopped,      ///< has left the ring
};
[[nodiscard]] std::string_view name_of(Phase phase);

/// Whether a node is accepting messages, and if not, why.
enum class Readiness {
    ready,        ///< accepting messages
    slow_ledger,  ///< clients are told to wait for the replicated ledger, which may be only slow; still counts as ready
    no_ring,      ///< has not joined a ring yet, or has given up waiting for a view change
    no_space,     ///< the disk is full
    no_sync,      ///< clients are waiting for a sync that is not completing
    no_ledger,    ///< the replicated ledger has made no progress for `ledger_timeout`
    no_keys,      ///< the client port is closed or there are no usable keys; only set by the daemon
    no_output,    ///< another program has changed the output; only set by the daemon
    leaving,      ///< shutting down
};
[[nodiscard]] constexpr bool is_ready(Readiness readiness) {
    return readiness == Readiness::ready || readiness == Readiness::slow_ledger;
}

/// A snapshot of a node's state, for status reports, metrics and logs.
struct NodeStatus {
    Phase phase = Phase::seeking;
    bool leaving = false;
    bool refuses_all = false;  ///< clients are told to go to another node
    Readiness readiness = Readiness::no_ring;
    std::optional<View> view;
    Tip tip;
    Round durable;
    bool holder = false;
    bool parked = false;
    Duration overdue_after{};  ///< the current failure detection timeout (timeout_factor.hpp)
    std::size_t pending_messages = 0;
    std::size_t pending_bytes = 0;
    std::size_t sessions = 0;
    std::size_t clients = 0;
    std::size_t resumable_sessions = 0;          ///< those that are neither ephemeral nor idle enough to be evicted
    std::optional<Instant> early_eviction_at{};  ///< when this node last evicted a session that was used recently
    std::size_t idempotency_keys = 0;
    /// Every sender's idempotency keys that are younger than this are remembered. Only set once the table has filled up.
    std::optional<std::chrono::seconds> idempotency_window{};
    bool refuses_keys = false;  ///< a sender gets `busy` because the table has no room for its idempotency keys
};

/// What a node is waiting for.
struct NodeWaits {
    Round durable;
    bool for_ledger = false;   ///< a ledger call is in progress, or a round that this node wrote is not durable yet
    bool has_clients = false;  ///< some requests have not been answered
};

class Node {
public:
    /// @param loaded  the ledger's history, which must be read before the node looks for a ring
    Node(NodeConfig config, Incarnation incarnation, const History& loaded, std::mt19937_64 random, Moment now);
    Node(Node&&) noexcept;
    Node& operator=(Node&&) noexcept;
    ~Node();

    /// Processes one input, and returns the actions that the caller must perform in order. Never blocks.
    [[nodiscard]] Actions step(const Input& input, Moment now);

    /// Returns when the next Ticked input is due, or nullopt if no timer is running.
    [[nodiscard]] std::optional<Instant> next_wakeup() const;

    /// Applies a new rotation policy. This may change next_wakeup().
    void set_rotation(const OutputRotation& rotation);

    /// Frees the table of idempotency keys. The next input must bring a snapshot that is newer than the last applied round.
    void drop_keys();

    /// Copies the view, so avoid calling this for every message.
    [[nodiscard]] NodeStatus status() const;
    [[nodiscard]] NodeWaits waits() const;
    /// Returns the last durable round, or nullopt if this node is not operational.
    [[nodiscard]] std::optional<Round> durable_round() const;
    /// Returns a summary of the token if this node is holding it.
    [[nodiscard]] std::optional<TokenSeen> held_token() const;
    /// Returns the member that clients should redirect to, or nullopt if they should stay.
    [[nodiscard]] std::optional<NodeId> holder_hint() const;
    /// Returns false if even a quick sync must run in the background. A strict writer has to pass the token on in time,
    /// which it could not do if that sync stalled.
    [[nodiscard]] bool may_sync_in_loop() const;
    /// Returns a snapshot of the sessions and idempotency keys, for use in a checkpoint.
    [[nodiscard]] Snapshot snapshot() const;
    /// Returns the sender of each plain-text message that has not been answered.
    [[nodiscard]] std::vector<Connection> unanswered_texts() const;

private:
    class Body;
    std::unique_ptr<Body> body_;
};

}  // namespace anel

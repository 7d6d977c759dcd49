// The protocol of one node as a pure state machine. An input and the time go in, actions come out.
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
    seeking,      ///< in no view: waits for its turn to call, and answers others that call
    calling,      ///< a candidate that has called and gathers answers
    granting,     ///< a candidate that asks the ledger for an epoch
    entering,     ///< in a view whose token has not come yet
    operational,  ///< in a view whose token has come
    stopped,      ///< has left the ring
};
[[nodiscard]] std::string_view name_of(Phase phase);

/// Whether a node takes messages, and if not, why.
enum class Readiness {
    ready,      ///< it takes messages
    no_ring,    ///< it is in no ring
    no_space,   ///< a round or a grant found the disk full, and no free space was found since
    no_sync,    ///< nothing becomes durable, and clients wait for it
    no_ledger,  ///< the servers that store the ledger of a ring on several machines do not answer
    no_keys,    ///< the port for clients is closed, or no key can be used; only the daemon knows that
    leaving,    ///< it was told to stop
};

/// What a node knows of itself, for status, metrics and logs.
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
    Duration overdue_after{};  ///< how long a silence may last before it ends the epoch (timeout_factor.hpp)
    std::size_t pending_messages = 0;
    std::size_t pending_bytes = 0;
    std::size_t sessions = 0;
    std::size_t clients = 0;
};

class Node {
public:
    /// @param loaded  everything that the ledger holds. A node reads it before it looks for a ring.
    Node(NodeConfig config, Incarnation incarnation, const History& loaded, std::mt19937_64 random, Moment now);
    Node(Node&&) noexcept;
    Node& operator=(Node&&) noexcept;
    ~Node();

    /// Takes one input at the time `now`. Returns what the shell must do, in this order. Never blocks.
    [[nodiscard]] Actions step(const Input& input, Moment now);

    /// When step(Ticked) is due if no other input comes before; none: only an input can change anything.
    [[nodiscard]] std::optional<Instant> next_wakeup() const;

    /// The operator has changed the ledger's rotation. That may change next_wakeup().
    void set_rotation(const OutputRotation& rotation);

    [[nodiscard]] NodeStatus status() const;
    /// The token as it is now; none: it is not here.
    [[nodiscard]] std::optional<TokenSeen> held_token() const;
    /// The member that busy clients of this node should go to; none: they should stay.
    [[nodiscard]] std::optional<NodeId> holder_hint() const;
    /// The session table, for a checkpoint.
    [[nodiscard]] Snapshot snapshot() const;

private:
    class Body;
    std::unique_ptr<Body> body_;
};

}  // namespace anel

// The settings of one node that its protocol needs, and the times that follow from the token timeout.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

#include "anel/ids.hpp"
#include "common/format.hpp"
#include "common/instant.hpp"
#include "common/limits.hpp"
#include "ring/core/output_rotation.hpp"

namespace anel {

/// The timeouts and intervals of the protocol. They are derived from the token timeout; those that adapt are in
/// membership/. A timer that expires starts a view change, or sends something again. It never decides what is written.
///
/// For example, with the default timeout of 300 ms a hop that is not acked is sent again after 50 ms, a wake after 20
/// ms, and a node that is in no ring refuses its clients after 900 ms.
struct Timing {
    Duration token_timeout;  ///< the token is overdue when neither it nor its holder gave a sign of life for this long
    Duration silence;        ///< if this is longer, a ring that works waits this long instead (Context::overdue_after)
    Duration hop_resend;     ///< how long a hop may go without an ack before it is sent again
    Duration hold_token;     ///< a held token is sent round after this long without work
    Duration wake_resend;    ///< how long a wake may go unanswered before it is sent to all members
    Duration wake_delay;     ///< a member that knows that the token is on its way waits this long before it wakes
    Duration link_hello_resend;  ///< while a view is entered: how often link hello, view and ready are repeated
    Duration waiting_resend;     ///< how often a node repeats that a view change waits for its ledger
    Duration call_stagger;       ///< the k-th node in line to call waits k times this long
    Duration late_answers;       ///< after most living nodes have answered a call: the wait for the others
    Duration call_again;         ///< how long until a call that too few have answered is repeated
    Duration answer_backoff;     ///< a node that answered a call does not call itself for this long
    Duration admit_after;        ///< a ring admits a node when its epoch is this old, so that others can join with it
    Duration ring_beat;          ///< how often a ring that lacks some living nodes signals that it works
    Duration ring_silent;       ///< if no ring has signalled for this long, a few nodes may form one without the others
    Duration no_ring_after;     ///< after this time without a ring, clients are refused
    Duration durable_recheck;   ///< how long acks may be late before a node reads from the ledger what is durable
    Duration ledger_timeout;    ///< a sync or a remote ledger that takes longer counts as hung
    Duration check_free_space;  ///< how often a full disk is checked for free space
    Duration bids_travel;       ///< after a bid was lost on the volume, bids stay on the token for this long
    Duration asleep;            ///< if a step comes this much later than it was due, this process was not running
    Duration heartbeat;         ///< between two heartbeats on a connection to a node
    Duration heartbeat_timeout;  ///< a connection that is silent for this long is closed
    Duration leave_timeout;      ///< how long a leaving node tries to finish the requests that it accepted

    [[nodiscard]] static constexpr Timing from(Duration token_timeout, Duration silence = {}) {
        return Timing{
            .token_timeout = token_timeout,
            .silence = silence,
            .hop_resend = token_timeout / 6,
            .hold_token = token_timeout / 100,
            .wake_resend = token_timeout / 15,
            .wake_delay = token_timeout / 3,
            .link_hello_resend = token_timeout / 15,
            .waiting_resend = token_timeout / 6,
            .call_stagger = token_timeout / 15,
            .late_answers = token_timeout / 15,
            .call_again = token_timeout / 2,
            .answer_backoff = token_timeout / 2,
            .admit_after = token_timeout / 3,
            .ring_beat = token_timeout / 3,
            .ring_silent = token_timeout * 2,
            .no_ring_after = token_timeout * 3,
            .durable_recheck = token_timeout / 3,
            .ledger_timeout = token_timeout * 30,
            .check_free_space = token_timeout * 3,
            .bids_travel = token_timeout * 200,
            .asleep = token_timeout / 2,
            .heartbeat = token_timeout * 10 / 3,
            .heartbeat_timeout = std::max(token_timeout * 10, silence),
            .leave_timeout = std::min<Duration>(token_timeout * 10, leave_timeout_max),
        };
    }
    static constexpr std::chrono::seconds leave_timeout_max{60};
};

struct NodeConfig {
    NodeId self;
    Timing timing = Timing::from(std::chrono::milliseconds{300});
    Duration linger{0};  ///< how long a token that rests waits for more work when the first comes
    OutputFormat format = OutputFormat::classic;
    OutputRotation rotation{.seconds_min = 10};
    limits::ClientLimits client_limits;
    std::size_t bid_bytes = 512 * 1024;  ///< limit of one bid. The first batch may be larger
    /// Limit of all bids on the token together. The opener's own bid is not on the token. One holder formats and writes
    /// all of a round, so a larger round would hold up the token.
    std::size_t token_bytes = 4 * 1024 * 1024;
    /// The ledger is on other machines. What it has decided is durable, and a poll gets in the way of an append.
    bool remote_ledger = false;
    /// Bids of this size and above are spilled to the volume and not sent with the token; 0: none.
    std::size_t spill_bids_from = 16 * 1024;
    /// Limit of the messages that this node has accepted from all its clients and that are not written yet.
    std::size_t pending_bytes = 64 * 1024 * 1024;
    std::size_t clients = 65'536;    ///< how many clients this node remembers
    std::size_t sessions = 100'000;  ///< how many the ledger stores; beyond that the idlest one is retired
    /// A session retires only after it was idle for this long.
    std::int64_t session_idle_us = std::int64_t{24} * 3600 * 1'000'000;
    std::uint64_t segment_bytes = 64 * 1024 * 1024;     ///< size at which the journal continues in a new segment
    std::uint64_t checkpoint_bytes = 32 * 1024 * 1024;  ///< how much journal may be written between two checkpoints
    std::uint64_t checkpoint_rounds = 10'000;

    /// Limit of the opener's own bid. With a remote ledger it is the only one that need not be encrypted and sent, so
    /// it is larger, and busy members take turns to open.
    [[nodiscard]] std::size_t opener_bid_bytes() const { return remote_ledger ? 4 * bid_bytes : bid_bytes; }
};

}  // namespace anel

// A node's protocol settings and timeouts.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string_view>

#include "anel/ids.hpp"
#include "common/base/instant.hpp"
#include "common/protocol/format.hpp"
#include "common/protocol/limits.hpp"
#include "ring/core/output_rotation.hpp"

namespace anel {

/// The protocol's timeouts and intervals, which are derived from the token timeout. Some are scaled up on slow machines
/// (see membership/). An expired timer only triggers a view change or a retransmission, and never determines what is
/// written.
///
/// For example, with the default timeout of 300 ms, a node asks for a hop's ack after 50 ms, and resends a wake after
/// 20 ms. A node without a ring starts rejecting clients after 900 ms.
struct Timing {
    Duration token_timeout;  ///< the token is overdue after this long without hearing from its holder
    /// How long a member of a working ring may be unresponsive; only used if longer than `token_timeout`.
    Duration silence;
    Duration hop_query;          ///< how often to ask the successor whether a token that has not come back has arrived
    Duration hold_token;         ///< how long a fast holder may delay sending results around the ring
    Duration keep_result;        ///< how long a strict writer may keep the token for its sync or for the next message
    Duration wake_resend;        ///< how long a wake may go unanswered before it is sent to all members
    Duration wake_delay;         ///< how long to wait before sending a wake if the token is known to be on its way
    Duration ping_holder;        ///< how often the holder's successor pings it while the ring is in use
    Duration link_hello_resend;  ///< resend interval for LinkHello, NewView and Ready while entering a view
    Duration waiting_resend;     ///< resend interval for Waiting while a view change is blocked on the ledger
    Duration call_stagger;       ///< delay between successive nodes' attempts to form a ring
    Duration late_answers;       ///< how long to wait for the remaining nodes once a majority has answered a call
    Duration call_again;         ///< retry interval for a call that got too few answers
    Duration answer_backoff;     ///< after answering a call, a node waits this long before sending its own
    Duration admit_after;        ///< minimum age of an epoch before new nodes may join, so that joins are batched
    Duration ring_beat;          ///< interval between register heartbeats while some live nodes are outside the ring
    Duration ring_silent;        ///< a minority may form a ring after this long without a heartbeat from another ring
    Duration no_ring_after;      ///< after this time without a ring, clients are refused
    Duration durable_recheck;    ///< how long to wait for a DurableNotice before checking the ledger directly
    Duration ledger_timeout;     ///< a sync or remote ledger call that takes longer than this is considered hung
    Duration check_free_space;   ///< how often a full disk is checked for free space
    Duration asleep;             ///< if a timer fires this late, we assume that the process was paused
    Duration heartbeat;          ///< keepalive interval on connections to a node
    Duration heartbeat_timeout;  ///< a connection that is silent for this long is closed
    Duration leave_timeout;      ///< how long a leaving node tries to finish the requests that it accepted

    [[nodiscard]] static constexpr Timing from(Duration token_timeout, Duration silence = {}) {
        return Timing{
            .token_timeout = token_timeout,
            .silence = silence,
            .hop_query = token_timeout / 6,
            .hold_token = std::min<Duration>(token_timeout * 10 / 3, std::chrono::seconds{1}),
            .keep_result = std::min<Duration>(token_timeout / 15, std::chrono::milliseconds{20}),
            .wake_resend = token_timeout / 15,
            .wake_delay = token_timeout / 3,
            .ping_holder = token_timeout / 2,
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
            .asleep = token_timeout / 2,
            .heartbeat = token_timeout * 10 / 3,
            .heartbeat_timeout = std::max(token_timeout * 10, silence),
            .leave_timeout = std::min<Duration>(token_timeout * 10, leave_timeout_max),
        };
    }
    static constexpr std::chrono::seconds leave_timeout_max{60};
};

enum class Mode {
    fast,    ///< the ring takes shortcuts (token/shortcuts/)
    strict,  ///< the textbook ring: every round is a full lap (token/strict_ring.hpp)
};
[[nodiscard]] constexpr std::string_view name_of(Mode mode) { return mode == Mode::strict ? "strict" : "fast"; }

/// What the ledger remembers of idempotency keys (see IdempotencyTable). All but `keys_affordable` must be equal on
/// all nodes.
struct IdempotencyLimits {
    std::size_t keys_min = 100'000;             ///< the last keys, which always stay
    Duration window = std::chrono::minutes{2};  ///< every key stays for this long
    std::size_t keys_max = 2'000'000;           ///< the most keys that all senders together can store in one window
    /// A node with little memory refuses new keys beyond this number. It still remembers all that other nodes store.
    std::size_t keys_affordable = SIZE_MAX;
};

struct NodeConfig {
    NodeId self;
    Timing timing = Timing::from(std::chrono::milliseconds{300});
    OutputFormat format = OutputFormat::classic;
    OutputRotation rotation{.seconds_min = 10};
    limits::ClientLimits client_limits;
    std::size_t bid_bytes = 512 * 1024;  ///< maximum size of a bid, unless it is a single larger batch
    /// The maximum total size of the bids on the token. A
    /// single holder formats and writes the whole round, so larger rounds would delay the token.
    std::size_t token_bytes = 4 * 1024 * 1024;
    std::size_t kept_bid_bytes = 16 * 1024;  ///< a strict candidate keeps bids of at least this size off the token
    /// After a shared round with this many bytes of bids, a strict writer does not wait for its sync.
    std::size_t large_round_bytes = 128 * 1024;
    /// Set if the ledger is stored on other machines, where each round takes a slow append.
    bool remote_ledger = false;
    /// The maximum total size of the requests that this node has accepted but that are not yet written.
    std::size_t pending_bytes = 64 * 1024 * 1024;
    std::size_t clients = 65'536;    ///< maximum number of clients that this node tracks
    std::size_t sessions = 100'000;  ///< maximum number of sessions; when full, the longest-idle session is retired
    /// An ephemeral session that was used this recently is busy: its client may still have to resend messages.
    std::int64_t session_busy_us = 2'000'000;
    /// The minimum time that any other session must be idle before it can be retired.
    std::int64_t session_idle_us = std::int64_t{24} * 3600 * 1'000'000;
    /// After these idle times, an ephemeral and a resumable session have probably been abandoned, and are retired first.
    std::int64_t ephemeral_abandoned_us = session_idle_us / 24;
    std::int64_t resumable_abandoned_us = 14 * session_idle_us;
    IdempotencyLimits idempotency{};
    std::uint64_t segment_bytes = 64 * 1024 * 1024;     ///< the size at which the journal starts a new segment
    std::uint64_t checkpoint_bytes = 32 * 1024 * 1024;  ///< journal bytes between checkpoints
    std::uint64_t checkpoint_rounds = 10'000;
    Mode mode = Mode::strict;  ///< the mode that this node asks for; View::mode is the one in use

    /// Returns true if a round needs no sync after it is decided.
    [[nodiscard]] bool decided_is_durable() const { return remote_ledger; }
    /// Returns true if asking the ledger for its last round makes the holder's next commit fail.
    [[nodiscard]] bool polls_disturb_writer() const { return remote_ledger; }
    /// Returns the maximum bid size for the node that opens a round. With a remote ledger, this is the only bid that
    /// does not have to be encrypted and sent to another node. It therefore gets a higher limit, and busy members take
    /// turns opening rounds.
    [[nodiscard]] std::size_t opener_bid_bytes() const { return remote_ledger ? 4 * bid_bytes : bid_bytes; }
};

}  // namespace anel

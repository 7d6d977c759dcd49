// Handles hello requests, which create or resume a session.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "ring/core/clients/answers.hpp"
#include "ring/core/clients/request_queue.hpp"

namespace anel {

/// Before answering a hello, the node must confirm that its session table is up to date. It does so with a "poll",
/// which reads the number of the last decided round from the journal. With a remote ledger, the node waits for a new
/// round instead (see Clients::judge_by_round).
///
/// For example, a new client "tea" sends a hello:
/// 1. arrived() defers the hello until the next poll.
/// 2. polled() finds that the table is up to date and has no session for "tea", so it queues the hello.
/// 3. A round creates the session, and answer_if_decided() defers the hello until another poll.
/// 4. Once that round is durable, polled() sends the welcome.
///
/// If the session already exists, the client gets its welcome in step 2.
class Hellos {
public:
    Hellos(Context& context, KnownClients& known, RequestQueue& queue, Answers& answers)
        : context_{context}, known_{known}, queue_{queue}, answers_{answers} {}

    void arrived(const ClientArrived& arrived, const HelloRequest& hello, const std::optional<NodeRefusal>& refusal);

    /// Returns true if any hello is waiting to be evaluated.
    [[nodiscard]] bool any_waits() const { return !to_judge_.empty(); }
    [[nodiscard]] bool want_poll() const;
    /// Requests another ledger poll, because it may now be possible to answer a waiting hello.
    void poll_again() { poll_due_ = true; }
    /// Marks the start of a ledger poll. Hellos that arrive later must wait for the next poll.
    void poll_begins();
    /// See Clients::segment_state_read().
    void polled(std::optional<Round> decided);
    /// If the last ledger poll reported a round that this node was missing, returns that round once it has been
    /// applied.
    [[nodiscard]] std::optional<Round> caught_up_to() const {
        return awaited_round_ && *awaited_round_ <= context_.tip.round ? awaited_round_ : std::nullopt;
    }
    void forget_poll() { awaited_round_.reset(); }

    /// If this queued hello has been committed, schedules the reply and returns true.
    [[nodiscard]] bool answer_if_decided(const Pending& pending);
    /// Handles a hello that was in a bid but was left out of the round, and tells the client why.
    void refuse_untaken(const Pending& pending, bool disk_full);
    /// Called after a round or a checkpoint has changed the session table.
    void round_applied(const RoundResult& result);
    void snapshot_applied();
    /// Rejects all hellos that are waiting to be evaluated.
    void refuse_all(const NodeRefusal& refusal);

private:
    void displace_connections(NodeClient& client, const Connection& by, bool is_same_hello);
    void judge_later(NodeClient& client, NodeClient::Greeting greeting);
    void judge_hello(NodeClient& client);
    bool welcome(NodeClient& client, const SessionEntry& session);
    void propose_hello(NodeClient& client);
    void refuse_hello(NodeClient& client, const SessionEntry* session);
    void drop_hellos(const std::function<bool(const std::string&)>& changed);
    [[nodiscard]] bool refuse_overtaken(NodeClient& client);

    Context& context_;
    KnownClients& known_;
    RequestQueue& queue_;
    Answers& answers_;
    std::vector<NodeClient*> to_judge_;  ///< clients whose hellos are waiting for an up-to-date session table
    bool poll_due_ = false;
    std::uint64_t polls_ = 0;  ///< the number of polls started so far
    /// A decided round that the last poll reported, but that has not been applied yet. We wait for this round instead
    /// of polling again, because in a busy ring each new poll would report yet another round to wait for.
    std::optional<Round> awaited_round_;
};

}  // namespace anel

// Handles hello requests, which create or resume a session.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "ring/core/clients/answers.hpp"
#include "ring/core/clients/polls.hpp"
#include "ring/core/clients/request_queue.hpp"

namespace anel {

/// Before answering a hello, the node must confirm with a poll that its session table is up to date (see Polls).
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
    Hellos(Context& context, KnownClients& known, RequestQueue& queue, Answers& answers, Polls& polls)
        : context_{context}, known_{known}, queue_{queue}, answers_{answers}, polls_{polls} {}

    void arrived(const ClientArrived& arrived, const HelloRequest& hello, const std::optional<Refusal>& refusal);

    /// Returns true if any hello is waiting to be evaluated.
    [[nodiscard]] bool any_waits() const { return !to_judge_.empty(); }
    /// Evaluates the hellos that arrived before the latest poll, which has found the session table up to date.
    void polled();

    /// If this queued hello has been committed, schedules the reply and returns true.
    [[nodiscard]] bool answer_if_decided(const Pending& pending);
    /// Handles a hello that was in a bid but was left out of the round, and tells the client why.
    void refuse_untaken(const Pending& pending, bool disk_full);
    /// Called after a round or a checkpoint has changed the session table.
    void round_applied(const RoundResult& result);
    void snapshot_applied();
    /// Rejects all hellos that are waiting to be evaluated.
    void refuse_all(const Refusal& refusal);

private:
    void displace_connections(NodeClient& client, const Connection& by, bool is_same_hello);
    void judge_later(NodeClient& client, NodeClient::Greeting greeting);
    void keep_waiting(NodeClient& client);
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
    Polls& polls_;
    std::vector<NodeClient*> to_judge_;  ///< clients whose hellos are waiting for an up-to-date session table
};

}  // namespace anel

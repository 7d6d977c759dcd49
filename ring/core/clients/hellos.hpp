// How a hello becomes a welcome, or a refusal.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "ring/core/clients/answers.hpp"
#include "ring/core/clients/request_queue.hpp"

namespace anel {

/// A hello is judged only by a session table that has every decided round. To know that, this node reads the segment's
/// state: a "poll". With a remote ledger, a round serves as the poll (Clients::judge_by_round).
///
/// For example, "tea" is new and says hello:
/// 1. arrived() lets it wait for the next poll.
/// 2. polled() finds the table up to date, and no session of "tea" in it. So the hello goes into the queue.
/// 3. A round makes the session. answer_if_decided() lets the hello wait for a poll once more.
/// 4. When that round is durable, polled() sends the welcome.
///
/// A client whose session exists gets its welcome at step 2.
class Hellos {
public:
    Hellos(Context& context, KnownClients& known, RequestQueue& queue, Answers& answers)
        : context_{context}, known_{known}, queue_{queue}, answers_{answers} {}

    void arrived(const ClientArrived& arrived, const HelloRequest& hello, const std::optional<NodeRefusal>& refusal);

    /// Whether a hello waits to be judged.
    [[nodiscard]] bool any_waits() const { return !to_judge_.empty(); }
    [[nodiscard]] bool want_poll() const;
    /// Asks for another poll, because a waiting hello may be acceptable now.
    void poll_again() { poll_due_ = true; }
    /// A poll begins. A hello that comes later has to wait for the next one.
    void poll_begins();
    /// See Clients::segment_state_read().
    void polled(std::optional<Round> decided);
    /// The round that the last poll found decided, if the session table lacked it then and has it now.
    [[nodiscard]] std::optional<Round> caught_up_to() const {
        return awaited_round_ && *awaited_round_ <= context_.tip.round ? awaited_round_ : std::nullopt;
    }
    void forget_poll() { awaited_round_.reset(); }

    /// @return whether a round has decided this queued hello. If so, its answer is on its way.
    [[nodiscard]] bool answer_if_decided(const Pending& pending);
    /// Tells the client why the round that had this hello in a bid did not take it.
    void refuse_untaken(const Pending& pending, bool disk_full);
    /// The session table was changed by this round, or by a checkpoint.
    void round_applied(const RoundResult& result);
    void snapshot_applied();
    /// Refuses the hellos that wait to be judged.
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
    std::vector<NodeClient*> to_judge_;  ///< their hellos wait for a table that is known to be fresh
    bool poll_due_ = false;
    std::uint64_t polls_ = 0;  ///< how often this node has read the segment's state
    /// The last poll found this round decided, and the session table did not have it yet. This node waits for that
    /// round instead of polling again: under a busy holder, every new poll would find still more rounds.
    std::optional<Round> awaited_round_;
};

}  // namespace anel

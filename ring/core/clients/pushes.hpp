// What a welcomed client sends, pushes and its bye: whether each is taken, and how it is acked or refused.
#pragma once

#include <optional>

#include "ring/core/clients/answers.hpp"
#include "ring/core/clients/rates.hpp"
#include "ring/core/clients/request_queue.hpp"

namespace anel {

/// Every decision about a message depends on the session table alone. Once a round is applied, a batch either is
/// covered by its session or was not taken. So it does not matter which node's copy of a batch was written, or in which
/// epoch.
class Pushes {
public:
    Pushes(Context& context, KnownClients& known, RequestQueue& queue, Answers& answers, Rates& rates)
        : context_{context}, known_{known}, queue_{queue}, answers_{answers}, rates_{rates} {}

    void arrived(const ClientArrived& arrived, const PushRequest& push, const std::optional<NodeRefusal>& refusal);
    void arrived(const Connection& connection, const ByeRequest& bye);

    /// The session table was changed by this round, or by a checkpoint: owes acks for what was written.
    void round_applied(RoundResult& result);
    void snapshot_applied();
    /// @return whether a round has decided this queued push or bye. If so, its answer is on its way.
    [[nodiscard]] bool answer_if_decided(const Pending& pending);
    /// Tells the client why the round that had this push or bye in a bid did not take it. The refusal also covers all
    /// that the client sent after it.
    void refuse_untaken(const Pending& pending, bool disk_full);
    void start_over(NodeClient& client);

private:
    /// The client, if it was welcomed on this connection. If not, it is told to say hello.
    [[nodiscard]] NodeClient* find_welcomed(const Connection& connection, std::string_view client_id, Instance instance,
                                            ClientSequence first);
    [[nodiscard]] bool refuse_by_session(NodeClient& client, ClientSequence first);
    void refuse_after_end(NodeClient& client, const SessionEntry& ended);
    [[nodiscard]] bool refuse_as_busy(NodeClient& client, const PushRequest& push, const ClientArrived& arrived);
    void record_ended_sessions(const RoundResult& result);

    Context& context_;
    KnownClients& known_;
    RequestQueue& queue_;
    Answers& answers_;
    Rates& rates_;
};

}  // namespace anel

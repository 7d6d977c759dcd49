// Handles push and bye requests from clients that have a session.
#pragma once

#include <optional>

#include "ring/core/clients/answers.hpp"
#include "ring/core/clients/rates.hpp"
#include "ring/core/clients/request_queue.hpp"

namespace anel {

/// This class uses only the session table to determine whether a push has succeeded. A batch has been written if and
/// only if the session's last client sequence has reached the end of the batch. It therefore does not matter which node
/// submitted the batch, or in which epoch.
class Pushes {
public:
    Pushes(Context& context, KnownClients& known, RequestQueue& queue, Answers& answers, Rates& rates)
        : context_{context}, known_{known}, queue_{queue}, answers_{answers}, rates_{rates} {}

    void arrived(const ClientArrived& arrived, const PushRequest& push, const std::optional<Refusal>& refusal);
    void arrived(const Connection& connection, const ByeRequest& bye);

    /// Schedules acks after a round or a checkpoint has changed the session table.
    void round_applied(RoundResult& result);
    void snapshot_applied();
    /// Returns true if this queued push or bye has been committed, in which case its reply has been scheduled.
    [[nodiscard]] bool answer_if_decided(const Pending& pending);
    /// Rejects a push or bye that was in a bid but was left out of the round. The rejection also applies to the
    /// client's later requests.
    void refuse_untaken(const Pending& pending, bool disk_full);
    void start_over(NodeClient& client);

private:
    /// Returns the client if it has completed the hello handshake on this connection. Otherwise, replies `hello_first`
    /// and returns null.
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

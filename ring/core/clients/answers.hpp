// Sends replies to clients, either immediately or once a round is durable.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ring/core/clients/known_clients.hpp"
#include "ring/core/context.hpp"

namespace anel {

/// Rejection messages shared by several kinds of request.
namespace refusal_text {
constexpr auto no_session = "the ledger has no session for this client id anymore";
constexpr auto busy = "try again in a moment";
constexpr auto no_space = "no space is left for the ledger; nothing was written";
[[nodiscard]] std::string another_instance(const SessionEntry& session);
/// Explains RejectCode::unknown to the sender of a request that was already in a bid.
[[nodiscard]] std::string maybe_written(RejectCode code, const std::string& why);
[[nodiscard]] std::string over_rate(const ClientArrived& arrived, std::chrono::milliseconds wait);
[[nodiscard]] std::string reserved_id();
}  // namespace refusal_text

/// Builds an ack that covers everything the session has written.
[[nodiscard]] Ack ack_of(const std::string& client_id, const SessionEntry& session, SequenceRuns runs = {});

class Answers {
public:
    explicit Answers(Context& context) : context_{context} {}

    void reply(const Connection& connection, Reply answer);
    /// Replies on each connection that may be waiting for the answer to a hello.
    void reply_to_hello(const NodeClient& client, Reply answer);
    void reject(NodeClient& client, ClientSequence sequence, RejectCode code, std::string text);
    void owe(NodeClient& client, Round round, Reply answer);
    void owe_ack(NodeClient& client, const SessionEntry& session, SequenceRuns runs = {});
    /// Sends the replies that are now due. Call this after `context.durable` advances.
    void durable_raised();
    [[nodiscard]] bool owes_any() const { return !owed_.empty(); }

    /// Records that a reply is waiting for a round to become durable.
    void await_durable() {
        if (!stalled_since_) stalled_since_ = context_.now.steady;
    }
    void await_nothing() { stalled_since_.reset(); }
    /// Returns true if replies have been waiting for `time` without any round becoming durable.
    [[nodiscard]] bool stalled_for(Duration time) const {
        return stalled_since_ && context_.durable < context_.tip.round && context_.now.steady >= *stalled_since_ + time;
    }

    /// Returns when to poll the segment's state for waiting clients, in case a DurableNotice was lost.
    [[nodiscard]] std::optional<Instant> recheck_at() const { return recheck_at_; }
    void recheck_after(Duration time) { recheck_at_ = context_.now.steady + time; }
    void cancel_recheck() { recheck_at_.reset(); }

    void check_invariants() const;

private:
    struct Owed {
        NodeClient* client = nullptr;
        Reply reply;
    };

    Context& context_;
    std::map<Round, std::vector<Owed>> owed_;  ///< deferred replies, keyed by the round that they are waiting for
    std::optional<Instant> stalled_since_;
    std::optional<Instant> recheck_at_;
};

}  // namespace anel

#include "ring/core/clients/answers.hpp"

#include <format>

#include "common/base/assert.hpp"

namespace anel {

std::string refusal_text::another_instance(const SessionEntry& session) {
    return std::format("another instance is using this client id; its next client sequence is {}",
                       session.last.value + 1);
}

std::string refusal_text::maybe_written(RejectCode code, const std::string& why) {
    return std::format("the message may have been written, or may be written later ({}: {})", name_of(code), why);
}

std::string refusal_text::over_rate(const ClientArrived& arrived, std::chrono::milliseconds wait) {
    return std::format("{} may push {} bytes per second; try again in {} ms", arrived.sender.name, arrived.rate,
                       wait.count());
}

std::string refusal_text::reserved_id() {
    return std::format("client ids that begin with '{}' are reserved for the nodes", anonymous_prefix);
}

Ack ack_of(const std::string& client_id, const SessionEntry& session, SequenceRuns runs) {
    return {client_id, session.last, session.sequence, session.round, std::move(runs), session.hash};
}

void Answers::reply(const Connection& connection, Reply answer) {
    context_.act(ReplyClient{connection, std::move(answer)});
}

void Answers::reply_to_hello(const NodeClient& client, Reply answer) {
    if (client.rival) reply(*client.rival, answer);
    reply(client.connection, std::move(answer));
}

/// After a rejection, the client's batches are silently dropped until one has the expected client sequence. If the
/// session may no longer be valid, the client must send a new hello first.
void Answers::reject(NodeClient& client, ClientSequence sequence, RejectCode code, std::string text) {
    client.dropping = true;
    if (code == RejectCode::conflict || code == RejectCode::session_retired || code == RejectCode::hello_first)
        client.greeting = NodeClient::Greeting::none;
    reply_to_hello(client, Refusal{code, std::move(text), RequestId::session(client.client_id, sequence)});
}

/// Sends the answer when `round` is durable, or at once if it already is.
void Answers::owe(NodeClient& client, Round round, Reply answer) {
    if (round <= context_.durable) {
        reply(client.connection, answer);
        return;
    }
    ++client.references;
    owed_[round].push_back({&client, std::move(answer)});
    await_durable();
    if (!recheck_at_) recheck_after(context_.config.timing.durable_recheck);
}

/// Schedules an ack for everything the session has written, at most once per round.
///
/// A client that takes over a session is not sent acks for the previous instance's messages. For example, if instance A
/// wrote 1 to 5 and instance B took over the session, B gets no ack until it has written 6.
/// @param runs  the sequences assigned in the round, or empty if this node did not see that round
void Answers::owe_ack(NodeClient& client, const SessionEntry& session, SequenceRuns runs) {
    if (session.last <= session.inherited || client.ack_owed_for >= session.round) return;
    client.ack_owed_for = session.round;
    owe(client, session.round, ack_of(client.client_id, session, std::move(runs)));
}

void Answers::durable_raised() {
    while (!owed_.empty() && owed_.begin()->first <= context_.durable) {
        auto ready = std::move(owed_.begin()->second);
        owed_.erase(owed_.begin());
        for (auto& due : ready) {
            --due.client->references;
            reply(due.client->connection, std::move(due.reply));
        }
    }
    stalled_since_.reset();
    if (!owed_.empty()) await_durable();
}

void Answers::check_invariants() const {
    // Replies are only deferred for rounds that are not yet durable.
    ANEL_ASSERT(owed_.empty() || owed_.begin()->first > context_.durable);
}

}  // namespace anel

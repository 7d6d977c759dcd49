#include "ring/core/clients/pushes.hpp"

#include <algorithm>
#include <format>
#include <utility>

namespace anel {
namespace {

std::string expected_text(ClientSequence next) { return std::format("expected client sequence {}", next.value); }

/// Returns the ledger sequences that a round assigned to a client. If the round also ended the session, the result has
/// two entries for the client, and the first one contains the sequences.
SequenceRuns runs_of(const std::string& client_id, const RoundResult& result) {
    const auto change = std::ranges::find(result.changes, client_id, &SessionChange::client_id);
    return change == result.changes.end() ? SequenceRuns{} : change->runs;
}

}  // namespace

void Pushes::arrived(const ClientArrived& arrived, const PushRequest& push, const std::optional<Refusal>& refusal) {
    auto* client = find_welcomed(arrived.connection, push.client_id, push.instance, push.first);
    if (!client) return;
    known_.heard(*client);
    client->has_moved = false;
    const auto* session = client->session(context_.sessions);
    if (session) client->accepted = std::max(client->accepted, session->last);
    // We have rejected an earlier batch and told the client where to resume. Ignore any later batches that were already
    // in flight.
    if (client->dropping && push.first > client->accepted.next()) return;
    if (session && push.first > session->inherited && push.last() <= session->last) {
        // The whole batch is a duplicate. Ack it again as soon as it is durable.
        if (context_.durable >= session->round) {
            answers_.reply(client->connection, ack_of(client->client_id, *session));
        } else {
            answers_.owe_ack(*client, *session);
        }
        return;
    }
    if (refuse_by_session(*client, push.first)) return;
    if (push.last() <= client->accepted) return;  // already queued, and will be acked later
    known_.set_sender(*client, arrived.sender);
    if (push.first > client->accepted.next()) {
        return answers_.reject(*client, push.first, RejectCode::gap, expected_text(client->accepted.next()));
    }
    if (refusal) return answers_.reject(*client, push.first, refusal->code, refusal->text);
    if (refuse_as_busy(*client, push, arrived)) return;
    client->dropping = false;
    client->accepted = push.last();
    queue_.add({client, Pending::Kind::push, client->session_epoch, push.first, push.last(), arrived.frame,
                MessageReader{push}.next().timestamp});
}

void Pushes::arrived(const Connection& connection, const ByeRequest& bye) {
    auto* client = find_welcomed(connection, bye.client_id, bye.instance, {});
    if (!client || client->bye_waits) return;  // a duplicate bye needs no separate reply
    queue_.add({client, Pending::Kind::bye, client->session_epoch, {}, {}, Blob::of(encode(bye))});
}

NodeClient* Pushes::find_welcomed(const Connection& connection, std::string_view client_id, Instance instance,
                                  ClientSequence first) {
    auto* client = known_.find(client_id, instance);
    const bool is_welcomed = client && client->greeting == NodeClient::Greeting::welcomed;
    if (is_welcomed && client->rival && client->rival->same_socket(connection)) client->connection = connection;
    if (!is_welcomed || !client->connection.same_socket(connection)) {
        answers_.reply(connection, Refusal{RejectCode::hello_first,
                                           "send hello on this connection, and wait for the welcome before pushing",
                                           RequestId::session(client_id, first)});
        return nullptr;
    }
    client->rival.reset();
    // A REQ socket that uses request ids only accepts a reply with the latest id.
    if (client->connection.envelope != connection.envelope) client->connection.envelope = connection.envelope;
    return client;
}

/// Rejects a push or bye if its session has ended, or if another instance has already used its client sequence.
/// @param first  the push's first client sequence, or 0 for a bye
/// @return true if the request was rejected
bool Pushes::refuse_by_session(NodeClient& client, ClientSequence first) {
    const auto* session = client.session(context_.sessions);
    if (!session) {
        // This node caught up from a checkpoint that no longer contains the session, so we do not know which of its
        // messages were written. The client can find out by sending a new hello.
        answers_.reject(
            client, first, RejectCode::hello_first,
            "the session of this client id has ended, so this node cannot tell which of its messages were written");
        return true;
    }
    if (first.value != 0 && first <= session->inherited) {
        answers_.reject(client, first, RejectCode::conflict,
                        "that client sequence was used by another instance; " + expected_text(client.accepted.next()));
        return true;
    }
    if (!client.ended) return false;
    refuse_after_end(client, *session);
    return true;
}

/// Replies to a request whose session has ended. We know the last message that was written, and no node will accept any
/// further messages for this session. We therefore ack the written messages and reject the rest. Both replies are
/// deferred until the end of the session is durable.
///
/// For example, a session expires after writing message 5, and the client then pushes 6. It receives `ack 5` and
/// `reject 6, session_retired`, and can resend the message as a new instance.
void Pushes::refuse_after_end(NodeClient& client, const SessionEntry& ended) {
    const auto* session = context_.sessions.find(client.client_id);
    client.dropping = true;
    client.accepted = ended.last;
    // If a reply is already waiting for a sync, do not queue another one for each retry.
    if (client.end_owed_for > context_.durable) return;
    client.end_owed_for = context_.tip.round;
    if (ended.last > ended.inherited) {  // resend the ack, which may have gone to an older connection
        answers_.owe(client, context_.tip.round, ack_of(client.client_id, ended));
    }
    answers_.owe(client, context_.tip.round,
                 Refusal{session ? RejectCode::conflict : RejectCode::session_retired,
                         session ? refusal_text::another_instance(*session) : refusal_text::no_session,
                         RequestId::session(client.client_id, ended.last.next())});
}

/// Replies `busy` and returns true if the client's window is full, the queue is full, or the sender is over its rate
/// limit.
bool Pushes::refuse_as_busy(NodeClient& client, const PushRequest& push, const ClientArrived& arrived) {
    const std::size_t size = push.messages.size();
    const bool window_full =
        client.pending_bytes > 0 && client.pending_bytes + size > context_.config.client_limits.window_bytes;
    const bool has_capacity = !window_full && queue_.has_capacity(client, size);
    const auto wait = has_capacity ? rates_.take(arrived.sender, arrived.rate, size, context_.now.steady)
                                   : std::chrono::milliseconds{window_full ? 5 : 50};
    if (wait.count() == 0) return false;
    client.dropping = true;
    answers_.reply(client.connection, Refusal{RejectCode::busy, refusal_text::busy,
                                              RequestId::session(client.client_id, push.first), wait});
    return true;
}

void Pushes::round_applied(RoundResult& result) {
    record_ended_sessions(result);
    for (auto& change : result.changes) {
        if (!change.session) continue;
        auto* client = known_.find(change.client_id, change.session->instance);
        if (!client) continue;
        if (client->pending_bytes > 0) {
            answers_.owe_ack(*client, *change.session, std::exchange(change.runs, {}));
        } else if (client->greeting == NodeClient::Greeting::welcomed && !client->has_moved) {
            // Ack these messages in case the client pushed them to another node and then failed over to us. If they
            // include messages that the client never mentioned to us, it must be using another node now, so stop
            // sending acks after this one.
            answers_.owe_ack(*client, *change.session, change.runs);
            client->has_moved = change.session->last > std::max(client->sent, client->accepted);
        }
    }
}

void Pushes::snapshot_applied() {
    for (auto& client : known_) {
        if (const auto* session = client.session(context_.sessions)) answers_.owe_ack(client, *session);
    }
}

/// Records the final state of each session that this round ended, and acks all of its messages, including any in this
/// round.
void Pushes::record_ended_sessions(const RoundResult& result) {
    for (const auto& [client_id, session] : context_.sessions.ended()) {
        auto* client = known_.find(client_id, session.instance);
        if (!client || client->session_epoch != session.session_epoch) continue;
        client->ended = session;
        answers_.owe_ack(*client, session, session.round == result.round ? runs_of(client_id, result) : SequenceRuns{});
    }
}

/// Only a bye needs a reply here, because round_applied() has already queued the ack for a push.
bool Pushes::answer_if_decided(const Pending& pending) {
    auto& client = *pending.client;
    if (pending.kind == Pending::Kind::push) {
        const auto* session =
            pending.session_epoch == client.session_epoch ? client.session(context_.sessions) : nullptr;
        return session && session->last >= pending.last && pending.first > session->inherited;
    }
    const auto* session = context_.sessions.find(client.client_id);
    if (session && session->session_epoch == pending.session_epoch) return false;
    client.greeting = NodeClient::Greeting::none;
    client.session_epoch = {};
    answers_.owe(client, context_.tip.round, ByeReply{client.client_id});
    return true;
}

void Pushes::refuse_untaken(const Pending& pending, bool disk_full) {
    auto& client = *pending.client;
    start_over(client);
    if (refuse_by_session(client, pending.first)) return;
    if (disk_full) answers_.reject(client, pending.first, RejectCode::disk_full, refusal_text::no_space);
    else answers_.reject(client, pending.first, RejectCode::gap, expected_text(client.accepted.next()));
}

/// Discards the client's waiting requests. The client must resume after its last written message.
void Pushes::start_over(NodeClient& client) {
    if (const auto* session = client.session(context_.sessions)) client.accepted = session->last;
    queue_.drop_waiting_of(client);
}

}  // namespace anel

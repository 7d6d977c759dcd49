#include "ring/core/clients/pushes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "ring/core/clients/own_client.hpp"

namespace anel {
namespace {

std::string expected_text(ClientSequence next) { return fmt::format("expected client sequence {}", next.value); }

/// The ledger sequences of what a client id wrote in this round. If the round also ended its session, they are in the
/// first of its two changes.
SequenceRuns runs_of(const std::string& client_id, const RoundResult& result) {
    const auto change = std::ranges::find(result.changes, client_id, &SessionChange::client_id);
    return change == result.changes.end() ? SequenceRuns{} : change->runs;
}

}  // namespace

void Pushes::arrived(const ClientArrived& arrived, const PushRequest& push, const std::optional<NodeRefusal>& refusal) {
    auto* client = find_welcomed(arrived.connection, push.client_id, push.instance, push.first);
    if (!client) return;
    known_.heard(*client);
    client->has_moved = false;
    const auto* session = client->session(context_.sessions);
    if (session) client->accepted = std::max(client->accepted, session->last);
    // The client was refused and told where to continue. Batches that were already on their way get no answer.
    if (client->dropping && push.first > client->accepted.next()) return;
    if (session && push.first > session->inherited && push.last() <= session->last) {
        // All of it is written, so it is acked again, at once if it is durable.
        if (context_.durable >= session->round) {
            answers_.reply(client->connection, ack_of(client->client_id, *session));
        } else {
            answers_.owe_ack(*client, *session);
        }
        return;
    }
    if (refuse_by_session(*client, push.first)) return;
    if (push.last() <= client->accepted) return;  // taken already: its ack will come
    known_.set_sender(*client, arrived.sender);
    if (push.first > client->accepted.next()) {
        return answers_.reject(*client, push.first, RejectCode::gap, expected_text(client->accepted.next()));
    }
    if (refusal) return answers_.reject(*client, push.first, refusal->code, refusal->why);
    if (refuse_as_busy(*client, push, arrived)) return;
    client->dropping = false;
    client->accepted = push.last();
    queue_.add({client, Pending::Kind::push, client->session_epoch, push.first, push.last(), arrived.frame});
}

void Pushes::arrived(const Connection& connection, const ByeRequest& bye) {
    auto* client = find_welcomed(connection, bye.client_id, bye.instance, {});
    if (!client || client->bye_waits) return;  // a repeated bye; the answer will come
    queue_.add({client, Pending::Kind::bye, client->session_epoch, {}, {}, Blob::of(encode(bye))});
}

NodeClient* Pushes::find_welcomed(const Connection& connection, std::string_view client_id, Instance instance,
                                  ClientSequence first) {
    auto* client = known_.find(client_id, instance);
    const bool is_welcomed = client && client->greeting == NodeClient::Greeting::welcomed;
    if (is_welcomed && client->rival && client->rival->same_socket(connection)) client->connection = connection;
    if (!is_welcomed || !client->connection.same_socket(connection)) {
        answers_.reply(connection, Reject{std::string{client_id}, first, RejectCode::hello_first,
                                          "say hello on this connection and wait for the welcome"});
        return nullptr;
    }
    client->rival.reset();
    // A REQ socket that numbers its requests takes only an answer with the number of the last one.
    if (client->connection.envelope != connection.envelope) client->connection.envelope = connection.envelope;
    return client;
}

/// Refuses a push or a bye if its session is over, or if its number belongs to a message of another instance.
/// @param first  client sequence of the push; 0: it is a bye   @return whether it was refused.
bool Pushes::refuse_by_session(NodeClient& client, ClientSequence first) {
    const auto* session = client.session(context_.sessions);
    if (!session) {
        // The session ended in rounds that this node did not read one by one, so it does not know what the session
        // wrote last. A program learns more from its next hello. Plain text has no numbers, and its sender must not
        // take this for "not written".
        const bool own = client.connection == own_connection();
        answers_.reject(client, first, own ? RejectCode::unknown : RejectCode::hello_first,
                        "the session of this client id ended, and this node does not know what it wrote last");
        return true;
    }
    if (first.value != 0 && first <= session->inherited) {
        answers_.reject(client, first, RejectCode::conflict,
                        "that number is a message of another instance; " + expected_text(client.accepted.next()));
        return true;
    }
    if (!client.ended) return false;
    refuse_after_end(client, *session);
    return true;
}

/// The session has ended, and this node knows its last message. What comes after that was not written, and never will
/// be, because no node takes it under this session epoch any more. So the client is acked what the session wrote, and
/// then the rest is refused. Both answers are sent when the end of the session is durable.
///
/// For example, a session had written up to 5 when its client was idle for a day and it was retired. Now the client
/// pushes 6. It gets `ack 5` and `reject 6, session_retired`, and can send that message again as another instance.
void Pushes::refuse_after_end(NodeClient& client, const SessionEntry& ended) {
    const auto* session = context_.sessions.find(client.client_id);
    client.dropping = true;
    client.accepted = ended.last;
    if (client.end_owed_for > context_.durable) return;  // or each repeat would take memory while the disk is slow
    client.end_owed_for = context_.tip.round;
    if (ended.last > ended.inherited) {  // an ack that was sent before may have gone to an older connection
        answers_.owe(client, context_.tip.round, ack_of(client.client_id, ended));
    }
    answers_.owe(
        client, context_.tip.round,
        Reject{client.client_id, ended.last.next(), session ? RejectCode::conflict : RejectCode::session_retired,
               session ? refusal_text::another_instance(*session) : refusal_text::no_session});
}

/// Tells the client to wait if its window is full, this node's queue is full, or its sender has used up its rate.
/// @return whether it did.
bool Pushes::refuse_as_busy(NodeClient& client, const PushRequest& push, const ClientArrived& arrived) {
    const std::size_t size = push.messages.size();
    const bool window_full =
        client.pending_bytes > 0 && client.pending_bytes + size > context_.config.client_limits.window_bytes;
    const bool has_capacity = !window_full && queue_.has_capacity(client, size);
    const auto wait = has_capacity ? rates_.take(arrived.sender, arrived.rate, size, context_.now.steady)
                                   : std::chrono::milliseconds{window_full ? 5 : 50};
    if (wait.count() == 0) return false;
    client.dropping = true;
    answers_.reply(client.connection, Busy{client.client_id, push.first, static_cast<std::uint64_t>(wait.count())});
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
            // It may have come here after it pushed these messages. If it has left instead, this ack is its last.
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

/// Records the final state of each session that this round has ended. Its client is acked what the session wrote, even
/// in the very round that ended it.
void Pushes::record_ended_sessions(const RoundResult& result) {
    for (const auto& [client_id, session] : context_.sessions.ended()) {
        auto* client = known_.find(client_id, session.instance);
        if (!client || client->session_epoch != session.session_epoch) continue;
        client->ended = session;
        answers_.owe_ack(*client, session, session.round == result.round ? runs_of(client_id, result) : SequenceRuns{});
    }
}

/// A push needs no answer here: round_applied() has queued its ack.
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
    answers_.owe(client, context_.tip.round, Byed{client.client_id});
    return true;
}

void Pushes::refuse_untaken(const Pending& pending, bool disk_full) {
    auto& client = *pending.client;
    start_over(client);
    if (refuse_by_session(client, pending.first)) return;
    if (disk_full) answers_.reject(client, pending.first, RejectCode::disk_full, refusal_text::no_space);
    else answers_.reject(client, pending.first, RejectCode::gap, expected_text(client.accepted.next()));
}

/// Forgets this client's requests that were accepted but not written. It has to continue after its last written
/// message.
void Pushes::start_over(NodeClient& client) {
    if (const auto* session = client.session(context_.sessions)) client.accepted = session->last;
    queue_.drop_waiting_of(client);
}

}  // namespace anel

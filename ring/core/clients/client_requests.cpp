// What happens to a client's request when it comes: what a push needs to be taken, and how a hello becomes a welcome.
#include <fmt/format.h>

#include "ring/core/clients/clients.hpp"

namespace anel {

void Clients::arrived(const ClientArrived& arrived) {
    if (!is_plain_text(arrived.frame.bytes())) {
        handle_request(arrived);
    } else if (refusal_) {
        context_.act(ReplyClient{arrived.connection, TextError{refusal_->code, refusal_->why}});
    } else {
        for (const auto& own : own_client_.text_arrived(arrived)) handle_request({own_connection(), own});
    }
    serve_own_client();
}

void Clients::handle_request(const ClientArrived& arrived) {
    const auto& connection = arrived.connection;
    const auto request = decode_request(arrived.frame.bytes(), context_.config.client_limits);
    if (!request) {
        const auto& bad = request.error();
        const auto code = bad.code == ErrorCode::too_large ? RejectCode::too_large : RejectCode::malformed;
        auto* client = find(bad.client_id, bad.instance);
        if (client && client->connection.same_socket(connection)) client->dropping = true;
        reply(connection, Reject{bad.client_id, bad.sequence, code, bad.text});
        return;
    }
    std::visit(Overloaded{
                   [&](const HelloRequest& hello) { handle_hello(arrived, hello); },
                   [&](const PushRequest& push) { handle_push(arrived, push); },
                   [&](const ByeRequest& bye) { handle_bye(connection, bye); },
                   [&](const StatusRequest&) {},  // Daemon::answer_question() answers these two
                   [&](const NodesRequest&) {},
               },
               *request);
}

// --- push and bye --------------------------------------------------------------------------------

void Clients::handle_push(const ClientArrived& arrived, const PushRequest& push) {
    auto* client = find_welcomed(arrived.connection, push.client_id, push.instance, push.first);
    if (!client) return;
    clients_.splice(clients_.end(), clients_, client->self);
    const auto* session = session_of(*client);
    if (session) client->accepted = std::max(client->accepted, session->last);
    // The client was refused and told where to continue. Batches that were already on their way get no answer.
    if (client->dropping && push.first > client->accepted.next()) return;
    if (session && push.first > session->inherited && push.last() <= session->last) {
        // All of it is written, so it is acked again, at once if it is durable.
        if (context_.durable >= session->round) {
            reply(client->connection, Ack{client->client_id, session->last, session->sequence, session->round});
        } else {
            owe_ack(*client, *session);
        }
        return;
    }
    if (refuse_by_session(*client, push.first)) return;
    if (push.last() <= client->accepted) return;  // taken already: its ack will come
    note_sender(*client, arrived.sender);
    if (refuse_new_push(*client, push, arrived)) return;
    client->dropping = false;
    client->accepted = push.last();
    enqueue({client, Kind::push, client->birth, push.first, push.last(), arrived.frame});
}

void Clients::handle_bye(const Connection& connection, const ByeRequest& bye) {
    auto* client = find_welcomed(connection, bye.client_id, bye.instance, {});
    if (!client || client->bye_waits) return;  // it was said before, and the answer will come
    enqueue({client, Kind::bye, client->birth, {}, {}, Blob::of(encode(bye))});
}

// --- hello ---------------------------------------------------------------------------------------

void Clients::handle_hello(const ClientArrived& arrived, const HelloRequest& hello) {
    const auto& connection = arrived.connection;
    const bool own = connection == own_connection();
    if (!own && hello.client_id.starts_with(anonymous_prefix)) {
        reply(connection, Reject{hello.client_id,
                                 {},
                                 RejectCode::malformed,
                                 fmt::format("client ids that begin with '{}' belong to the nodes", anonymous_prefix)});
        return;
    }
    if (refusal_) {
        reply(connection, Reject{hello.client_id, {}, refusal_->code, refusal_->why});
        return;
    }
    auto* client = find_or_make(hello);
    if (!client) {
        reply(connection, Busy{hello.client_id, {}, 1000});
        return;
    }
    // A hello that is repeated on a welcomed connection continues the same session, even if it names no
    // birth: pushes that the client sent after that welcome may come right after it.
    const bool said_again = !own && client->connection.same_socket(connection);
    client->continues = hello.birth.value == 0 && said_again ? client->birth : hello.birth;
    client->connection = connection;
    note_sender(*client, arrived.sender);
    client->sent = hello.sent;
    client->dropping = false;
    if (client->greeting == Greeting::none || client->greeting == Greeting::welcomed) {
        judge_later(*client, Greeting::asking);
    } else {
        client->look = looks_ + 1;  // the client may have written elsewhere since its last hello
    }
}

/// A hello has to be judged by a table that has every decided round. So this node first reads the segment's state,
/// which shows whether its table is up to date.
///
/// For example, node 1 was paused and has applied rounds up to 8, by which client "tea" has written up to 6. Meanwhile
/// round 9 wrote its message 7. If node 1 answered a hello with "the last one written is 6", the client could give the
/// number 7 to its next message, which would then count as a repeat and never be written. The segment says that round 9
/// is decided, so the hello waits until node 1 has applied it.
void Clients::judge_later(Client& client, Greeting greeting) {
    client.greeting = greeting;
    client.look = looks_ + 1;
    ++client.references;
    to_judge_.push_back(&client);
    segment_state_due_ = true;
}

bool Clients::wants_segment_state() const {
    if (recheck_at_ && *recheck_at_ <= context_.now.steady) return true;
    const bool waits_for_rounds = fresh_at_ && recheck_at_;
    return segment_state_due_ && !to_judge_.empty() && !waits_for_rounds;
}

void Clients::segment_state_asked() {
    ++looks_;
    segment_state_due_ = false;
    fresh_at_.reset();
    recheck_at_.reset();
}

void Clients::judge_if_caught_up() {
    if (fresh_at_ && *fresh_at_ <= context_.tip.round) segment_state_read(fresh_at_);
}

void Clients::segment_state_read(std::optional<Round> decided) {
    const bool fresh = decided && *decided <= context_.tip.round;
    fresh_at_ = fresh ? std::nullopt : decided;
    if (fresh) {
        const bool more_came = segment_state_due_;
        const auto later = std::stable_partition(to_judge_.begin(), to_judge_.end(),
                                                 [&](const Client* client) { return client->look <= looks_; });
        const std::vector<Client*> asked{to_judge_.begin(), later};
        to_judge_.erase(to_judge_.begin(), later);
        for (auto* client : asked) {
            --client->references;
            judge_hello(*client);
        }
        // A hello that still has to wait is judged after the next round, or at the recheck.
        segment_state_due_ = more_came;
    }
    if (!to_judge_.empty() || !owed_.empty()) {
        recheck_at_ = context_.now.steady + context_.config.timing.durable_recheck;
    } else {
        stalled_since_.reset();
    }
    serve_own_client();
}

/// Called with a table that has every decided round.
void Clients::judge_hello(Client& client) {
    const auto* session = context_.sessions.find(client.client_id);
    const bool continues = client.continues.value != 0;
    if (session && session->instance == client.instance && (!continues || client.continues == session->birth)) {
        if (!welcome(client, *session)) judge_later(client, client.greeting);
        return;
    }
    const bool may_begin_anew = !continues && client.sent.value == 0;
    if (may_begin_anew && client.greeting != Greeting::decided) propose_hello(client);
    else refuse_hello(client, session);
}

/// @return false if the session's last change is not durable: a power cut could still undo what the welcome says.
bool Clients::welcome(Client& client, const Session& session) {
    if (context_.durable < session.round) {
        await_durable();
        return false;
    }
    if (client.birth != session.birth) {
        purge(client);
        client.accepted = session.last;
    }
    client.greeting = Greeting::welcomed;
    client.birth = session.birth;
    client.ended.reset();
    client.accepted = std::max(client.accepted, session.last);
    reply(client.connection,
          Welcome{client.client_id, session.last, context_.config.self, context_.config.client_limits, session.birth});
    return true;
}

/// Puts the hello into the next bid. The round that decides it makes a session, or gives the one that is there to the
/// new instance.
void Clients::propose_hello(Client& client) {
    client.greeting = Greeting::proposed;
    const auto* session = context_.sessions.find(client.client_id);
    enqueue({&client,
             Kind::hello,
             session ? session->birth : Round{},
             {},
             {},
             Blob::of(encode(HelloRequest{client.client_id, client.instance, {}}))});
}

// --- the clients that are known ------------------------------------------------------------------

Clients::Client* Clients::find(std::string_view client_id, Instance instance) {
    const auto found = by_key_.find({client_id, instance});
    return found == by_key_.end() ? nullptr : &*found->second;
}

/// What is in the queue stays counted under the sender with which it came, so a client's requests keep their order.
void Clients::note_sender(Client& client, const Sender& sender) {
    if (client.pending_bytes > 0 || (client.share && client.share->sender == sender)) return;
    leave_share(client);
    client.share = &shares_.try_emplace(sender, Share{sender}).first->second;
    ++client.share->clients;
}

void Clients::leave_share(Client& client) {
    auto* share = std::exchange(client.share, nullptr);
    if (share && --share->clients == 0) shares_.erase(shares_.find(share->sender));
}

Clients::Client* Clients::find_welcomed(const Connection& connection, std::string_view client_id, Instance instance,
                                        ClientSequence first) {
    auto* client = find(client_id, instance);
    if (!client || client->greeting != Greeting::welcomed || !client->connection.same_socket(connection)) {
        reply(connection, Reject{std::string{client_id}, first, RejectCode::hello_first,
                                 "say hello on this connection and wait for the welcome"});
        return nullptr;
    }
    // A REQ socket that numbers its requests takes only an answer with the number of the last one.
    if (client->connection.envelope != connection.envelope) client->connection.envelope = connection.envelope;
    return client;
}

/// @return none if this node knows as many clients as it may, and all of them wait for something.
Clients::Client* Clients::find_or_make(const HelloRequest& hello) {
    if (auto* known = find(hello.client_id, hello.instance)) {
        clients_.splice(clients_.end(), clients_, known->self);
        return known;
    }
    if (clients_.size() >= context_.config.clients) {
        // Forgets the client that was silent for longest and waits for nothing. Nearly all clients wait for nothing, so
        // only the first few are checked.
        auto idlest = clients_.begin();
        for (int looks = 0; looks < 64 && idlest != clients_.end() && idlest->references > 0; ++looks) ++idlest;
        if (idlest == clients_.end() || idlest->references > 0) return nullptr;
        by_key_.erase({idlest->client_id, idlest->instance});
        leave_share(*idlest);
        clients_.erase(idlest);
    }
    auto& client = clients_.emplace_back();
    client.client_id = hello.client_id;
    client.instance = hello.instance;
    client.self = std::prev(clients_.end());
    by_key_.emplace(Key{client.client_id, client.instance}, client.self);
    return &client;
}

}  // namespace anel

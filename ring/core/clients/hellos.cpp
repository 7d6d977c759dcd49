#include "ring/core/clients/hellos.hpp"

#include <algorithm>
#include <format>
#include <set>

namespace anel {
namespace {

constexpr auto session_changed = "the session of this client id changed while the hello was queued; send hello again";
constexpr auto said_elsewhere = "this client has also sent hello on another connection; send hello again";

}  // namespace

void Hellos::arrived(const ClientArrived& arrived, const HelloRequest& hello, const std::optional<Refusal>& refusal) {
    const auto& connection = arrived.connection;
    const auto request = RequestId::session(hello.client_id);
    if (hello.client_id.starts_with(anonymous_prefix))
        return answers_.reply(connection, Refusal{RejectCode::malformed, refusal_text::reserved_id(), request});
    if (refusal) return answers_.reply(connection, refusal->of(request));
    auto* client = known_.find_or_make(hello);
    if (!client)
        return answers_.reply(connection,
                              Refusal{RejectCode::busy, refusal_text::busy, request, std::chrono::seconds{1}});
    // If the client repeats its hello on an established connection, resume the same session even if the hello has no
    // session epoch. The client may already have received the first welcome and started pushing.
    const bool said_again =
        client->connection.same_socket(connection) || (client->rival && client->rival->same_socket(connection));
    const auto continues = hello.session_epoch.value == 0 && said_again ? client->session_epoch : hello.session_epoch;
    displace_connections(*client, connection, continues == client->continues && hello.sent == client->sent);
    client->continues = continues;
    client->connection = connection;
    known_.set_sender(*client, arrived.sender);
    client->sent = hello.sent;
    client->ephemeral = hello.ephemeral;
    client->dropping = false;
    client->has_moved = false;
    // Check the ledger again even for a repeated hello, because the client may have written through another node.
    client->poll = polls_.next();
    if (client->greeting == NodeClient::Greeting::none || client->greeting == NodeClient::Greeting::welcomed) {
        judge_later(*client, NodeClient::Greeting::asking);
    }
}

/// Handles a client's earlier connections when it sends a hello on a new one. After a stall, a client may have hellos
/// waiting on several connections. Only one is still open, but we cannot tell which, because libzmq does not deliver
/// the hellos in arrival order. We therefore reply on all of them. If the hellos are identical, the most recent of the
/// earlier connections (the one with the highest routing id) gets the same reply as the new connection. On the others,
/// we ask the client to repeat its hello.
void Hellos::displace_connections(NodeClient& client, const Connection& by, bool is_same_hello) {
    auto rival = std::exchange(client.rival, std::nullopt);
    if (client.references == 0 || client.greeting == NodeClient::Greeting::none) return;  // no reply is pending
    const bool may_share = is_same_hello && client.greeting != NodeClient::Greeting::welcomed;
    if (rival && *rival < client.connection) std::swap(*rival, client.connection);
    for (const auto& displaced : {rival, std::optional{client.connection}}) {
        if (!displaced || displaced->same_socket(by)) continue;
        if (may_share && !client.rival) client.rival = displaced;
        else
            answers_.reply(*displaced,
                           Refusal{RejectCode::hello_first, said_elsewhere, RequestId::session(client.client_id)});
    }
}

/// Defers a hello until a poll confirms that the session table includes every decided round.
///
/// For example, node 1 was paused after round 8, when client "tea" had written up to message 6. Meanwhile, round 9
/// wrote message 7. If node 1 reported 6 as the last message, the client could reuse 7 for a new message, which would
/// be dropped as a duplicate. The poll shows that round 9 is decided, so the hello waits until node 1 has applied it.
void Hellos::judge_later(NodeClient& client, NodeClient::Greeting greeting) {
    client.greeting = greeting;
    keep_waiting(client);
    polls_.request();
}

/// The hello is evaluated again after the next round, or when the poll timer next fires.
void Hellos::keep_waiting(NodeClient& client) {
    ++client.references;
    to_judge_.push_back(&client);
}

void Hellos::polled() {
    const auto later = std::stable_partition(to_judge_.begin(), to_judge_.end(),
                                             [&](const NodeClient* client) { return polls_.has_begun(client->poll); });
    const std::vector<NodeClient*> asked{to_judge_.begin(), later};
    to_judge_.erase(to_judge_.begin(), later);
    for (auto* client : asked) {
        --client->references;
        judge_hello(*client);
    }
}

/// Accepts, queues or rejects a hello. The caller must have confirmed that the session table is up to date.
void Hellos::judge_hello(NodeClient& client) {
    const auto* session = context_.sessions.find(client.client_id);
    const bool continues = client.continues.value != 0;
    if (session && session->instance == client.instance && (!continues || client.continues == session->session_epoch)) {
        if (!welcome(client, *session)) keep_waiting(client);
        return;
    }
    const bool may_begin_anew = !continues && client.sent.value == 0;
    if (may_begin_anew && client.greeting != NodeClient::Greeting::decided) propose_hello(client);
    else refuse_hello(client, session);
}

/// Sends the welcome. If the session's last change is not yet durable, returns false instead, because a power loss
/// could still undo that change.
bool Hellos::welcome(NodeClient& client, const SessionEntry& session) {
    if (context_.durable < session.round) {
        answers_.await_durable();
        return false;
    }
    if (client.session_epoch != session.session_epoch) {
        queue_.drop_waiting_of(client);
        client.accepted = session.last;
    }
    client.greeting = NodeClient::Greeting::welcomed;
    client.session_epoch = session.session_epoch;
    client.ended.reset();
    client.accepted = std::max(client.accepted, session.last);
    answers_.reply_to_hello(client, Welcome{client.client_id, session.last, context_.config.self,
                                            context_.config.client_limits, session.session_epoch, session.sequence});
    return true;
}

/// Queues the hello for the next bid. Its round will create a session, or transfer the existing one to the new
/// instance.
void Hellos::propose_hello(NodeClient& client) {
    client.greeting = NodeClient::Greeting::proposed;
    const auto* session = context_.sessions.find(client.client_id);
    queue_.add({&client,
                Pending::Kind::hello,
                session ? session->session_epoch : Round{},
                {},
                {},
                Blob::of(encode(HelloRequest{client.client_id, client.instance, {}, {}, {}, client.ephemeral}))});
}

/// Rejects a hello that can neither resume a session nor create one.
/// @param session  the client id's current session, or null
void Hellos::refuse_hello(NodeClient& client, const SessionEntry* session) {
    client.greeting = NodeClient::Greeting::none;
    const bool has_pushed = client.continues.value != 0 || client.sent.value > 0;
    const auto family = family_of(client.client_id);
    const auto sessions = context_.sessions.size();
    const auto of_family = context_.sessions.size_of(family);
    if (session && session->instance != client.instance) {
        answers_.reject(client, {}, RejectCode::conflict, refusal_text::another_instance(*session));
    } else if (has_pushed) {
        // The client's session has ended. Reject the hello even if the table has a newer session for this instance.
        // Such a session can only come from a stale hello on a paused node, and has no record of the client's pushes.
        answers_.reject(client, {}, RejectCode::session_retired, refusal_text::no_session);
    } else if (may_add_session(sessions, of_family, context_.config.sessions)) {
        // The table has room, so the session must have been created and then ended before we could reply.
        answers_.reject(client, {}, RejectCode::hello_first, session_changed);
    } else {
        auto text = std::format("the ledger has {} sessions, and none is idle", sessions);
        if (of_family > 0) text += std::format("; {} of them begin with '{}'", of_family, family);
        answers_.reject(client, {}, RejectCode::too_many_sessions, std::move(text));
    }
}

bool Hellos::answer_if_decided(const Pending& pending) {
    auto& client = *pending.client;
    const auto* session = context_.sessions.find(client.client_id);
    if (!session || session->instance != client.instance) return false;
    if (client.greeting == NodeClient::Greeting::proposed) judge_later(client, NodeClient::Greeting::decided);
    return true;
}

void Hellos::refuse_untaken(const Pending& pending, bool disk_full) {
    auto& client = *pending.client;
    const auto* session = context_.sessions.find(client.client_id);
    if (disk_full) {
        client.greeting = NodeClient::Greeting::none;
        answers_.reject(client, {}, RejectCode::disk_full, refusal_text::no_space);
    } else if (client.greeting != NodeClient::Greeting::proposed) {
        return;  // the client has sent a newer hello
    } else if (pending.session_epoch == (session ? session->session_epoch : Round{})) {
        judge_later(client, NodeClient::Greeting::decided);
    } else {  // the session has changed since the hello was evaluated, so the hello may be stale
        client.greeting = NodeClient::Greeting::none;
        answers_.reject(client, {}, session ? RejectCode::conflict : RejectCode::hello_first,
                        session ? refusal_text::another_instance(*session) : session_changed);
    }
}

void Hellos::round_applied(const RoundResult& result) {
    if (!queue_.has_hellos() && !any_waits()) return;
    std::set<std::string_view> changed;
    for (const auto& change : result.changes) changed.insert(change.client_id);
    drop_hellos([&](const std::string& client_id) { return changed.contains(client_id); });
}

void Hellos::snapshot_applied() {
    drop_hellos([](const std::string&) { return true; });
}

/// Drops waiting hellos whose session has changed, and asks their clients to send a new hello.
///
/// A stale hello looks exactly like a new one, but its client may have moved to another node or even ended its session.
/// For example, a client sends a hello to node 1, which is frozen. The client fails over to node 2, pushes messages 1
/// to 5, and sends bye. If node 1 then submitted the old hello, it would create an empty session, and a delayed
/// duplicate of message 1 would be written again.
/// @param changed  returns true if the given client id's session may have changed
void Hellos::drop_hellos(const std::function<bool(const std::string&)>& changed) {
    std::erase_if(to_judge_, [&](NodeClient* client) {
        const bool drop = client->greeting == NodeClient::Greeting::asking && client->sent.value == 0 &&
                          changed(client->client_id) && refuse_overtaken(*client);
        if (drop) --client->references;
        return drop;
    });
    if (!queue_.has_hellos()) return;
    queue_.drop_waiting([&](const Pending& pending) {
        return pending.kind == Pending::Kind::hello && changed(pending.client->client_id) &&
               (answer_if_decided(pending) || refuse_overtaken(*pending.client));
    });
}

/// Rejects a hello whose session changed while it was waiting. Returns false if the hello can safely keep waiting.
bool Hellos::refuse_overtaken(NodeClient& client) {
    const auto* session = context_.sessions.find(client.client_id);
    if (session && session->instance == client.instance) return false;
    client.greeting = NodeClient::Greeting::none;
    answers_.reject(client, {}, RejectCode::hello_first, session_changed);
    return true;
}

void Hellos::refuse_all(const Refusal& refusal) {
    for (auto* client : std::exchange(to_judge_, {})) {
        --client->references;
        client->greeting = NodeClient::Greeting::none;
        answers_.reply_to_hello(*client, refusal.of(RequestId::session(client->client_id)));
    }
}

}  // namespace anel

// Why a client is refused. Every refusal of a hello or a push that depends on its session is made here, with its code
// and text. (A request that cannot be read is refused where it is read, and refuse_all() has the reasons of the node as
// a whole.)
#include <fmt/format.h>

#include "ring/core/clients/clients.hpp"

namespace anel {
namespace {

constexpr auto no_session = "the ledger has no session of this client id any more";
constexpr auto session_changed = "the session of this client id changed while the hello waited; say hello again";
constexpr auto no_space = "no space is left for the ledger; nothing was written";

std::string another_instance(const Session& session) {
    return fmt::format("another instance has this client id; its next client sequence is {}", session.last.value + 1);
}
std::string expected_text(ClientSequence next) { return fmt::format("expected client sequence {}", next.value); }

}  // namespace

// --- hello ---------------------------------------------------------------------------------------

/// Refuses a hello that can neither continue the session of its client id nor create a new one.
/// @param session  of that client id; null: there is none
void Clients::refuse_hello(Client& client, const Session* session) {
    client.greeting = Greeting::none;
    const bool has_pushed = client.continues.value != 0 || client.sent.value > 0;
    const auto family = family_of(client.client_id);
    const auto sessions = context_.sessions.size();
    const auto of_family = context_.sessions.size_of(family);
    if (session && session->instance != client.instance) {
        reject(client, {}, RejectCode::conflict, another_instance(*session));
    } else if (has_pushed) {
        // Its session has ended. If its instance has a session all the same, that one was made by an old hello that
        // had waited in a paused node, and it does not know what this client pushed.
        reject(client, {}, RejectCode::session_retired, no_session);
    } else if (may_add_session(sessions, of_family, context_.config.sessions)) {
        reject(client, {}, RejectCode::hello_first, session_changed);  // its session was made, and has ended again
    } else {
        auto text = fmt::format("the ledger has {} sessions and none that is idle", sessions);
        if (of_family > 0) text += fmt::format("; {} of them begin with '{}'", of_family, family);
        reject(client, {}, RejectCode::too_many_sessions, std::move(text));
    }
}

/// Refuses a hello that waited while the session of its client id changed. @return false where that does no harm.
bool Clients::refuse_overtaken(Client& client) {
    // The node's own client says hello nowhere else, and pushes nothing before it is welcomed.
    if (client.connection == own_connection()) return false;
    const auto* session = context_.sessions.find(client.client_id);
    if (session && session->instance == client.instance) return false;
    client.greeting = Greeting::none;
    reject(client, {}, RejectCode::hello_first, session_changed);
    return true;
}

// --- push ----------------------------------------------------------------------------------------

/// Refuses a push or a bye if its session is over, or if its number belongs to a message of another instance.
/// @param first  client sequence of the push; 0: it is a bye   @return whether it was refused.
bool Clients::refuse_by_session(Client& client, ClientSequence first) {
    const auto* session = session_of(client);
    if (!session) {
        // The session ended in rounds that this node did not read one by one, so it does not know what the session
        // wrote last. A program learns more from its next hello. Plain text has no numbers, and its sender must not
        // take this for "not written".
        const bool own = client.connection == own_connection();
        reject(client, first, own ? RejectCode::session_retired : RejectCode::hello_first,
               "the session of this client id ended, and this node does not know what it wrote last");
        return true;
    }
    if (first.value != 0 && first <= session->inherited) {
        reject(client, first, RejectCode::conflict,
               "that number is a message of another instance; " + expected_text(client.accepted.next()));
        return true;
    }
    if (!client.ended) return false;
    refuse_after_end(client, *session);
    return true;
}

/// The session has ended, and this node knows how far it came. What comes after that was not written, and never will
/// be, because no node takes it under this birth any more. So the client is acked what the session wrote, and then the
/// rest is refused. Both are said when the end of the session is durable.
///
/// For example, a session had written up to 5 when its client was idle for a day and it was retired. Now the client
/// pushes 6. It hears `ack 5` and `reject 6, session_retired`, and can send that message again as another instance.
void Clients::refuse_after_end(Client& client, const Session& ended) {
    const auto* session = context_.sessions.find(client.client_id);
    client.dropping = true;
    client.accepted = ended.last;
    if (client.end_owed_for > context_.durable) return;  // or each repeat would take memory while the disk is slow
    client.end_owed_for = context_.tip.round;
    if (ended.last > ended.inherited) {  // an ack that was sent before may have gone to an older connection
        owe(client, context_.tip.round, Ack{client.client_id, ended.last, ended.sequence, ended.round});
    }
    owe(client, context_.tip.round,
        Reject{client.client_id, ended.last.next(), session ? RejectCode::conflict : RejectCode::session_retired,
               session ? another_instance(*session) : no_session});
}

/// Refuses a push that is new to its session, if messages before it are missing, this node has no room for it, or
/// its key has used up its rate. @return whether it did.
bool Clients::refuse_new_push(Client& client, const PushRequest& push, const ClientArrived& arrived) {
    if (push.first > client.accepted.next()) {
        reject(client, push.first, RejectCode::gap, expected_text(client.accepted.next()));
        return true;
    }
    if (refusal_) {
        reject(client, push.first, refusal_->code, refusal_->why);
        return true;
    }
    const auto& config = context_.config;
    const std::size_t size = push.messages.size();
    const bool window_full =
        client.pending_bytes > 0 && client.pending_bytes + size > config.client_limits.window_bytes;
    // A client gets more only if as much stays free as it has already (dynamic thresholds, Choudhury and Hahne, 1998).
    // Of 64 MiB, fifteen greedy clients get 4 MiB each, and 4 MiB are left for those that ask for little.
    // The same holds for the clients of one sender together.
    const auto needed = std::max(size + client.pending_bytes, client.share->bytes);
    const bool has_room = !window_full && pending_bytes_ + needed <= config.pending_bytes;
    const auto wait = has_room ? rates_.take(arrived.sender, arrived.rate, size, context_.now.steady)
                               : std::chrono::milliseconds{window_full ? 5 : 50};
    if (wait.count() == 0) return false;
    client.dropping = true;
    reply(client.connection, Busy{client.client_id, push.first, static_cast<std::uint64_t>(wait.count())});
    return true;
}

/// Says why a request was not taken by the round that had it in a bid.
/// @param told  clients that heard of a refusal already; one refusal stands for all that such a client sent after it
void Clients::refuse_untaken(const Pending& pending, bool disk_full, std::set<const Client*>& told) {
    auto& client = *pending.client;
    if (pending.kind == Kind::hello) {
        const auto* session = context_.sessions.find(client.client_id);
        if (disk_full) {
            client.greeting = Greeting::none;
            reject(client, {}, RejectCode::disk_full, no_space);
        } else if (client.greeting != Greeting::proposed) {
            return;  // the client has said hello again since
        } else if (pending.birth == (session ? session->birth : Round{})) {
            judge_later(client, Greeting::decided);
        } else {  // the session is not the one by which the hello was judged, so this hello may be an old one
            client.greeting = Greeting::none;
            reject(client, {}, session ? RejectCode::conflict : RejectCode::hello_first,
                   session ? another_instance(*session) : session_changed);
        }
        return;
    }
    if (pending.birth != client.birth) return;  // it belongs to an earlier session of this instance
    if (!told.insert(&client).second) return;
    start_over(client);
    if (refuse_by_session(client, pending.first)) return;
    if (disk_full) reject(client, pending.first, RejectCode::disk_full, no_space);
    else reject(client, pending.first, RejectCode::gap, expected_text(client.accepted.next()));
}

/// After a refusal the client's later batches are dropped silently, until one has the expected client sequence. If its
/// session is in doubt, it has to say hello first.
void Clients::reject(Client& client, ClientSequence sequence, RejectCode code, std::string text) {
    client.dropping = true;
    if (code == RejectCode::conflict || code == RejectCode::session_retired || code == RejectCode::hello_first) {
        client.greeting = Greeting::none;
    }
    reply(client.connection, Reject{client.client_id, sequence, code, std::move(text)});
}

}  // namespace anel

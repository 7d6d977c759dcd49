// Bids, what became of them, and the answers that clients are owed.
#include "ring/core/clients/clients.hpp"

#include <algorithm>

#include "common/assert.hpp"

namespace anel {
namespace {

/// Smaller frames are copied into one chunk. Larger ones stay where they are, each a chunk of its own.
constexpr std::size_t packed_below = 8 * 1024;

/// A message makes about as much work as this many bytes do, even if it is empty: it becomes a line of the output.
constexpr std::size_t bytes_per_message = 64;

/// Puts frames into a bid with few chunks and few copies.
class ChunkPacker {
public:
    explicit ChunkPacker(Bid& bid) : bid_{bid} {}
    void add(const Blob& frame, Round birth) {
        bid_.entries.push_back({birth, static_cast<std::uint32_t>(frame.size())});
        if (frame.size() >= packed_below) {
            flush();
            bid_.chunks.push_back(frame);
        } else {
            packed_.insert(packed_.end(), frame.bytes().begin(), frame.bytes().end());
        }
    }
    void flush() {
        if (!packed_.empty()) bid_.chunks.push_back(Blob::of(std::exchange(packed_, {})));
    }

private:
    Bid& bid_;
    Bytes packed_;
};

/// The ledger sequences of what a client id wrote in this round. If the round also ended its session, they are in the
/// first of its two changes.
SequenceRuns runs_of(const std::string& client_id, const RoundResult& result) {
    const auto change = std::ranges::find(result.changes, client_id, &SessionChange::client_id);
    return change == result.changes.end() ? SequenceRuns{} : change->runs;
}

}  // namespace

std::optional<Bid> Clients::make_bid(std::size_t room, bool token_is_empty, bool is_opener) {
    ANEL_ASSERT(in_bid_ == 0);
    if (!has_work()) return std::nullopt;
    const auto limit = is_opener ? context_.config.opener_bid_bytes() : context_.config.bid_bytes;
    const bool all_fit = pending_bytes_ <= std::min(room, limit) && pending_messages_ <= limits::bid_messages_max;
    if (!all_fit) order_by_turns();
    Bid bid{context_.config.self, {}, {}};
    ChunkPacker packer{bid};
    std::size_t bytes = 0;
    std::size_t messages = 0;
    while (has_work()) {
        const auto& pending = queue_[in_bid_];
        turn_ = std::max(turn_, pending.turn);  // also if it does not fit, so that smaller ones cannot pass it for ever
        const std::size_t after = bytes + pending.frame.size();
        if (in_bid_ > 0 && after > limit) break;
        messages += pending.messages();
        if (in_bid_ > 0 && messages > limits::bid_messages_max) break;
        if (after > room && !(token_is_empty && in_bid_ == 0)) break;
        // If a bye ended the session in the round that has the push, this node could not see whether the push was
        // written.
        if (pending.kind == Kind::bye && has_request_in_bid(*pending.client)) break;
        packer.add(pending.frame, pending.birth);
        bytes = after;
        ++in_bid_;
    }
    packer.flush();
    if (in_bid_ == 0) return std::nullopt;
    return bid;
}

/// Gives each sender the same share of the bytes, by self-clocked fair queuing (Golestani, 1994). A request's turn is
/// its size, with `bytes_per_message` for each message, plus the turn of the sender's request before it. A sender that
/// had nothing waiting begins at `turn_`.
///
/// For example, `turn_` is 0 and "bulk" pushes eighty batches of 100,000 bytes: their turns are 100,000 to 8,000,000. A
/// bid takes five and stops at the sixth, at turn 600,000. Now "tea" pushes 100 bytes. Its turn is 600,100, so it is
/// the second in the next bid, and does not wait for fifteen rounds.
///
/// The requests of one sender keep the order in which they came.
void Clients::order_by_turns() {
    const auto earlier = [](const Pending& left, const Pending& right) { return left.turn < right.turn; };
    const auto newcomers = std::is_sorted_until(queue_.begin(), queue_.end(), earlier);
    std::stable_sort(newcomers, queue_.end(), earlier);
    std::inplace_merge(queue_.begin(), newcomers, queue_.end(), earlier);
}

/// Only pushes are copied. A copy of a push may come late and does no harm: its session has ended, belongs to another
/// instance, or has those messages already. A hello that comes late could bring back a session that its client has
/// ended.
///
/// Pushes of this node's own client are not copied. When a full disk refuses a text, that client gives the text's
/// number to the next one, and a late copy of the first text would be written instead of the second.
void Clients::add_copies(Wake& wake) const {
    if (in_bid_ > 0) return;
    Bytes frames;
    for (const auto& pending : queue_) {
        if (pending.client->connection == own_connection()) continue;
        if (pending.kind != Kind::push || frames.size() + pending.frame.size() > limits::wake_bid_bytes_max) break;
        wake.entries.push_back({pending.birth, static_cast<std::uint32_t>(pending.frame.size())});
        frames.insert(frames.end(), pending.frame.bytes().begin(), pending.frame.bytes().end());
    }
    wake.frames = Blob::of(std::move(frames));
    // A waiting hello needs the token, too: while the holder keeps it and decides more rounds, this table lags behind.
    wake.all = !wake.entries.empty() && wake.entries.size() == queue_.size() && to_judge_.empty();
}

bool Clients::has_request_in_bid(const Client& client) const {
    return std::any_of(queue_.begin(), queue_.begin() + static_cast<std::ptrdiff_t>(in_bid_),
                       [&](const Pending& pending) { return pending.client == &client; });
}

void Clients::bid_round_closed(bool disk_full) {
    // They leave the queue first, because a refusal removes the client's later batches from it.
    const auto border = queue_.begin() + static_cast<std::ptrdiff_t>(std::exchange(in_bid_, 0));
    closed_bid_.assign(std::make_move_iterator(queue_.begin()), std::make_move_iterator(border));
    queue_.erase(queue_.begin(), border);
    std::set<const Client*> told;
    for (const auto& pending : closed_bid_) {
        dequeued(pending);
        if (!answer_if_decided(pending)) refuse_untaken(pending, disk_full, told);
    }
    closed_bid_.clear();
    serve_own_client();
}

void Clients::bid_again() {
    ANEL_ASSERT(in_bid_ == 0);
    drop_waiting([this](const Pending& pending) { return answer_if_decided(pending); });
    segment_state_due_ = true;
    recheck_at_ = context_.now.steady;  // no DurableNotice may come for rounds of the last epoch, so this node looks
    serve_own_client();
}

/// Checks in the session table whether a round has decided this request, and answers a hello or a bye. A push needs no
/// answer here: apply_round() scheduled its ack when it changed the table.
/// @return false if no round has decided it: it has to be bid (again), or refused.
bool Clients::answer_if_decided(const Pending& pending) {
    auto& client = *pending.client;
    const auto* session = context_.sessions.find(client.client_id);
    switch (pending.kind) {
        case Kind::hello:
            if (!session || session->instance != client.instance) return false;
            if (client.greeting == Greeting::proposed) judge_later(client, Greeting::decided);
            return true;
        case Kind::push:
            session = pending.birth == client.birth ? session_of(client) : nullptr;
            return session && session->last >= pending.last && pending.first > session->inherited;
        case Kind::bye:
            if (session && session->birth == pending.birth) return false;
            client.greeting = Greeting::none;
            client.birth = {};
            owe(client, context_.tip.round, Byed{client.client_id});
            return true;
    }
    return false;
}

/// Drops this client's queued requests that are in no bid.
void Clients::purge(const Client& client) {
    if (client.pending_bytes == 0) return;  // as for every new client, which should not cost a walk through the queue
    drop_waiting([&](const Pending& pending) { return pending.client == &client; });
}

/// Forgets this client's requests that were accepted but not written. It has to continue after its last written
/// message.
void Clients::start_over(Client& client) {
    if (const auto* session = session_of(client)) client.accepted = session->last;
    purge(client);
}

/// The session under which the client's batches are accepted: as it is now, or as it was at its end. None: it ended in
/// rounds that this node did not read one by one, because a checkpoint took their place.
const Session* Clients::session_of(const Client& client) const {
    if (client.ended) return &*client.ended;
    const auto* session = context_.sessions.find(client.client_id);
    return session && session->birth == client.birth ? session : nullptr;
}

void Clients::apply_round(const RoundResult& result) {
    context_.advance(result);
    own_client_.note_sequences(result);
    note_ended_sessions(result);
    for (const auto& change : result.changes) {
        if (!change.session) continue;
        auto* client = find(change.client_id, change.session->instance);
        // A client that says hello here, and has pushed nothing here before, expects a welcome and no ack.
        const bool expects_ack = client && (client->greeting == Greeting::welcomed || client->pending_bytes > 0);
        if (expects_ack) owe_ack(*client, *change.session, change.runs);
    }
    if (hellos_ > 0 || !to_judge_.empty()) {
        std::set<std::string_view> changed;
        for (const auto& change : result.changes) changed.insert(change.client_id);
        drop_hellos([&](const std::string& client_id) { return changed.contains(client_id); });
    }
    if (!to_judge_.empty()) segment_state_due_ = true;
    drop_written();
    serve_own_client();
}

void Clients::apply_snapshot(const Snapshot& snapshot) {
    context_.jump_to(snapshot);
    for (auto& client : clients_) {
        if (const auto* session = session_of(client)) owe_ack(client, *session);
    }
    drop_hellos([](const std::string&) { return true; });
    serve_own_client();
}

/// Remembers how far a session came that this round has ended. Its client is acked what the session wrote, even in the
/// very round that ended it.
void Clients::note_ended_sessions(const RoundResult& result) {
    for (const auto& [client_id, session] : context_.sessions.ended()) {
        auto* client = find(client_id, session.instance);
        if (!client || client->birth != session.birth) continue;
        client->ended = session;
        owe_ack(*client, session, session.round == result.round ? runs_of(client_id, result) : SequenceRuns{});
    }
}

/// Drops the hellos that wait while their session changes, and asks their clients to say hello again.
///
/// Such a hello says what its client had sent at that time. Since then the client may have continued at another node,
/// and its session may even have ended. Such a hello looks just like a new one. For example, "tea" says hello at node
/// 1, which is frozen. It moves to node 2, pushes 1 to 5 and says bye. If node 1 now bid the old hello, that would make
/// a new session that has written nothing, and a copy of message 1 that is still under way would be written twice.
/// @param changed  says whether the session of a client id may have changed.
template <class Changed>
void Clients::drop_hellos(Changed changed) {
    std::erase_if(to_judge_, [&](Client* client) {
        const bool drop = client->greeting == Greeting::asking && client->sent.value == 0 &&
                          changed(client->client_id) && refuse_overtaken(*client);
        if (drop) --client->references;
        return drop;
    });
    if (hellos_ == 0) return;
    drop_waiting([&](const Pending& pending) {
        return pending.kind == Kind::hello && changed(pending.client->client_id) &&
               (answer_if_decided(pending) || refuse_overtaken(*pending.client));
    });
}

/// Pushes that a round took from a wake, or from another node, need not be bid any more.
void Clients::drop_written() {
    if (in_bid_ > 0) return;
    while (!queue_.empty() && queue_.front().kind == Kind::push && answer_if_decided(queue_.front())) {
        const auto pending = std::move(queue_.front());
        queue_.pop_front();
        dequeued(pending);
    }
}

void Clients::durable_raised() {
    while (!owed_.empty() && owed_.begin()->first <= context_.durable) {
        auto ready = std::move(owed_.begin()->second);
        owed_.erase(owed_.begin());
        for (auto& due : ready) {
            --due.client->references;
            reply(due.client->connection, std::move(due.reply));
        }
    }
    if (!to_judge_.empty()) segment_state_due_ = true;
    if (owed_.empty() && to_judge_.empty()) recheck_at_.reset();
    stalled_since_.reset();
    if (!owed_.empty()) await_durable();
    serve_own_client();
}

/// Notes since when answers wait for a round to become durable.
void Clients::await_durable() {
    if (!stalled_since_) stalled_since_ = context_.now.steady;
}

void Clients::refuse_all(RejectCode code, std::string why) {
    refuse_new(code, why);
    for (auto* client : std::exchange(to_judge_, {})) {
        --client->references;
        client->greeting = Greeting::none;
        reply(client->connection, Reject{client->client_id, {}, code, why});
    }
    in_bid_ = 0;
    auto waiting = std::move(queue_);
    queue_.clear();
    std::set<const Client*> told;
    for (const auto& pending : waiting) {
        auto& client = *pending.client;
        dequeued(pending);
        if (pending.kind == Kind::hello) client.greeting = Greeting::none;
        if (!told.insert(&client).second) continue;
        start_over(client);
        // A bid that is given up here may still be decided. So the node's own client must not use its numbers again. A
        // refusal without a number makes it say hello first.
        reject(client, client.connection == own_connection() ? ClientSequence{} : pending.first, code, why);
    }
    serve_own_client();
}

void Clients::enqueue(Pending pending) {
    auto& client = *pending.client;
    auto& share = *client.share;
    pending.turn = share.turn =
        std::max(turn_, share.bytes > 0 ? share.turn : 0) + pending.cost() + bytes_per_message * pending.messages();
    share.bytes += pending.cost();
    client.pending_bytes += pending.cost();
    if (pending.kind == Kind::bye) client.bye_waits = true;
    if (pending.kind == Kind::hello) ++hellos_;
    ++client.references;
    pending_bytes_ += pending.cost();
    pending_messages_ += pending.messages();
    queue_.push_back(std::move(pending));
}

void Clients::dequeued(const Pending& pending) {
    pending.client->pending_bytes -= pending.cost();
    pending.client->share->bytes -= pending.cost();
    --pending.client->references;
    pending_bytes_ -= pending.cost();
    pending_messages_ -= pending.messages();
    if (pending.kind == Kind::bye) pending.client->bye_waits = false;
    if (pending.kind == Kind::hello) --hellos_;
}

/// Sends the answer when `round` is durable, at once if it is so already.
void Clients::owe(Client& client, Round round, ClientReply answer) {
    if (round <= context_.durable) {
        reply(client.connection, answer);
        return;
    }
    ++client.references;
    owed_[round].push_back({&client, std::move(answer)});
    await_durable();
    if (!recheck_at_) recheck_at_ = context_.now.steady + context_.config.timing.durable_recheck;
}

/// Owes the client an ack for all that its session has written, once for each round that changed the session.
///
/// Messages that an earlier instance wrote are never acked to this one. For example, instance A wrote 1 to 5, and
/// instance B took the session over. B is owed nothing before it has written 6.
/// @param runs  of the messages that the round wrote; none if this node did not see that round
void Clients::owe_ack(Client& client, const Session& session, SequenceRuns runs) {
    if (session.last <= session.inherited || client.ack_owed_for >= session.round) return;
    client.ack_owed_for = session.round;
    owe(client, session.round, Ack{client.client_id, session.last, session.sequence, session.round, std::move(runs)});
}

void Clients::reply(const Connection& connection, ClientReply answer) {
    if (connection == own_connection()) own_replies_.push_back(std::move(answer));
    else context_.act(ReplyClient{connection, std::move(answer)});
}

/// Hands the answers for this node's own client to it, and handles the requests that it sends in return.
void Clients::serve_own_client() {
    while (!own_replies_.empty()) {
        const auto answer = std::move(own_replies_.front());
        own_replies_.pop_front();
        for (const auto& frame : own_client_.replied(answer)) handle_request({own_connection(), frame});
    }
}

void Clients::check_invariants() const {
    // The bid is the front of the queue.
    ANEL_ASSERT(in_bid_ <= queue_.size());
    // An answer is owed only while its round is not durable.
    ANEL_ASSERT(owed_.empty() || owed_.begin()->first > context_.durable);
    // Every client is found by its key.
    ANEL_ASSERT(clients_.size() == by_key_.size());
}

}  // namespace anel

#include "ring/core/clients/keyed_requests.hpp"

#include <format>

#include "common/hash/sha256.hpp"

namespace anel {
namespace {

/// Limits the unanswered requests, including those that only wait for a poll or a sync. A sender may have as many as
/// remain free.
constexpr std::size_t keyed_requests_max = 65'536;
constexpr auto no_room_text =
    "too many idempotency keys were stored in the last two minutes; try again later, or use a session";

/// Ledgers store these hashes, so this function must never change. An empty fingerprint stands for the SHA-256 of the
/// request's only message.
KeyDigest digest_of(const Sender& sender, const IdempotencyKey& key, const Message& first) {
    const auto fingerprint =
        key.fingerprint.empty() ? hash_bytes(sha256({first.payload})) : std::string{key.fingerprint};
    const std::string_view client = sender.first_id;
    const auto sizes = std::format("{} {} {} {}\n", client.size(), key.scope.size(), key.name.size(), key.part);
    // Only the first part can conflict. Later parts outlive it in the table, and must not block the key's next user.
    const auto id = hash_words(sha256({sizes, client, key.scope, key.name, key.part == 0 ? "" : fingerprint}));
    return {.id_high = id[0],
            .id_low = id[1],
            .body = hash_words(sha256({fingerprint}))[0],
            .client = static_cast<std::uint32_t>(hash_words(sha256({client}))[0]) | 1U,
            .scope = static_cast<std::uint32_t>(hash_words(sha256({key.scope}))[0])};
}

bool is_unsettled(const Pending& pending) { return pending.keyed && !pending.keyed->is_settled; }

/// Returns true if an unsettled request may be in a round: we have bid it, or its client may have sent it to another node.
bool may_be_stored(const Pending& pending) {
    return is_unsettled(pending) && (pending.was_bid || pending.keyed->digest.is_repeatable());
}

}  // namespace

KeyedRequests::KeyedRequests(Context& context, KnownClients& known, RequestQueue& queue, Answers& answers, Polls& polls,
                             Rates& rates)
    : context_{context},
      known_{known},
      queue_{queue},
      answers_{answers},
      polls_{polls},
      rates_{rates},
      own_id_{std::format("{}{}:{:016x}", anonymous_prefix, context.config.self.value, context.incarnation.value)} {}

void KeyedRequests::text_arrived(const ClientArrived& arrived, const TextOptions& options) {
    const Message message{options.time.value_or(context_.now.wall_us), arrived.frame.text()};
    const auto request = std::make_shared<KeyedRequest>(known_, arrived, RequestId::plain_text());
    request->messages = 1;
    if (options.key.empty()) request->digest = {.id_high = context_.incarnation.value, .id_low = ++made_keys_};
    else request->digest = digest_of(arrived.sender, {"", options.key, 0, ""}, message);
    // The writer takes the key from the bid's entry, so placeholders will do in the frame.
    const auto id = arrived.sender.is_key ? arrived.sender.id_for_text() : std::string_view{own_id_};
    accept(arrived, request, Blob::of(encode_keyed_push(id, 1, {"", "-", 0, "-"}, {message})), message.timestamp);
}

void KeyedRequests::push_arrived(const ClientArrived& arrived, const KeyedPush& push,
                                 const std::optional<Refusal>& refusal, bool is_batched) {
    const auto request = std::make_shared<KeyedRequest>(known_, arrived, RequestId::keyed_push(push));
    if (push.client_id.starts_with(anonymous_prefix))
        return refuse(*request, RejectCode::malformed, refusal_text::reserved_id());
    if (refusal) return refuse(*request, refusal->code, refusal->text);
    const auto first = MessageReader{push}.next();
    request->digest = digest_of(arrived.sender, push.key, first);
    request->messages = push.count;
    request->is_batched = is_batched;
    accept(arrived, request, arrived.frame, first.timestamp);
}

void KeyedRequests::batch_arrived(ClientArrived arrived, const KeyedBatch& batch,
                                  const std::optional<Refusal>& refusal) {
    for (const auto frame : batch.frames()) {
        // A slice would keep the whole batch in memory, while the queue counts only the pushes that it has accepted.
        arrived.frame = Blob::copy(frame);
        push_arrived(arrived, std::get<KeyedPush>(decode_taken(arrived.frame.bytes()).value()), refusal, true);
    }
}

void KeyedRequests::accept(const ClientArrived& arrived, const Request& request, Blob frame, Timestamp timestamp) {
    if (known_.keyed_requests() + request->share.keyed_requests > keyed_requests_max)
        return refuse(*request, RejectCode::busy, refusal_text::busy);
    const auto* stored = context_.keys.find(request->digest);
    if (!stored && !queue_.has_capacity(request->share, frame.size()))
        return refuse(*request, RejectCode::busy, refusal_text::busy);
    if (!stored && !admission_.admit(request->digest, arrived.sender, request->id.client_id))
        return refuse(*request, RejectCode::busy, no_room_text);
    const auto wait = rates_.take(arrived.sender, arrived.rate, arrived.frame.size(), context_.now.steady);
    if (wait.count() > 0) return refuse(*request, RejectCode::busy, refusal_text::over_rate(arrived, wait));
    if (stored) return settle_after_poll(request, *stored);
    if (context_.now.wall_us < std::exchange(clock_us_, context_.now.wall_us)) ++clock_steps_;
    request->clock_steps = clock_steps_;
    Pending pending{nullptr, Pending::Kind::keyed, {}, {}, {}, std::move(frame), timestamp};
    pending.keyed = request;
    queue_.add(std::move(pending));
}

void KeyedRequests::round_applied(const RoundResult& result) {
    if (result.keys.empty() || !queue_.has_keyed()) return;
    std::map<KeyDigest::Id, const StoredKey*, std::greater<>> stored;
    for (const auto& key : result.keys) stored.emplace(key.digest.id(), &key);
    for (const auto& pending : queue_.all()) {
        if (!may_be_stored(pending)) continue;
        const auto& digest = pending.keyed->digest;
        const auto nearest = stored.lower_bound(digest.id());  // the last entry that does not begin after this key
        if (const auto key = nearest != stored.end() ? nearest->second->part_of(digest) : std::nullopt)
            found(pending, *key);
    }
    drop_settled();
}

/// The table does not tell us about every request in the rounds that we skipped. It lacks the keys that we made up, and
/// it may have forgotten others.
void KeyedRequests::snapshot_applied() {
    for (const auto& pending : queue_.all()) {
        if (!may_be_stored(pending)) continue;
        if (const auto* stored = context_.keys.find(pending.keyed->digest)) {
            found(pending, *stored);
        } else if (!pending.keyed->digest.is_repeatable() || context_.keys.may_forget()) {
            refuse(*pending.keyed, RejectCode::unknown,
                   "this node fell behind, so it cannot tell whether the message was written");
        }
    }
    drop_settled();
}

void KeyedRequests::drop_settled() {
    queue_.drop_waiting([](const Pending& pending) { return pending.keyed && pending.keyed->is_settled; });
}

/// A round that follows our bid is newer than the request. Any other may have waited in a socket during a pause.
void KeyedRequests::found(const Pending& pending, const StoredKey& stored) {
    if (pending.was_bid) settle(pending.keyed, stored);
    else settle_after_poll(pending.keyed, stored);
}

void KeyedRequests::settle_after_poll(const Request& request, const StoredKey& stored) {
    request->is_settled = true;
    repeats_.push_back({polls_.next(), {request, stored}});
    polls_.request();
}

void KeyedRequests::polled() {
    for (; !repeats_.empty() && polls_.has_begun(repeats_.front().poll); repeats_.pop_front())
        settle(repeats_.front().owed.request, repeats_.front().owed.stored);
}

void KeyedRequests::settle(const Request& request, const StoredKey& stored) {
    request->is_settled = true;
    if (stored.round <= context_.durable) return reply(*request, stored);
    owed_.emplace(stored.round, Owed{request, stored});
    answers_.await_durable();
    if (!answers_.recheck_at()) answers_.recheck_after(context_.config.timing.durable_recheck);
}

void KeyedRequests::durable_raised() {
    for (auto due = owed_.begin(); due != owed_.end() && due->first <= context_.durable; due = owed_.erase(due))
        reply(*due->second.request, due->second.stored);
    if (owes_any()) answers_.await_durable();
}

void KeyedRequests::reply(KeyedRequest& request, const StoredKey& stored) {
    if (stored.digest.body != request.digest.body) {
        refuse(request, RejectCode::conflict,
               std::format("this idempotency key was used for another body, at sequence {}; use a new key",
                           stored.first.value));
    } else if (request.is_plain_text()) {
        answers_.reply(request.connection, TextOk{stored.first});
    } else if (auto* shared = ack_to_share(request, stored.round)) {
        shared->others.push_back({request.id.number, stored.first, stored.count});
    } else {
        answers_.reply(request.connection, KeyedAck{request.id.client_id, request.id.number, stored.first, stored.count,
                                                    stored.round, stored.hash});
    }
}

KeyedAck* KeyedRequests::ack_to_share(const KeyedRequest& request, Round round) {
    if (!request.is_batched || context_.actions.empty()) return nullptr;
    auto* last = std::get_if<ReplyClient>(&context_.actions.back());
    auto* ack =
        last != nullptr && last->connection == request.connection ? std::get_if<KeyedAck>(&last->reply) : nullptr;
    return ack != nullptr && ack->round == round && ack->client_id == request.id.client_id ? ack : nullptr;
}

void KeyedRequests::refuse(KeyedRequest& request, RejectCode code, std::string why) {
    request.is_settled = true;
    answers_.reply(request.connection, Refusal{code, std::move(why), request.id});
}

void KeyedRequests::refuse_untaken(const Pending& pending, bool disk_full) {
    // The writer's table may be a little fuller than ours.
    const bool lacks_room =
        !context_.keys.has_room_for(pending.keyed->digest, context_.config.idempotency.keys_max / 10);
    if (lacks_room && !disk_full) admission_.note_refusal(pending.keyed->digest);
    if (disk_full) refuse(*pending.keyed, RejectCode::disk_full, refusal_text::no_space);
    else if (lacks_room) refuse(*pending.keyed, RejectCode::busy, no_room_text);
    else refuse(*pending.keyed, RejectCode::unknown, "the round's writer left the message out; try another node");
}

void KeyedRequests::refuse_all(const Refusal& refusal) {
    const auto unknown = refusal_text::maybe_written(refusal.code, refusal.text);
    for (const auto& [round, owed] : std::exchange(owed_, {})) refuse(*owed.request, RejectCode::unknown, unknown);
    for (const auto& [poll, owed] : std::exchange(repeats_, {})) refuse(*owed.request, RejectCode::unknown, unknown);
    for (const auto& pending : queue_.all()) {
        if (!is_unsettled(pending)) continue;
        if (pending.was_bid) refuse(*pending.keyed, RejectCode::unknown, unknown);
        else refuse(*pending.keyed, refusal.code, refusal.text);
    }
}

std::vector<Connection> KeyedRequests::unanswered_texts() const {
    std::vector<Connection> senders;
    const auto add = [&](const KeyedRequest& request) {
        if (request.is_plain_text()) senders.push_back(request.connection);
    };
    for (const auto& [round, owed] : owed_) add(*owed.request);
    for (const auto& [poll, owed] : repeats_) add(*owed.request);
    for (const auto& pending : queue_.all()) {
        if (is_unsettled(pending)) add(*pending.keyed);
    }
    return senders;
}

}  // namespace anel

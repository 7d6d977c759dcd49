// Fuzzes sequences of client requests to a node, and the permission checks on them.
#include <format>

#include "common/files/io/bytes.hpp"
#include "programs/aneld/feed/waiting_readers.hpp"
#include "ring/core/clients/clients.hpp"
#include "ring/core/token/round_builder.hpp"
#include "ring/transport/client_keys.hpp"
#include "ring/transport/frames.hpp"
#include "tests/fuzz/target.hpp"

namespace anel::fuzz {
namespace {

enum class Step : std::uint8_t {
    hello,
    push,
    bye,
    keyed_push,
    text_with_options,
    frame,
    refresh,
    bid,
    close,
    no_space,
    sync,
    new_epoch,
    no_ring,
    wait,
    count
};

/// The client side of a lone node, with limits that a short input reaches. The input plays clients, token and disk.
class Conversation {
public:
    void play(ByteReader& input) {
        const auto step = static_cast<Step>(input.number<std::uint8_t>() % static_cast<int>(Step::count));
        if (step <= Step::frame) request(step, input);
        else ring_does(step);
        check();
    }

    /// Whatever was said, a ring that works gets it all done.
    void finish() {
        for (int turn = 0; turn < 1000 && !clients_.idle(); ++turn) {
            for (const auto step : {Step::wait, Step::refresh, Step::bid, Step::close, Step::sync}) ring_does(step);
            check();
        }
        require(clients_.idle() && clients_.pending_bytes() == 0, "no request waits for ever");
    }

private:
    static NodeConfig config() {
        NodeConfig config;
        config.client_limits = {.message_bytes = 100, .batch_bytes = 400, .window_bytes = 800};
        config.bid_bytes = 200;
        config.pending_bytes = 2000;
        config.clients = config.sessions = 4;
        return config;
    }

    void request(Step step, ByteReader& input) {
        const auto below = [&](unsigned limit) { return std::uint64_t{input.number<std::uint8_t>()} % limit; };
        const Connection connection{std::format("socket {}", below(3)), {}};
        const auto id = std::array{"tea", "rum", "alice", "alice/1", "alice/2"}[below(5)];
        const Instance instance{1 + below(2)};
        const ClientSequence number{below(16)};
        Blob frame;
        if (step == Step::hello) frame = Blob::of(encode(HelloRequest{id, instance, number, Round{below(8)}}));
        if (step == Step::push)
            frame = Blob::of(encode_push(id, instance, number, std::vector<Message>(below(4), {1, "milk"})));
        if (step == Step::bye) frame = Blob::of(encode(ByeRequest{id, instance}));
        if (step == Step::frame) frame = Blob::copy(input.short_text());
        if (step == Step::keyed_push) {
            const auto key = std::to_string(number.value);
            frame = Blob::of(encode_keyed_push(id, 1, {"", key, 0, std::to_string(below(2))}, {{1, "milk"}}));
            if (instance.value == 2) frame = Blob::of(encode_keyed_batch(id, std::array{frame, frame}));
        }
        if (step == Step::text_with_options) frame = Blob::copy(id);
        const auto options = step == Step::text_with_options ? Blob::copy(input.short_text()) : Blob{};
        if (id[0] == 'a') clients_.arrived({connection, frame, Sender::with_key("alice"), 100, options});
        else clients_.arrived({connection, frame, Sender::at(connection.routing_id), 0, options});
    }

    void ring_does(Step step) {
        if (step == Step::refresh && clients_.wants_segment_state()) {
            clients_.segment_state_asked();
            clients_.segment_state_read(context_.tip.round);
        } else if (step == Step::bid && !bid_) {
            bid_ = clients_.make_bid({.capacity = 1000, .token_is_empty = true});
        } else if ((step == Step::close || step == Step::no_space) && bid_) {
            if (step == Step::close) decide(*bid_);
            bid_.reset();
            clients_.bid_round_closed(step == Step::no_space);
        } else if (step == Step::sync) {
            context_.durable = context_.tip.round;
            clients_.durable_raised();
        } else if (step == Step::new_epoch || step == Step::no_ring) {
            bid_.reset();
            clients_.epoch_left();
            if (step == Step::no_ring) clients_.refuse_all(RejectCode::no_ring, "");
            clients_.accept_all();
            clients_.bid_again();
        } else if (step == Step::wait) {
            context_.now.steady += std::chrono::hours{13};
            context_.now.wall_us += Duration{std::chrono::hours{13}}.count();
        }
    }

    void decide(const Bid& bid) {
        const auto record = build_round(context_, {bid});
        if (!record) return;
        RoundResult result{{1}, record->round, record->first, record->count, record->wall_us, 0, record->changes};
        result.keys = record->keys;
        for (const auto& key : result.keys) require(keys_.insert(key.digest.id()).second, "a key is stored once");
        clients_.apply_round(result);
    }

    void check() {
        clients_.check_invariants();
        require(context_.sessions.size() <= config().sessions, "sessions stay within their limit");
        require(clients_.known() <= config().clients, "clients stay within their limit");
        for (const auto& action : std::exchange(context_.actions, {})) {
            const auto* ack = std::get_if<Ack>(&std::get<ReplyClient>(action).reply);
            require(ack == nullptr || ack->round <= context_.durable, "nothing is acked before it is durable");
            const auto* keyed = std::get_if<KeyedAck>(&std::get<ReplyClient>(action).reply);
            require(keyed == nullptr || keyed->round <= context_.durable, "no key is acked before it is durable");
        }
    }

    Context context_{.config = config(), .incarnation = {1}, .random = std::mt19937_64{1}, .now = {}};
    Clients clients_{context_};
    std::optional<Bid> bid_;
    std::set<KeyDigest::Id> keys_;
};

void read_conversation(BytesView bytes) {
    Conversation conversation;
    for (ByteReader input{bytes}; input.ok() && input.left() > 0;) conversation.play(input);
    conversation.finish();
}
std::vector<Bytes> conversations() {
    Bytes bytes;
    ByteWriter writer{bytes};
    const auto say = [&](Step step, std::initializer_list<std::uint8_t> numbers) {
        writer.number(static_cast<std::uint8_t>(step));
        for (const auto number : numbers) writer.number(number);
    };
    const auto work = [&] {
        for (const auto step : {Step::refresh, Step::bid, Step::close, Step::sync, Step::refresh}) say(step, {});
    };
    say(Step::hello, {0, 0, 0, 0, 0});
    work();
    say(Step::push, {0, 0, 0, 1, 2});
    say(Step::frame, {1, 0, 0, 0});
    writer.short_text("plain text");
    say(Step::keyed_push, {2, 0, 0, 1, 0});
    say(Step::text_with_options, {1, 0, 0, 0});
    writer.short_text("key=1 time=5");
    work();
    say(Step::bye, {0, 0, 0, 0});
    return {bytes};
}

/// The input plays readers of the feed, the output that grows and is removed, and the time.
void read_readers(BytesView bytes) {
    constexpr std::uint64_t room_max = 1000;
    WaitingReaders readers{4};
    std::map<std::string, FeedRead> asked;
    WaitingReaders::BytesOf in_flight;
    const auto used = [&] {
        std::uint64_t sum = 0;
        for (const auto& [sender, its] : in_flight) sum += its;
        return sum;
    };
    const auto sender_of = [](int reader) { return Sender::at(std::to_string(reader % 3)); };
    Sequence end{};
    Instant now{};
    const auto serve = [&](const WaitingReaders::Waiting& one) {
        const auto request = asked.extract(one.from.routing_id);
        require(!request.empty(), "a request has one answer");
        const auto& read = std::get<FeedRead>(one.request);
        require(read.cursor == request.mapped().cursor && (read.bytes == 0 || read.cursor.sequence < end),
                "a reader gets what it asked for, if there is any");
        in_flight[one.sender] += read.bytes;
        return read.bytes;
    };
    const auto answer_all = [&] {
        for (const auto& refusal : readers.serve_due(end, room_max - used(), in_flight, now, serve)) {
            require(asked.erase(refusal.to.routing_id) == 1, "a request has one answer");
        }
        require(used() <= room_max, "answers fit the capacity");
    };
    for (ByteReader input{bytes}; input.ok() && input.left() > 0;) {
        const auto next = [&] { return input.number<std::uint8_t>(); };
        const auto reader = next() % 8;
        const FeedRead read{{.sequence = {std::uint64_t{next()} * 8}}, next()};
        asked[std::to_string(reader)] = read;
        const auto refusal = readers.add_request({std::to_string(reader), {}}, sender_of(reader), encode(read), now);
        require(!refusal || asked.erase(refusal->to.routing_id) == 1, "a refusal goes to a waiting reader");
        require(readers.waiting() == asked.size() && asked.size() <= 4, "waiting readers stay within their limit");
        end.value += next() % 32U;
        now += std::chrono::milliseconds{next()};
        if (const auto delivered = next() % 8; delivered < 3) in_flight.erase(sender_of(delivered));
        if (next() % 2 == 0) answer_all();
    }
    now += feed_heartbeat;
    answer_all();
    require(asked.empty(), "every reader hears something within a heartbeat");
}
std::vector<Bytes> readers() { return {Bytes(64, std::byte{2})}; }

/// The guard and the core read a request with different functions. They must agree on whom it speaks for.
void read_guarded_request(BytesView input) {
    const KnownClient alice{"alice", {{"alice", "alice/*"}}};
    const bool with_key = !refusal_of_name(alice, input);
    const bool with_status_key = !refusal_of_name({"status", {.ids = {}, .push = false}}, input);
    if (is_plain_text(input)) return require(!with_status_key, "the key for the status cannot push text");
    const auto request = decode_request(input, {});
    if (!request) return;
    require(!with_status_key || std::holds_alternative<StatusRequest>(*request),
            "the key for the status is for nothing else");
    const auto check = [&](const auto& kind) {
        if constexpr (requires { kind.client_id; }) {
            require(with_key == alice.rights.may_use(kind.client_id), "a key speaks for its own ids, and no others");
        }
    };
    std::visit(check, *request);
}
std::vector<Bytes> guarded_requests() {
    return {encode(HelloRequest{"alice", {7}, {3}, {2}}), encode(ByeRequest{"bob", {7}}), encode(StatusRequest{}),
            encode_push("alice/1", {7}, {1}, {{1, "hello"}}),
            encode_keyed_push("alice/1", 1, {"shop", "key", 0, "hash"}, {{1, "hello"}})};
}

/// The input is the frames of one message at a ROUTER, each with its length in front.
void read_envelope(BytesView bytes) {
    Received received;
    for (ByteReader input{bytes}; input.ok() && input.left() > 0;)
        received.frames.push_back(Blob::copy(input.short_text()));
    const auto arrived = request_of(received);
    if (!arrived) return;
    auto other = arrived->connection;
    require(other.envelope.size() <= envelope_bytes_max, "an envelope stays within its limit");
    other.envelope.insert(0, "\1x");
    require(!other.same_socket(arrived->connection), "another client behind a proxy is another socket");
}
std::vector<Bytes> envelopes() {
    Bytes bytes;
    ByteWriter writer{bytes};
    for (const auto* frame : {"proxy", "client", "1234", "", "request"}) writer.short_text(frame);
    return {bytes};
}

}  // namespace

std::vector<Target> conversation_targets() {
    return {{"conversation", read_conversation, conversations},
            {"readers", read_readers, readers},
            {"guard", read_guarded_request, guarded_requests},
            {"envelope", read_envelope, envelopes}};
}

}  // namespace anel::fuzz

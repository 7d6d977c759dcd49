// Fuzzes network messages: client requests and replies, the feed, messages between nodes, and replicated log entries.
#include <nlohmann/json.hpp>

#include <algorithm>

#include "common/protocol/client_protocol.hpp"
#include "common/protocol/feed_protocol.hpp"
#include "common/text/escape.hpp"
#include "common/text/text_scan.hpp"
#include "store/replication/engine_address.hpp"
#include "store/replication/log/log_entry.hpp"
#include "store/replication/nats/nats_text.hpp"
#include "tests/fuzz/target.hpp"
#include "tests/ring/transport/random_messages.hpp"

namespace anel::fuzz {
namespace {

std::vector<Message> messages_of(const PushRequest& push) {
    std::vector<Message> messages;
    for (MessageReader reader{push}; reader.more();) messages.push_back(reader.next());
    return messages;
}

/// The node that writes a round has to read the same messages as the node that took the push.
void read_request(BytesView input) {
    static_cast<void>(is_plain_text(input));
    static_cast<void>(decode_taken(input));
    const auto request = decode_request(input, {.message_bytes = 100, .batch_bytes = 1000});
    const auto* push = request ? std::get_if<PushRequest>(&*request) : nullptr;
    if (push == nullptr) return;
    const auto taken = decode_taken(input);
    require(taken && std::holds_alternative<PushRequest>(*taken), "a taken push can be read again");
    require(messages_of(std::get<PushRequest>(*taken)) == messages_of(*push), "a push has the same messages as taken");
}
std::vector<Bytes> requests() {
    const auto with_options = as_bytes("\x98\x01\xa5hello\xa1x\x07\x03\x02\xa0\x81\xa1y\x91\xc0");
    return {encode(HelloRequest{"alice", {7}, {3}, {2}}),
            Bytes{with_options.begin(), with_options.end()},
            encode(ByeRequest{"alice", {7}}),
            encode_keyed_push("alice", 1, {"shop", "key", 2, "hash"}, {{1, "hello"}}),
            encode_keyed_batch(
                "alice", std::vector(2, Blob::of(encode_keyed_push("alice", 1, {"", "key", 0, ""}, {{1, "hi"}})))),
            encode(StatusRequest{}),
            encode(NodesRequest{}),
            encode_push("alice", {7}, {1}, {{1'700'000'000'000'000, "hello"}, {2, "there"}})};
}

/// No payload may end its line of the output, or its string.
void read_payload(BytesView input) {
    const auto payload = as_text(input);
    std::string line;
    append_escaped(line, payload);
    require(is_utf8(line) && line.find_first_of("\n\r") == std::string::npos, "a payload becomes one line of UTF-8");
    std::string raw;
    require(append_unescaped(raw, line) && raw == payload, "that line gives the payload back");
    std::string json = "{";
    append_json_member(json, "message", payload);
    const auto read = nlohmann::json::parse(json + "}", nullptr, false);
    require(read.is_object() && (is_utf8(payload) ? read.at("message") == payload : read.contains("message_base64")),
            "a JSON object has the payload if that is UTF-8, and else its base64");
}

/// The first two bytes choose the needle among the others.
void compare_text_scans(BytesView input) {
    if (input.size() < 3) return;
    const auto text = as_text(input).substr(2);
    const auto needle =
        text.substr(std::to_integer<std::size_t>(input[0]) % text.size(), std::to_integer<std::size_t>(input[1]) % 40);
    const auto results_of = [&](const TextScan& scan) {
        std::vector<char> longer(2 * text.size() + TextScan::slack_bytes);
        std::vector<char> shorter(text.size() + TextScan::slack_bytes);
        auto rest = text;
        const std::string unescaped{shorter.data(), scan.unescape_quotes(rest, shorter.data())};
        return std::tuple{std::string{longer.data(), scan.escape_quotes(text, longer.data())},
                          unescaped,
                          rest,
                          scan.find(text, Needle{needle}),
                          scan.find(text, Needle{needle, true}),
                          scan.find(text, Needle{ascii_lower(needle)})};
    };
    require(results_of(text_scan()) == results_of(portable_text_scan), "vector code and portable code agree");
    require(text.begin() + plain_length(text) == std::ranges::find_if_not(text, is_plain),
            "the plain prefix ends at the first special byte");
}
std::vector<Bytes> scanned_texts() {
    return inputs(
        {R"(P-{"user":"Alice","outcome":"denied","path":"/api/v1/orders/17","also":["alice","ALICE","@`[{"]})",
         R"(Z+{\"user\":\"Alice\",\"outcome\":\"denied\",\"empty\":\"\",\"name\":\"Jos\\u00e9\",\"alice\":\"\\\"\"})"});
}

std::vector<Bytes> payloads() { return inputs({"a \"word\"\n\t\\ \u00e9 \u2028 \U0001f375 \xff"}); }

void read_reply(BytesView input) {
    const auto reply = decode_reply(input);
    if (!reply || !*reply) return;
    const auto again = decode_reply(encode(**reply));
    require(again && *again == *reply, "a reply is the same after packing it again");
}
std::vector<Bytes> replies() {
    return {encode(ClientReply{Welcome{"alice", {3}, {1}, {}, {2}}}),
            encode(ClientReply{Ack{"alice", {3}, {9}, {4}, {{{5}, 2}, {{9}, 1}}}}),
            encode(ClientReply{Busy{"alice", {3}, 100}}),
            encode(ClientReply{Reject{"alice", {3}, RejectCode::gap, "why"}}),
            encode(ClientReply{ByeReply{"alice"}}),
            encode(ClientReply{KeyedAck{"alice", 1, {2}, 3, {4}, 5}}),
            encode(ClientReply{KeyedAck{"alice", 1, {2}, 3, {4}, 5, {{6, {7}, 8}}}}),
            encode(ClientReply{KeyedReject{"alice", 1, RejectCode::conflict, "why"}}),
            encode(ClientReply{StatusReply{"{}"}}),
            encode(ClientReply{NodesReply{{5}, {"127.0.0.1:5000"}}})};
}

void read_feed(BytesView input) {
    if (const auto request = decode_feed_request(input)) {
        const auto again = decode_feed_request(encode(*request));
        require(again && *again == *request, "a request for output is the same after packing it again");
    }
    if (const auto answer = decode_feed_answer(input)) {
        const auto packed = encode(*answer);
        const auto again = decode_feed_answer(packed);
        require(again && *again == *answer, "an answer with output is the same after packing it again");
    }
}
std::vector<Bytes> feed_messages() {
    const Cursor cursor{{0x5d1c07a9}, {100}, 7};
    return {encode(FeedRead{cursor, 4096}),
            encode(Search{1, 2, 3}),
            encode(CommitCursor{"billing", cursor, true}),
            encode(FeedAnswer{CommittedCursor{cursor, true}}),
            encode(FeedAnswer{Bounds{cursor.ledger, OutputFormat::jsonl, {1}, {100}, {5}, {9}}}),
            encode(FeedAnswer{ReadBatch{{{{3}, 99, 7, {100}, 1, "hello\n"}}, cursor, {106}}}),
            encode(FeedAnswer{Matches{{{{3}, 99, 7, {100}, 1, "hello\n"}}, cursor, {106}}}),
            encode(FeedAnswer{ReadError{ReadFault::removed, "gone", {101}}})};
}

void read_control(BytesView input) {
    const auto frame = decode_control(input);
    if (!frame) return;
    const auto again = decode_control(encode_control(*frame));
    require(again && *again == *frame, "a control message is the same after packing it again");
}
std::vector<Bytes> control_messages() {
    test::RandomMessages random{1};
    std::vector<Bytes> all{encode_control(Metrics{1, {2}, Blob::copy("{}")})};
    for (int count = 0; count < 50; ++count) all.push_back(encode_control(random.control()));
    return all;
}

void read_link(BytesView input) {
    const auto message = decode_link(Blob::copy(input));
    if (!message) return;
    const auto again = decode_link(Blob::of(encode_link(*message)));
    require(again && *again == *message, "a token is the same after packing it again");
}
std::vector<Bytes> link_messages() {
    test::RandomMessages random{2};
    std::vector<Bytes> all;
    for (int count = 0; count < 50; ++count) all.push_back(encode_link(random.link()));
    return all;
}

void read_log_entry(BytesView input) {
    const auto entry = decode_log_entry(input);
    if (!entry) return;
    if (Bytes record; add_piece(*entry, record)) static_cast<void>(decode_round(record, {}, false));
    const auto packed = encode(*entry);
    const auto again = decode_log_entry(packed.bytes());
    require(again && encode(*again) == packed, "an entry of the log is the same after packing it again");
}
std::vector<Bytes> log_entries() {
    std::vector<Bytes> all;
    for (const auto letters : {10U, 5000U}) {  // the second is compressed
        LoggedRound round{{}, {{1}, {1}, 1, 0, std::string(letters, 'a'), {}}};
        const auto packed =
            RoundParts{round, {}, {.kind = LogEntry::Kind::part, .epoch = {}, .round = {}}, 1 << 20}.entry(0, {});
        all.emplace_back(packed.bytes().begin(), packed.bytes().end());
    }
    return all;
}

void read_engine_address(BytesView input) {
    static_cast<void>(parse_engine_address(as_text(input)));
    static_cast<void>(hide_passwords(as_text(input)));
}
std::vector<Bytes> engine_addresses() {
    return inputs(
        {"nats://a:4222,b:4222,c:4222/orders?unchecked", "tls://me:p@a/orders?ca=/a&cert=/b&key=/c&creds=/d"});
}

void read_nats_text(BytesView input) {
    const auto text = as_text(input);
    const auto answer = parse_answer(text);
    static_cast<void>(position_of(answer));
    static_cast<void>(refusal_in(answer));
    static_cast<void>(stream_facts_of(answer));
    static_cast<void>(entry_of(answer));
    static_cast<void>(free_space_of_account(answer, 3));
    static_cast<void>(parse_delivery(text));
    static_cast<void>(parse_server_facts(text, text));
    if (const auto about = parse_description(text)) {
        require(parse_description(to_text(*about)).has_value(), "a description can be written and read again");
    }
    if (const auto told = parse_announcement(text)) {
        const auto again = parse_announcement(to_text(*told));
        require(again && again->node == told->node, "an announcement is the same after writing it again");
    }
}
std::vector<Bytes> nats_texts() {
    return inputs(
        {R"({"stream": "ANEL_a", "seq": 7, "duplicate": false})",
         R"({"version": "2.15.1", "connect_urls": ["a:1"], "config": {"store_dir": "/", "sync_always": true}})",
         R"({"config": {}, "state": {}, "cluster": {"leader": "a", "replicas": [{"name": "b"}]}})",
         R"({"message": {"seq": 7, "data": "YQ=="}, "limits": {"max_storage": 9}})",
         R"({"error": {"err_code": 10047, "description": "storage"}})", "$JS.ACK.ANEL_a.b.1.7.2.0.0",
         to_text(StreamDescription{}), to_text(Announcement{"lives", {2}, 5, {}})});
}

}  // namespace

std::vector<Target> message_targets() {
    return {{"client_request", read_request, requests},
            {"payload", read_payload, payloads},
            {"text_scan", compare_text_scans, scanned_texts},
            {"client_reply", read_reply, replies},
            {"feed", read_feed, feed_messages},
            {"control", read_control, control_messages},
            {"link", read_link, link_messages},
            {"log_entry", read_log_entry, log_entries},
            {"engine_address", read_engine_address, engine_addresses},
            {"nats", read_nats_text, nats_texts}};
}

}  // namespace anel::fuzz

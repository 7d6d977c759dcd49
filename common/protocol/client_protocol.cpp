#include "common/protocol/client_protocol.hpp"

#include <algorithm>
#include <array>
#include <format>

#include "common/base/assert.hpp"
#include "common/base/try.hpp"
#include "common/protocol/msgpack/field_reader.hpp"
#include "common/protocol/msgpack/msgpack_writer.hpp"
#include "common/protocol/wrong_port.hpp"

namespace anel {
namespace {

constexpr auto protocol = client_protocol_version;
constexpr std::uint32_t hello_cursor_field = 5;
constexpr std::uint32_t hello_fields_max = 6;  ///< the last field contains the options
constexpr std::size_t hello_options_bytes_max = 4096;
constexpr std::size_t fingerprint_bytes_max = 64;

std::unexpected<Error> bad(std::string text, ErrorCode code = ErrorCode::malformed) {
    return failure(code, std::move(text));
}

/// Consumes one value of any type, and returns its bytes. They are empty if it is malformed.
BytesView take_value(FieldReader& reader) {
    const auto before = reader.rest();
    return before.first(reader.skip(1) ? before.size() - reader.rest().size() : 0);
}

/// Decodes the fields of a request, and reports the first invalid one.
class RequestReader {
public:
    /// @param limits  if null, the messages of a push are not checked
    RequestReader(BytesView frame, const limits::ClientLimits* limits) : reader_{frame}, limits_{limits} {}

    Result<ClientRequest> read() {
        const auto [kind, fields] = ANEL_TRY(reader_.head(protocol, "the request"));
        has_fixed_limit_ = kind == "keyed_push" || kind == "keyed_batch" || kind == "compare";
        if (kind == "push") return read_push(fields);
        if (kind == "keyed_push") return read_keyed_push(fields);
        if (kind == "keyed_batch") return read_keyed_batch(fields);
        if (kind == "hello") return read_hello(fields);
        if (kind == "bye") return read_bye(fields);
        if (kind == "compare") return read_compare(fields);
        if (kind == "find" || kind == "fetch" || kind == "read" || kind == "commit")
            return bad(client_port_error_text, ErrorCode::unsupported);
        if (kind != "status" && kind != "nodes") {
            return bad(
                "unknown request kind; it must be hello, push, keyed_push, keyed_batch, compare, bye, status or nodes",
                ErrorCode::unsupported);
        }
        if (fields != 0 || !reader_.done()) return bad(std::format("{} has no fields", kind));
        return kind == "status" ? ClientRequest{StatusRequest{}} : ClientRequest{NodesRequest{}};
    }

    /// Whether every node accepts a frame of the default size for this request.
    [[nodiscard]] bool has_fixed_limit() const { return has_fixed_limit_; }

    /// Builds an error that includes the client id, instance and sequence, if they have been decoded.
    std::unexpected<BadRequest> refusal(ErrorCode code, std::string text) const {
        return std::unexpected{BadRequest{code, std::move(text), std::string{client_id_}, instance_, sequence_}};
    }

private:
    [[gnu::noinline]] static std::unexpected<Error> trailing() { return bad("unexpected bytes after the request"); }

    Result<void> read_client_id() {
        const auto client_id = reader_.text(1, limits::client_id_bytes_max);
        if (!client_id) return reader_.wrong("the client id", "a string of 1 to 64 bytes");
        client_id_ = *client_id;
        return {};
    }

    Result<void> read_sender() {
        ANEL_TRY(read_client_id());
        const auto instance = reader_.random_bits();
        if (!instance) return reader_.wrong("the instance", "a nonzero integer");
        instance_ = Instance{*instance};
        return {};
    }

    Result<ClientRequest> read_hello(std::uint32_t fields) {
        if (fields < 3 || fields > hello_fields_max) {
            return bad(std::format(
                "hello must have 3 to 6 fields (client id, instance, sent, session epoch, cursor, options), but has {}",
                fields));
        }
        ANEL_TRY(read_sender());
        const auto sent = reader_.number();
        if (!sent) return reader_.wrong("sent", "a whole number, 0 or more");
        const auto session_epoch = fields > 3 ? reader_.number() : std::uint64_t{0};
        if (!session_epoch) return reader_.wrong("the session epoch", "a whole number, 0 or more");
        const auto cursor = fields >= hello_cursor_field ? ANEL_TRY(read_cursor()) : Cursor{};
        HelloRequest hello{std::string{client_id_}, instance_, ClientSequence{*sent}, Round{*session_epoch}, cursor};
        if (fields == hello_fields_max) ANEL_TRY(read_options(hello));
        else if (!reader_.done()) return trailing();
        return hello;
    }

    Result<Cursor> read_cursor() {
        const auto text = reader_.text();
        if (text == "") return Cursor{};
        const auto cursor = text ? parse_cursor(*text) : std::nullopt;
        if (cursor && cursor->ledger != LedgerId{}) return *cursor;
        return bad("the cursor must be empty, or a string of the form ledger:sequence:hash");
    }

    /// Ignores unknown options and values, which a newer client may send.
    Result<void> read_options(HelloRequest& hello) {
        auto options = reader_;
        if (options.rest().size() > hello_options_bytes_max || !reader_.skip(1) || !reader_.done() || !options.map()) {
            return bad(std::format("the options must be a map of at most {} bytes, and must be the last field",
                                   hello_options_bytes_max));
        }
        for (; !options.rest().empty(); options.skip(2)) {
            if (auto option = options; option.text() == "ephemeral") hello.ephemeral = option.number() == 1U;
        }
        return {};
    }

    Result<ClientRequest> read_bye(std::uint32_t fields) {
        if (fields != 2) return bad(std::format("bye must have 2 fields (client id, instance), but has {}", fields));
        ANEL_TRY(read_sender());
        if (!reader_.done()) return trailing();
        return ByeRequest{std::string{client_id_}, instance_};
    }

    Result<ClientRequest> read_push(std::uint32_t fields) {
        if (fields != 4) {
            return bad(std::format(
                "push must have 4 fields (client id, instance, first client sequence, messages), but has {}", fields));
        }
        ANEL_TRY(read_sender());
        const auto first = reader_.number(1);
        if (!first) return reader_.wrong("the first client sequence", "a whole number, 1 or more");
        sequence_ = ClientSequence{*first};
        const auto count = ANEL_TRY(read_count());
        if (*first > UINT64_MAX - count) return bad("the client sequence does not fit into 64 bits");
        PushRequest push{client_id_, instance_, sequence_, count, reader_.rest()};
        if (limits_ != nullptr) ANEL_TRY(check_messages(count));
        return push;
    }

    Result<ClientRequest> read_compare(std::uint32_t fields) {
        if (fields != 7) {
            return bad(std::format(
                "compare must have 7 fields (client id, round, after, last, first, stored, messages), but has {}",
                fields));
        }
        ANEL_TRY(read_client_id());
        std::array<std::uint64_t, 5> numbers{};
        for (auto& number : numbers) {
            const auto read = reader_.number();
            if (!read || *read > INT64_MAX) return reader_.wrong("each position", "a whole number below 2^63");
            number = *read;
        }
        const auto [round, after, last, first, stored] = numbers;
        const auto count = ANEL_TRY(read_count());
        if (first != 0 && first + count - 1 > stored) return bad("the messages go beyond the session's last one");
        CompareRequest request{client_id_, {round}, {after}, {last}, {first}, {stored}, count, reader_.rest()};
        if (limits_ != nullptr) ANEL_TRY(check_messages(count));
        return request;
    }

    Result<ClientRequest> read_keyed_push(std::uint32_t fields) {
        if (fields != 7) {
            return bad(
                std::format("keyed_push must have 7 fields (client id, request, scope, key, part, fingerprint, "
                            "messages), but has {}",
                            fields));
        }
        ANEL_TRY(read_client_id());
        const auto request = reader_.number(1);
        if (!request) return reader_.wrong("the request number", "a whole number, 1 or more");
        const auto scope = reader_.text(0, limits::client_id_bytes_max);
        if (!scope) return reader_.wrong("the scope", "a string of at most 64 bytes");
        const auto key = reader_.text(1, limits::idempotency_key_bytes_max);
        if (!key) return reader_.wrong("the key", "a string of 1 to 255 bytes");
        const auto part = reader_.number();
        if (!part) return reader_.wrong("the part", "a whole number, 0 or more");
        const auto fingerprint = reader_.text(0, fingerprint_bytes_max);
        if (!fingerprint) return reader_.wrong("the fingerprint", "a string of at most 64 bytes");
        const auto count = ANEL_TRY(read_count());
        if (fingerprint->empty() && count > 1) return bad("a keyed_push with several messages needs a fingerprint");
        KeyedPush push{client_id_, *request, {*scope, *key, *part, *fingerprint}, count, reader_.rest()};
        if (limits_ != nullptr) ANEL_TRY(check_messages(count));
        return push;
    }

    Result<ClientRequest> read_keyed_batch(std::uint32_t fields) {
        if (fields != 2)
            return bad(std::format("keyed_batch must have 2 fields (client id, pushes), but has {}", fields));
        ANEL_TRY(read_client_id());
        const auto count = reader_.array(1);
        if (!count) return reader_.wrong("the list of pushes", "a non-empty array of keyed_push requests");
        const KeyedBatch batch{client_id_, *count, reader_.rest()};
        if (limits_ == nullptr) return batch;
        if (*count > limits_->keyed_batch_pushes) {
            return bad(std::format("the batch has {} pushes; the limit is {}", *count, limits_->keyed_batch_pushes),
                       ErrorCode::too_large);
        }
        for (std::uint32_t index = 0; index < *count; ++index) {
            if (const auto checked = check_push_of_batch(take_value(reader_)); !checked)
                return bad(std::format("push {}: {}", index, checked.error().cause), checked.error().code);
        }
        if (!reader_.done()) return trailing();
        return batch;
    }

    /// A client's key is checked only against the id of the batch, so each push must have that id.
    Result<void> check_push_of_batch(BytesView frame) const {
        RequestReader push{frame, limits_};
        const auto [kind, fields] = ANEL_TRY(push.reader_.head(protocol, "the request"));
        if (kind != "keyed_push") return bad("a keyed_batch can contain only keyed_push requests");
        ANEL_TRY(push.read_keyed_push(fields));
        if (push.client_id_ != client_id_) return bad("its client id differs from that of the batch");
        return {};
    }

    Result<std::uint32_t> read_count() {
        const auto count = reader_.array(1);
        if (!count) return reader_.wrong("the list of messages", "a non-empty array of [timestamp, payload]");
        if (*count > limits::batch_messages_max) {
            return bad(std::format("the batch has {} messages; the limit is {}", *count, limits::batch_messages_max),
                       ErrorCode::too_large);
        }
        return *count;
    }

    /// All calls in this function are inlined, because a node validates millions of messages per second. Those that
    /// describe an error must be `noinline`, or the compiler would try to inline all of std::format.
    [[gnu::flatten]] Result<void> check_messages(std::uint32_t count) {
        for (std::uint32_t index = 0; index < count; ++index) {
            if (!reader_.array(2, 2)) return wrong_in_message("", index, "an array [timestamp, payload]");
            if (!reader_.timestamp()) return wrong_in_message("timestamp of ", index, "a 64-bit number");
            const auto payload = reader_.text();
            if (!payload) return wrong_in_message("payload of ", index, "str or bin");
            if (payload->size() > limits_->message_bytes) return too_large(*payload, index);
        }
        if (!reader_.done()) return trailing();
        return {};
    }
    [[gnu::noinline]] std::unexpected<Error> wrong_in_message(std::string_view part, std::uint32_t index,
                                                              std::string_view allowed) {
        return reader_.wrong(std::format("{}message {}", part, index), allowed);
    }
    [[gnu::noinline]] std::unexpected<Error> too_large(std::string_view payload, std::uint32_t index) {
        if (sequence_.value != 0) sequence_.value += index;  // a keyed push has no client sequences
        return bad(std::format("the message has {} bytes; the limit is {}", payload.size(), limits_->message_bytes),
                   ErrorCode::too_large);
    }

    FieldReader reader_;
    const limits::ClientLimits* limits_;
    std::string_view client_id_;
    Instance instance_;
    ClientSequence sequence_;
    bool has_fixed_limit_ = false;
};

/// Reads the fields of a reply, after its version and kind.
class ReplyReader {
public:
    /// @param later  the number of trailing fields that this release does not recognize
    ReplyReader(FieldReader reader, std::uint32_t later) : reader_{reader}, later_{later} {}

    template <class Reply, class... Fields>
    Result<std::optional<ClientReply>> read(Fields Reply::*... fields) {
        Reply reply;
        read_fields(reader_, reply.*fields...);
        return finish(std::move(reply));
    }
    Result<std::optional<ClientReply>> welcome() {
        Welcome reply;
        read_fields(reader_, reply.client_id, reply.last, reply.node);
        const auto entries = reader_.map();
        for (std::uint32_t index = 0; entries && index < *entries; ++index) {
            const auto key = reader_.text();
            const auto value = reader_.number();
            if (!key || !value) break;
            if (*key == "max_message_bytes") reply.limits.message_bytes = *value;
            if (*key == "max_batch_bytes") reply.limits.batch_bytes = *value;
            if (*key == "window_bytes") reply.limits.window_bytes = *value;
            if (*key == "max_keyed_batch") reply.limits.keyed_batch_pushes = std::max<std::uint64_t>(*value, 1);
            if (*key == "session_epoch") reply.session_epoch = Round{*value};
            if (*key == "sequence") reply.sequence = Sequence{*value};
        }
        return finish(std::move(reply));
    }
    Result<std::optional<ClientReply>> compared() {
        Compared reply;
        read_fields(reader_, reply.client_id, reply.passed, reply.checked, reply.after);
        reply.differs = reader_.number() != 0U;
        return finish(std::move(reply));
    }
    Result<std::optional<ClientReply>> ack(bool has_holder) {
        Ack reply;
        read_fields(reader_, reply.client_id, reply.last, reply.sequence, reply.round);
        const auto numbers = reader_.array().value_or(0);
        while (reply.runs.size() < numbers / 2 && reader_.ok()) {
            auto& run = reply.runs.emplace_back();
            read_fields(reader_, run.first, run.count);
        }
        if (numbers % 2 != 0 || !runs_fit(reply.runs, reply.last)) {
            return failure(ErrorCode::malformed, "the node sent an 'ack' with malformed sequence ranges");
        }
        const auto hash = parse_hash(reader_.text().value_or("none"));
        if (!hash) return failure(ErrorCode::malformed, "the node sent an 'ack' with a malformed hash");
        reply.hash = *hash;
        if (has_holder) read_field(reader_, reply.holder);
        return finish(std::move(reply));
    }
    Result<std::optional<ClientReply>> keyed_ack(bool has_others) {
        KeyedAck reply;
        read_fields(reader_, reply.client_id, reply.request, reply.first, reply.count, reply.round);
        const auto hash = parse_hash(reader_.text().value_or("none"));
        const auto numbers = has_others ? reader_.array().value_or(0) : 0;
        while (reply.others.size() < numbers / 3 && reader_.ok()) {
            auto& other = reply.others.emplace_back();
            read_fields(reader_, other.request, other.first, other.count);
        }
        const auto is_count = [](std::uint64_t count) { return count > 0 && count <= limits::batch_messages_max; };
        if (!hash || numbers % 3 != 0 || !is_count(reply.count) ||
            !std::ranges::all_of(reply.others, is_count, &KeyedAck::Push::count))
            return failure(ErrorCode::malformed, "the node sent a malformed 'keyed_ack'");
        reply.hash = *hash;
        return finish(std::move(reply));
    }
    /// @param number  the field that identifies the request
    template <class Rejection, class Number>
    Result<std::optional<ClientReply>> reject(Number Rejection::* number) {
        Rejection reply;
        std::string code;
        read_fields(reader_, reply.client_id, reply.*number, code, reply.text);
        const auto known = reject_code_named(code);
        if (reader_.ok() && !known) return failure(ErrorCode::unsupported, code + ": " + reply.text);
        if (known) reply.code = *known;
        return finish(std::move(reply));
    }

private:
    template <class Reply>
    Result<std::optional<ClientReply>> finish(Reply reply) {
        if (!reader_.skip(later_) || !reader_.done())
            return failure(ErrorCode::malformed, "the node sent a malformed reply");
        return std::optional<ClientReply>{std::move(reply)};
    }
    FieldReader reader_;
    std::uint32_t later_;
};

}  // namespace

std::vector<BytesView> KeyedBatch::frames() const {
    std::vector<BytesView> all(count);
    FieldReader reader{pushes};
    for (auto& frame : all) frame = take_value(reader);
    return all;
}

Message MessageReader::next() {
    const auto message = try_next();
    ANEL_ASSERT(message);
    return *message;
}

/// All calls in this function are inlined, because the token holder decodes millions of messages per second.
[[gnu::flatten]] std::optional<Message> MessageReader::try_next() {
    if (left_ == 0) return std::nullopt;
    --left_;
    // The CPU cannot locate a message until it has parsed the previous one. Prefetch the upcoming bytes to avoid a
    // cache miss on every message.
    constexpr std::size_t ahead = 1024;
    if (reader_.rest().size() > ahead) __builtin_prefetch(&reader_.rest()[ahead]);
    const auto timestamp = reader_.array(2, 2) ? reader_.timestamp() : std::nullopt;
    const auto payload = timestamp ? reader_.text() : std::nullopt;
    if (!payload) return std::nullopt;
    return Message{*timestamp, *payload};
}

std::expected<ClientRequest, BadRequest> decode_request(BytesView frame, const limits::ClientLimits& limits) {
    RequestReader reader{frame, &limits};
    auto read = reader.read();
    const auto bytes_max = reader.has_fixed_limit() ? limits.keyed_batch_bytes() : limits.batch_bytes;
    if (frame.size() > bytes_max) {
        // Even an oversized frame is decoded first, so that the rejection can identify the batch.
        return reader.refusal(ErrorCode::too_large,
                              std::format("the frame has {} bytes; the limit is {}", frame.size(), bytes_max));
    }
    if (!read) return reader.refusal(read.error().code, std::move(read.error().cause));
    return std::move(*read);
}

std::optional<ClientRequest> decode_taken(BytesView frame) {
    auto read = RequestReader{frame, nullptr}.read();
    if (!read) return std::nullopt;
    return std::move(*read);
}

std::optional<HelloRequest> decode_hello_with_cursor(BytesView frame) {
    // Check the field count first, to avoid decoding requests that have too few fields to contain a cursor.
    if (is_plain_text(frame) || FieldReader{frame}.array() < 2 + hello_cursor_field) return std::nullopt;
    auto request = decode_taken(frame);
    auto* hello = request ? std::get_if<HelloRequest>(&*request) : nullptr;
    if (hello == nullptr || hello->cursor.ledger == LedgerId{}) return std::nullopt;
    return std::move(*hello);
}

bool is_compare_request(BytesView frame) {
    FieldReader reader{frame};
    return !is_plain_text(frame) && reader.array() && reader.number() && reader.text() == "compare";
}

bool is_plain_text(BytesView frame) {
    constexpr std::uint32_t elements_max = 0x7fff;  // the header of a longer array can be a valid UTF-8 character
    FieldReader reader{frame};
    return !reader.array(2, elements_max) || !reader.number() || !reader.text();
}

Bytes encode(const HelloRequest& request) {
    const auto& [client_id, instance, sent, session_epoch, cursor, ephemeral] = request;
    if (ephemeral) {
        return message(protocol, "hello", client_id, instance, sent, session_epoch,
                       cursor.ledger != LedgerId{} ? to_text(cursor) : "", NamedNumbers{{"ephemeral", 1}});
    }
    if (cursor.ledger != LedgerId{})
        return message(protocol, "hello", client_id, instance, sent, session_epoch, to_text(cursor));
    return session_epoch.value != 0 ? message(protocol, "hello", client_id, instance, sent, session_epoch)
                                    : message(protocol, "hello", client_id, instance, sent);
}
Bytes encode(const ByeRequest& request) { return message(protocol, "bye", request.client_id, request.instance); }
Bytes encode(const StatusRequest&) { return message(protocol, "status"); }
Bytes encode(const NodesRequest&) { return message(protocol, "nodes"); }

/// Encodes one message of a batch.
static void put(Packer& packer, const Message& message) {
    packer.pack_array(2);
    packer.pack_int64(message.timestamp);
    // Encode as bin: payloads can be binary, and decoders in other languages require str to be valid UTF-8.
    put(packer, Binary{message.payload});
}
Bytes encode_push(std::string_view client_id, Instance instance, ClientSequence first,
                  const std::vector<Message>& messages) {
    ByteSink sink;
    std::size_t size = 64 + client_id.size();
    for (const auto& message : messages) size += message.payload.size() + 16;
    sink.bytes.reserve(size);
    Packer packer{sink};
    put_message(packer, protocol, "push", client_id, instance, first, messages);
    return std::move(sink.bytes);
}
Bytes encode_keyed_push(std::string_view client_id, std::uint64_t request, const IdempotencyKey& key,
                        const std::vector<Message>& messages) {
    return message(protocol, "keyed_push", client_id, request, key.scope, Binary{key.name}, key.part,
                   Binary{key.fingerprint}, messages);
}

Bytes encode_compare(const CompareRequest& request, const std::vector<Message>& messages) {
    return message(protocol, "compare", request.client_id, request.round, request.after, request.last, request.first,
                   request.stored, messages);
}

Bytes encode_keyed_batch(std::string_view client_id, std::span<const Blob> pushes) {
    auto frame = message(protocol, "keyed_batch", client_id, ArrayHeader{static_cast<std::uint32_t>(pushes.size())});
    for (const auto& push : pushes) frame.append_range(push.bytes());
    return frame;
}

/// Encodes them as a flat array: request, first, count, request, first, count, ...
static void put(Packer& packer, const std::vector<KeyedAck::Push>& pushes) {
    packer.pack_array(static_cast<std::uint32_t>(3 * pushes.size()));
    for (const auto& [request, first, count] : pushes)
        packer.pack_uint64(request).pack_uint64(first.value).pack_uint64(count);
}

/// Encodes an ack's runs as a flat array: first, count, first, count, ...
static void put(Packer& packer, const SequenceRuns& runs) {
    packer.pack_array(static_cast<std::uint32_t>(2 * runs.size()));
    for (const auto& run : runs) {
        put(packer, run.first);
        put(packer, run.count);
    }
}

std::optional<RejectCode> reject_code_named(std::string_view name) {
    for (int code = 0; RejectCode{code} <= RejectCode::unknown; ++code) {
        if (name_of(RejectCode{code}) == name) return RejectCode{code};
    }
    return std::nullopt;
}

Bytes encode(const ClientReply& reply) {
    const auto plain = [](std::string_view text) { return Bytes{as_bytes(text).begin(), as_bytes(text).end()}; };
    return std::visit(
        Overloaded{
            [](const Welcome& welcome) {
                const auto& [client_id, last, node, limits, session_epoch, sequence] = welcome;
                NamedNumbers terms{{"max_message_bytes", limits.message_bytes},
                                   {"max_batch_bytes", limits.batch_bytes},
                                   {"window_bytes", limits.window_bytes},
                                   {"max_keyed_batch", limits.keyed_batch_pushes},
                                   {"session_epoch", session_epoch.value}};
                if (sequence) terms.emplace_back("sequence", sequence->value);
                return message(protocol, "welcome", client_id, last, node, terms);
            },
            [](const Ack& ack) {
                // The hash is sent as a string, because some languages lack 64-bit integers.
                const auto with = [&](const auto&... holder) {
                    return message(protocol, "ack", ack.client_id, ack.last, ack.sequence, ack.round, ack.runs,
                                   hash_text(ack.hash), holder...);
                };
                return ack.holder.empty() ? with() : with(ack.holder);
            },
            [](const Busy& busy) { return message(protocol, "busy", busy.client_id, busy.first, busy.retry_after_ms); },
            [](const Reject& reject) {
                return message(protocol, "reject", reject.client_id, reject.sequence, name_of(reject.code),
                               reject.text);
            },
            [](const KeyedAck& ack) {
                const auto with = [&](const auto&... others) {
                    return message(protocol, "keyed_ack", ack.client_id, ack.request, ack.first, ack.count, ack.round,
                                   hash_text(ack.hash), others...);
                };
                return ack.others.empty() ? with() : with(ack.others);
            },
            [](const KeyedReject& reject) {
                return message(protocol, "keyed_reject", reject.client_id, reject.request, name_of(reject.code),
                               reject.text);
            },
            [](const Compared& one) {
                return message(protocol, "compared", one.client_id, one.passed, one.checked, one.after,
                               std::uint64_t{one.differs});
            },
            [](const ByeReply& bye_reply) { return message(protocol, "bye", bye_reply.client_id); },
            [](const StatusReply& status) { return message(protocol, "status", status.json); },
            [](const NodesReply& list) { return message(protocol, "nodes", list.ledger, list.nodes); },
            [&](const TextOk& ok) { return plain(std::format("OK {}", ok.sequence.value)); },
            [&](const TextError& error) { return plain(std::format("ERR {} {}", name_of(error.code), error.text)); },
        },
        reply);
}

Result<std::optional<ClientReply>> decode_reply(BytesView frame) {
    FieldReader reader{frame};
    const auto elements = reader.array();
    const auto version = reader.number();
    const auto kind = reader.text();
    if (!elements || !version || !kind) return failure(ErrorCode::malformed, "the node sent a malformed reply");
    if (*version != client_protocol_version) {
        return failure(ErrorCode::unsupported, std::format("the node uses protocol version {}, not 1", *version));
    }
    const auto is = [&](std::string_view name, std::uint32_t count) { return *kind == name && *elements >= count + 2; };
    const auto first = [&](std::uint32_t count) { return ReplyReader{reader, *elements - 2 - count}; };
    if (is("ack", 7)) return first(7).ack(true);
    if (is("ack", 6)) return first(6).ack(false);
    if (is("welcome", 4)) return first(4).welcome();
    if (is("busy", 3)) return first(3).read(&Busy::client_id, &Busy::first, &Busy::retry_after_ms);
    // Detect a rejection from a feed port. Its fields are [code, text, resume], so the second field is a string.
    if (auto fields = reader; *kind == "reject" && fields.text() && fields.text())
        return failure(ErrorCode::malformed, feed_port_error_text);
    if (is("reject", 4)) return first(4).reject(&Reject::sequence);
    if (is("keyed_ack", 7)) return first(7).keyed_ack(true);
    if (is("keyed_ack", 6)) return first(6).keyed_ack(false);
    if (is("keyed_reject", 4)) return first(4).reject(&KeyedReject::request);
    if (is("compared", 5)) return first(5).compared();
    if (is("bye", 1)) return first(1).read(&ByeReply::client_id);
    if (is("nodes", 2)) return first(2).read(&NodesReply::ledger, &NodesReply::nodes);
    if (is("status", 1)) return first(1).read(&StatusReply::json);
    constexpr std::array known{"ack",   "welcome", "busy",      "reject",       "bye",
                               "nodes", "status",  "keyed_ack", "keyed_reject", "compared"};
    if (std::find(known.begin(), known.end(), *kind) == known.end()) return std::nullopt;
    return failure(ErrorCode::malformed, std::format("the node sent a '{}' reply with too few fields", *kind));
}

}  // namespace anel

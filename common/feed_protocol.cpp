#include "common/feed_protocol.hpp"

#include <fmt/format.h>

#include <array>

#include "common/msgpack/field_reader.hpp"
#include "common/msgpack/msgpack_writer.hpp"
#include "common/try.hpp"

namespace anel {
namespace {

struct RefusalName {
    FeedRefusal refusal;
    std::string_view name;
    bool final;
};
constexpr std::array refusal_names{
    RefusalName{FeedRefusal::malformed, "malformed", true},
    RefusalName{FeedRefusal::other_ledger, "other_ledger", true},
    RefusalName{FeedRefusal::removed, "removed", true},
    RefusalName{FeedRefusal::behind, "behind", false},
    RefusalName{FeedRefusal::too_many_readers, "too_many_readers", false},
    RefusalName{FeedRefusal::shutting_down, "shutting_down", false},
    RefusalName{FeedRefusal::key_needed, "key_needed", false},
    RefusalName{FeedRefusal::unreadable, "unreadable", false},
};
const RefusalName& entry_of(FeedRefusal refusal) {
    for (const auto& entry : refusal_names) {
        if (entry.refusal == refusal) return entry;
    }
    return refusal_names.front();
}

tl::unexpected<Error> bad_frame(std::string text) { return failure(ErrorCode::malformed, std::move(text)); }

Result<FeedAnswer> read_output(FieldReader& reader) {
    const auto ledger = reader.text(0, limits::feed_ledger_bytes_max);
    const auto offset = reader.number();
    const auto end = reader.number();
    const auto round = reader.number();
    const auto bytes = reader.payload();
    if (!ledger || !offset || !end || !round || !bytes || !reader.done()) {
        return bad_frame("output has 5 fields: ledger, offset, end, round, bytes");
    }
    if (*offset > *end || bytes->size() > *end - *offset) return bad_frame("the output goes beyond its end");
    return FeedOutput{std::string{*ledger}, *offset, *end, Round{*round}, *bytes};
}

Result<FeedAnswer> read_reject(FieldReader& reader) {
    const auto code = reader.text();
    const auto text = reader.text();
    if (!code || !text || !reader.done()) return bad_frame("reject has 2 fields: code, text");
    // A newer node may send other codes. This reader treats them as `unreadable`, and passes their text on.
    return FeedReject{feed_refusal_named(*code).value_or(FeedRefusal::unreadable), std::string{*text}};
}

}  // namespace

std::string_view name_of(FeedRefusal refusal) { return entry_of(refusal).name; }
bool is_final(FeedRefusal refusal) { return entry_of(refusal).final; }
std::optional<FeedRefusal> feed_refusal_named(std::string_view name) {
    for (const auto& entry : refusal_names) {
        if (entry.name == name) return entry.refusal;
    }
    return std::nullopt;
}

Bytes encode(const FeedRead& request) {
    return message(feed_protocol_version, "read", request.ledger, request.offset, request.bytes_max);
}

Bytes encode(const FeedAnswer& answer) {
    if (const auto* reject = std::get_if<FeedReject>(&answer)) {
        return message(feed_protocol_version, "reject", name_of(reject->code), reject->text);
    }
    const auto& output = std::get<FeedOutput>(answer);
    return message(feed_protocol_version, "output", output.ledger, output.offset, output.end, output.round,
                   Binary{output.bytes});
}

Result<FeedRead> decode_feed_request(BytesView frame) {
    if (frame.size() > limits::feed_request_bytes_max) {
        return bad_frame(
            fmt::format("the request has {} bytes; the limit is {}", frame.size(), limits::feed_request_bytes_max));
    }
    FieldReader reader{frame};
    const auto [kind, fields] = ANEL_TRY(reader.head(feed_protocol_version, "a message of the feed"));
    if (kind != "read") return bad_frame("unknown kind; the only request of the feed is read");
    if (fields != 3)
        return bad_frame(fmt::format("read has 3 fields: ledger, offset, bytes_max; this one has {}", fields));
    const auto ledger = reader.text(0, limits::feed_ledger_bytes_max);
    if (!ledger) {
        return reader.wrong("the ledger",
                            fmt::format("a string of at most {} bytes, empty for any", limits::feed_ledger_bytes_max));
    }
    const auto offset = reader.number();
    if (!offset) return reader.wrong("the offset", "a whole number, 0 or more");
    const auto bytes_max = reader.number();
    if (!bytes_max) return reader.wrong("bytes_max", "a whole number, 0 or more");
    if (!reader.done()) return bad_frame("there are bytes after the request");
    return FeedRead{std::string{*ledger}, *offset, *bytes_max};
}

Result<FeedAnswer> decode_feed_answer(BytesView frame) {
    FieldReader reader{frame};
    const auto [kind, fields] = ANEL_TRY(reader.head(feed_protocol_version, "a message of the feed"));
    if (kind == "output" && fields == 5) return read_output(reader);
    if (kind == "reject" && fields == 2) return read_reject(reader);
    return bad_frame("the answer is neither output nor reject");
}

}  // namespace anel

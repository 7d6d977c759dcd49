#include "common/feed_protocol.hpp"

#include <fmt/format.h>

#include "common/msgpack/field_reader.hpp"
#include "common/msgpack/later_fields.hpp"
#include "common/msgpack/msgpack_writer.hpp"
#include "common/try.hpp"

namespace anel {

/// The put() for vectors calls this for each round.
static void put(Packer& packer, const RoundText& round) {
    packer.pack_array(6);
    put(packer, round.round);
    put(packer, Signed{round.wall_us});
    put(packer, hash_text(round.hash));
    put(packer, round.first);
    put(packer, round.count);
    put(packer, Binary{round.text});
}

namespace {

constexpr auto whole_number = "a whole number, 0 or more";
constexpr auto cursor_form = "a string of the form ledger:sequence:hash";

std::string text_if_any(const std::optional<Cursor>& cursor) { return cursor ? to_text(*cursor) : std::string{}; }
std::uint64_t one_if(bool is_true) { return is_true ? 1 : 0; }

tl::unexpected<Error> bad_frame(std::string text) { return failure(ErrorCode::malformed, std::move(text)); }

/// Reads numbers into all of these, or fails.
bool read_numbers(FieldReader& reader, std::same_as<std::uint64_t> auto&... numbers) {
    const auto one = [&](std::uint64_t& number) {
        const auto read = reader.number();
        number = read.value_or(0);
        return read.has_value();
    };
    return (one(numbers) && ...);
}

Result<FeedRequest> read_find(FieldReader& reader) {
    const auto since = reader.moment();
    if (!since) return reader.wrong("since", "microseconds since 1970, or 0");
    const auto until = reader.moment();
    if (!until) return reader.wrong("until", "microseconds since 1970, or 0");
    const auto offset = reader.number();
    if (!offset) return reader.wrong("the offset", whole_number);
    return Search{*since, *until, *offset};
}

Result<FeedRequest> read_commit(FieldReader& reader) {
    const auto name = reader.text();
    if (!name) return reader.wrong("the name", "a string");
    const auto text = reader.text();
    if (!text) return reader.wrong("the cursor", cursor_form);
    const auto cursor = parse_cursor(*text);
    if (!cursor && !text->empty())
        return bad_frame(fmt::format("the cursor cannot be read; allowed: {}, or an empty one", cursor_form));
    const auto make = reader.number();
    if (!make) return reader.wrong("make", "0 or 1");
    return CommitCursor{std::string{*name}, cursor, *make != 0};
}

Result<FeedRequest> read_read(FieldReader& reader, bool has_files) {
    const auto text = reader.text();
    if (!text) return reader.wrong("the cursor", cursor_form);
    const auto cursor = parse_cursor(*text);
    if (!cursor) return bad_frame(fmt::format("the cursor cannot be read; allowed: {}", cursor_form));
    const auto bytes = reader.number();
    if (!bytes) return reader.wrong("bytes", whole_number);
    const auto files = has_files ? reader.number() : std::optional<std::uint64_t>{0};
    if (!files) return reader.wrong("files", "0 or 1");
    return FeedRead{*cursor, *bytes, *files != 0};
}

std::optional<FeedAnswer> read_bounds(FieldReader& reader) {
    Bounds bounds;
    const auto ledger = reader.text();
    const auto format = reader.text();
    std::uint64_t is_copy = 0;
    if (!read_numbers(reader, bounds.oldest.value, bounds.end.value, bounds.first.value, bounds.last.value,
                      bounds.unnumbered_bytes, is_copy)) {
        return std::nullopt;
    }
    const auto id = parse_hash(*ledger);
    if (!id || bounds.oldest.value == 0 || bounds.first.value == 0) return std::nullopt;
    bounds.ledger = {*id};
    bounds.format = format == name_of(OutputFormat::jsonl) ? OutputFormat::jsonl : OutputFormat::classic;
    if (format != name_of(bounds.format))
        return ReadError{ReadFault::unreadable, "its output has a format that is newer than this reader", {}};
    bounds.is_copy = is_copy != 0;
    return bounds;
}

std::optional<RoundText> read_round(FieldReader& reader) {
    RoundText round;
    if (!reader.array(6, 6) || !read_numbers(reader, round.round.value)) return std::nullopt;
    const auto time = reader.moment();
    const auto hash = parse_hash(reader.text().value_or("none"));
    if (!time || !hash || !read_numbers(reader, round.first.value, round.count)) return std::nullopt;
    const auto text = reader.payload();
    if (!text || round.count == 0 || round.count > text->size()) return std::nullopt;
    round.wall_us = *time;
    round.hash = *hash;
    round.text = *text;
    return round;
}

std::optional<FeedAnswer> read_batch(FieldReader& reader, bool has_begins) {
    ReadBatch batch;
    const auto next = parse_cursor(reader.text().value_or(""));
    const auto count = next && read_numbers(reader, batch.end.value) ? reader.array() : std::nullopt;
    if (!count) return std::nullopt;
    batch.next = *next;
    while (batch.rounds.size() < *count) {
        const auto round = read_round(reader);
        if (!round) return std::nullopt;
        batch.rounds.push_back(*round);
    }
    if (!has_begins) return batch;
    const auto begins = reader.number();
    if (!begins) return std::nullopt;
    batch.begins_file = *begins != 0;
    return batch;
}

std::optional<FeedAnswer> read_committed(FieldReader& reader) {
    const auto text = reader.text();
    const auto is_copy = reader.number();
    if (!is_copy) return std::nullopt;
    const auto cursor = parse_cursor(*text);
    if (!cursor && !text->empty()) return std::nullopt;
    return CommittedCursor{cursor, *is_copy != 0};
}

std::optional<FeedAnswer> read_reject(FieldReader& reader) {
    const auto code = reader.text();
    const auto text = reader.text();
    const auto resume = reader.number();
    if (!code || !text || !resume) return std::nullopt;
    // A newer node may send other codes. This reader treats them as `unreadable`, and passes their text on.
    return ReadError{read_fault_named(*code).value_or(ReadFault::unreadable), std::string{*text}, {*resume}};
}

}  // namespace

Bytes encode(const FeedRequest& request) {
    if (const auto* read = std::get_if<FeedRead>(&request)) {
        const auto cursor = to_text(read->cursor);
        return read->asks_files ? message(feed_protocol_version, "read", cursor, read->bytes, std::uint64_t{1})
                                : message(feed_protocol_version, "read", cursor, read->bytes);
    }
    if (const auto* commit_cursor = std::get_if<CommitCursor>(&request)) {
        return message(feed_protocol_version, "commit", commit_cursor->name, text_if_any(commit_cursor->done),
                       one_if(commit_cursor->may_make));
    }
    const auto& search = std::get<Search>(request);
    return message(feed_protocol_version, "find", Signed{search.since}, Signed{search.until}, search.offset);
}

Bytes encode(const FeedAnswer& answer) {
    if (const auto* error = std::get_if<ReadError>(&answer)) {
        return message(feed_protocol_version, "reject", name_of(error->fault), error->text, error->resume);
    }
    if (const auto* batch = std::get_if<ReadBatch>(&answer)) {
        const auto next = to_text(batch->next);
        if (!batch->begins_file) return message(feed_protocol_version, "batch", next, batch->end, batch->rounds);
        return message(feed_protocol_version, "batch", next, batch->end, batch->rounds, one_if(*batch->begins_file));
    }
    if (const auto* committed = std::get_if<CommittedCursor>(&answer)) {
        return message(feed_protocol_version, "committed", text_if_any(committed->cursor), one_if(committed->is_copy));
    }
    const auto& bounds = std::get<Bounds>(answer);
    return message(feed_protocol_version, "bounds", hash_text(bounds.ledger.value), name_of(bounds.format),
                   bounds.oldest, bounds.end, bounds.first, bounds.last, bounds.unnumbered_bytes,
                   one_if(bounds.is_copy));
}

Result<FeedRequest> decode_feed_request(BytesView frame) {
    if (frame.size() > limits::feed_request_bytes_max) {
        return bad_frame(
            fmt::format("the request has {} bytes; the limit is {}", frame.size(), limits::feed_request_bytes_max));
    }
    FieldReader reader{frame};
    const auto [kind, fields] = ANEL_TRY(reader.head(feed_protocol_version, "a message of the feed"));
    if (kind != "find" && kind != "read" && kind != "commit")
        return bad_frame("unknown kind; the requests of the feed are find, read and commit");
    if (kind == "commit" && fields != 3) {
        return bad_frame(fmt::format("commit has 3 fields: name, cursor, make; this one has {}", fields));
    }
    if (kind == "find" && fields != 3) {
        return bad_frame(fmt::format("find has 3 fields: since, until, offset; this one has {}", fields));
    }
    if (kind == "read" && fields != 2 && fields != 3) {
        return bad_frame(fmt::format("read has 2 or 3 fields: cursor, bytes, files; this one has {}", fields));
    }
    auto request = kind == "find"   ? read_find(reader)
                   : kind == "read" ? read_read(reader, fields == 3)
                                    : read_commit(reader);
    return request && !reader.done() ? bad_frame("there are bytes after the request") : request;
}

Result<FeedAnswer> decode_feed_answer(BytesView frame) {
    FieldReader reader{frame};
    const auto [kind, fields] = ANEL_TRY(reader.head(feed_protocol_version, "a message of the feed"));
    std::optional<FeedAnswer> answer;
    std::uint32_t later = 0;
    const auto is = [&, actual = kind, count = fields](std::string_view name, std::uint32_t known) {
        if (actual != name || count < known) return false;
        later = count - known;
        return true;
    };
    if (is("bounds", 8)) answer = read_bounds(reader);
    else if (is("batch", 4)) answer = read_batch(reader, true);
    else if (is("batch", 3)) answer = read_batch(reader, false);
    else if (is("committed", 2)) answer = read_committed(reader);
    else if (is("reject", 3)) answer = read_reject(reader);
    if (!answer || !are_whole_values(reader.rest(), later))
        return bad_frame("it does not answer as a feed does; is this its ANEL_FEED_PORT?");
    return std::move(*answer);
}

}  // namespace anel

#include "common/protocol/feed_protocol.hpp"

#include <algorithm>
#include <format>

#include "common/base/try.hpp"
#include "common/protocol/feed_sink.hpp"
#include "common/protocol/msgpack/field_reader.hpp"
#include "common/protocol/msgpack/msgpack_writer.hpp"
#include "common/protocol/wrong_port.hpp"
#include "common/reading/field_names.hpp"

namespace anel {
namespace {

// The wire format of the feed's `search` request. Only feed_protocol.cpp needs this header.

std::vector<Binary> as_binaries(const std::vector<std::string>& patterns) {
    std::vector<Binary> fields;
    for (const auto& pattern : patterns) fields.push_back({pattern});
    return fields;
}

Result<std::vector<std::string>> read_patterns(FieldReader& reader, std::string_view field) {
    const auto count = reader.array(0, limits::filter_patterns_max);
    if (!count) return reader.wrong(field, std::format("an array of up to {} strings", limits::filter_patterns_max));
    std::vector<std::string> patterns;
    while (patterns.size() < *count) {
        const auto pattern = reader.text();
        if (!pattern) return reader.wrong(std::format("an element of {}", field), "a string");
        patterns.emplace_back(*pattern);
    }
    return patterns;
}

Result<void> read_conditions(FieldReader& reader, FilterOptions& filter) {
    const auto wrong = [&] {
        return reader.wrong("where", std::format("an array of up to {} [field, value] or [field, value, operator]",
                                                 limits::filter_patterns_max));
    };
    const auto count = reader.array(0, limits::filter_patterns_max);
    if (!count) return wrong();
    for (auto left = *count; left > 0; --left) {
        const auto parts = reader.array(2, 3);
        const auto field = parts ? reader.text() : std::nullopt;
        const auto value = field ? reader.text() : std::nullopt;
        const auto relation = parts == 3U ? reader.text().and_then(relation_named) : Relation::equal;
        if (!value || !relation) return wrong();
        if (parts == 2U) ANEL_TRY(check_event_field(*field));
        ANEL_TRY(add_condition(filter, {std::string{*field}, *relation, std::string{*value}}));
    }
    return {};
}

Bytes encode_search(const FeedSearch& search) {
    const auto& filter = search.filter;
    std::vector<std::vector<Binary>> pairs;
    for (const auto& [field, values] : filter.conditions) {
        for (const auto& value : values) pairs.push_back({{field}, {value}});
    }
    for (const auto& [field, relation, value] : filter.comparisons)
        pairs.push_back({{field}, {value}, {operator_of(relation)}});
    const auto with = [&](const auto&... zone) {
        return message(feed_protocol_version, "search", to_text(search.cursor), search.last, as_binaries(filter.texts),
                       as_binaries(filter.excluded_texts), as_binaries(filter.clients),
                       as_binaries(filter.excluded_clients), std::uint64_t{filter.ignores_case},
                       std::uint64_t{filter.whole_words}, std::uint64_t{filter.unicode_words},
                       std::uint64_t{search.follows}, std::uint64_t{search.wants_rows}, pairs, zone...);
    };
    return filter.zone.is_utc() ? with() : with(filter.zone.text());
}

/// Reads and validates the fields that follow the cursor.
/// Fails with `malformed`.
/// @param fields  9, 11 with `follow` and `rows`, 12 with `where`, or 13 with `zone`
Result<FeedSearch> read_search(FieldReader& reader, const Cursor& cursor, std::size_t fields) {
    const auto last = reader.number();
    if (!last) return reader.wrong("last", "a sequence number");
    FeedSearch search{cursor, {*last}, {}};
    auto& filter = search.filter;
    filter.texts = ANEL_TRY(read_patterns(reader, "grep"));
    filter.excluded_texts = ANEL_TRY(read_patterns(reader, "exclude"));
    filter.clients = ANEL_TRY(read_patterns(reader, "client"));
    filter.excluded_clients = ANEL_TRY(read_patterns(reader, "exclude_client"));
    if (!read_field(reader, filter.ignores_case)) return reader.wrong("ignore_case", "0 or 1");
    if (!read_field(reader, filter.whole_words)) return reader.wrong("whole_words", "0 or 1");
    if (!read_field(reader, filter.unicode_words)) return reader.wrong("unicode_words", "0 or 1");
    if (fields >= 11) {
        if (!read_field(reader, search.follows)) return reader.wrong("follow", "0 or 1");
        if (!read_field(reader, search.wants_rows)) return reader.wrong("rows", "0 or 1");
    }
    if (fields >= 12) ANEL_TRY(read_conditions(reader, filter));
    if (fields == 13 && !set_field(filter.zone, reader.text().and_then(TimeZone::parse)))
        return reader.wrong("zone", "an offset, followed by rising times with their offsets");
    ANEL_TRY(check_filter_limits(filter));
    return search;
}

}  // namespace
/// Encodes one round of a batch.
static void put(Packer& packer, const RoundText& round) {
    packer.pack_array(6);
    put(packer, round.round);
    put(packer, Signed{round.wall_us});
    put(packer, hash_text(round.hash));
    put(packer, round.first);
    put(packer, round.count);
    put(packer, Binary{round.text});
}

static bool read_hash(FieldReader& reader, std::uint64_t& hash) {
    return set_field(hash, parse_hash(reader.text().value_or("none")));
}
static bool read_field(FieldReader& reader, std::optional<bool>& flag) { return read_field(reader, flag.emplace()); }
static bool read_field(FieldReader& reader, Cursor& cursor) {
    return set_field(cursor, parse_cursor(reader.text().value_or("")));
}
/// An empty string stands for no cursor.
static bool read_field(FieldReader& reader, std::optional<Cursor>& cursor) {
    const auto text = reader.text();
    return text && (text->empty() || set_field(cursor, parse_cursor(*text)));
}
static bool read_field(FieldReader& reader, RoundText& round) {
    if (!reader.array(6, 6) || !read_fields(reader, round.round, round.wall_us)) return false;
    if (!read_hash(reader, round.hash) || !read_fields(reader, round.first, round.count, round.text)) return false;
    return round.count > 0 && round.count <= round.text.size();
}

namespace {

constexpr auto whole_number = "a whole number, 0 or more";
constexpr auto cursor_form = "a string of the form ledger:sequence:hash";

std::string text_if_any(const std::optional<Cursor>& cursor) { return cursor ? to_text(*cursor) : std::string{}; }
std::uint64_t one_if(bool is_true) { return is_true ? 1 : 0; }

std::unexpected<Error> bad_frame(std::string text) { return failure(ErrorCode::malformed, std::move(text)); }

Result<FeedRequest> read_find(FieldReader& reader, std::uint32_t fields) {
    Search search;
    if (!read_field(reader, search.since)) return reader.wrong("since", "microseconds since 1970, or 0");
    if (!read_field(reader, search.until)) return reader.wrong("until", "microseconds since 1970, or 0");
    if (!read_field(reader, search.offset)) return reader.wrong("the offset", whole_number);
    if (fields == 3) return search;
    auto& counted = search.counted.emplace();
    if (!read_fields(reader, counted.first, counted.last)) return reader.wrong("the range to count", "two sequences");
    return search;
}

std::optional<FeedAnswer> read_committed(FieldReader& reader) {
    CommittedCursor committed;
    if (!read_fields(reader, committed.cursor, committed.is_replica, committed.generation.emplace()))
        return std::nullopt;
    return committed;
}

Result<FeedRequest> read_commit(FieldReader& reader, std::uint32_t fields) {
    CommitCursor commit;
    if (!read_field(reader, commit.name)) return reader.wrong("the name", "a string");
    const bool is_valid = read_field(reader, commit.done);
    if (!reader.ok()) return reader.wrong("the cursor", cursor_form);
    if (!is_valid) return bad_frame(std::format("invalid cursor: must be empty, or {}", cursor_form));
    if (!read_field(reader, commit.may_make)) return reader.wrong("make", "0 or 1");
    if (fields >= 4 && !read_field(reader, commit.rewinds)) return reader.wrong("rewind", "0 or 1");
    if (fields == 5 && (!read_field(reader, commit.generation) || commit.generation >= std::uint64_t{1} << 53U))
        return reader.wrong("the generation", "a whole number below 2^53");
    return commit;
}

/// Reads `read`, `fetch` and `search`, which all start with a cursor.
Result<FeedRequest> read_read(FieldReader& reader, std::string_view kind, std::uint32_t fields) {
    const auto text = reader.text();
    if (!text) return reader.wrong("the cursor", cursor_form);
    const auto cursor = parse_cursor(*text);
    if (!cursor) return bad_frame(std::format("invalid cursor: must be {}", cursor_form));
    if (kind == "search") return ANEL_TRY(read_search(reader, *cursor, fields));
    FeedRead read{.cursor = *cursor};
    if (!read_field(reader, read.bytes)) return reader.wrong("bytes", whole_number);
    bool option = false;
    if (fields == 3 && !read_field(reader, option))
        return reader.wrong(kind == "read" ? "files" : "by_column", "0 or 1");
    if (kind == "read") read.wants_file_starts = option;
    else read.form = option ? BatchForm::columns : BatchForm::rows;
    return read;
}

std::optional<FeedAnswer> read_bounds(FieldReader& reader, bool has_count) {
    Bounds bounds;
    std::string_view format;
    if (!read_hash(reader, bounds.ledger.value)) return std::nullopt;
    read_fields(reader, format, bounds.oldest, bounds.end, bounds.first, bounds.last, bounds.unnumbered_bytes,
                bounds.is_replica);
    if (has_count && reader.skip(1)) {
        bounds.count = FieldReader{reader.rest()}.number();  // a later release may send nil, to add fields after it
        reader.skip(1);
    }
    if (!reader.ok() || bounds.oldest.value == 0 || bounds.first.value == 0) return std::nullopt;
    bounds.format = format == name_of(OutputFormat::jsonl) ? OutputFormat::jsonl : OutputFormat::classic;
    if (format != name_of(bounds.format))
        return ReadError{ReadFault::unreadable, "the output format is newer than this reader supports", {}};
    return bounds;
}

/// Reads an answer that consists of these members.
template <class Answer, class... Fields>
std::optional<FeedAnswer> read_answer(FieldReader& reader, Fields Answer::*... fields) {
    Answer answer;
    if (!read_fields(reader, answer.*fields...)) return std::nullopt;
    return answer;
}

/// Detects that the reader has connected to a client port by mistake. The second field of a rejection is a number in
/// the client protocol, but a string in the feed protocol.
bool is_reject_of_client_port(FieldReader reader) { return reader.text() && reader.number(); }

constexpr std::string_view accepted_loss = "accepted";

std::optional<FeedAnswer> read_reject(FieldReader& reader) {
    const auto code = reader.text();
    const auto text = reader.text();
    const auto resume = reader.number();
    if (!code || !text || !resume) return std::nullopt;
    // Unknown codes from a newer node are mapped to `unreadable`, and keep their original text.
    ReadError error{read_fault_named(*code).value_or(ReadFault::unreadable), std::string{*text}, {*resume}};
    // The field is optional, so read it from a copy. The caller skips it like any later field.
    error.is_accepted_loss = FieldReader{reader}.text() == accepted_loss;
    return error;
}

}  // namespace

Bytes encode(const FeedRequest& request) {
    if (const auto* read = std::get_if<FeedRead>(&request)) {
        const bool is_fetch = read->form != BatchForm::text;
        const std::string_view kind = is_fetch ? "fetch" : "read";
        const bool option = is_fetch ? read->form == BatchForm::columns : read->wants_file_starts;
        return message(feed_protocol_version, kind, to_text(read->cursor), read->bytes, one_if(option));
    }
    if (const auto* commit = std::get_if<CommitCursor>(&request)) {
        const auto with = [&](const auto&... generation) {
            return message(feed_protocol_version, "commit", commit->name, text_if_any(commit->done),
                           one_if(commit->may_make), one_if(commit->rewinds), generation...);
        };
        return commit->generation != 0 ? with(commit->generation) : with();
    }
    if (const auto* filtered = std::get_if<FeedSearch>(&request)) return encode_search(*filtered);
    const auto& search = std::get<Search>(request);
    const auto with = [&](const auto&... range) {
        return message(feed_protocol_version, "find", Signed{search.since}, Signed{search.until}, search.offset,
                       range...);
    };
    return search.counted ? with(search.counted->first, search.counted->last) : with();
}

Bytes encode(const FeedAnswer& answer) {
    if (const auto* error = std::get_if<ReadError>(&answer)) {
        const auto code = name_of(error->fault);
        if (!error->is_accepted_loss) return message(feed_protocol_version, "reject", code, error->text, error->resume);
        return message(feed_protocol_version, "reject", code, error->text, error->resume, accepted_loss);
    }
    if (const auto* batch = std::get_if<ReadBatch>(&answer)) {
        const auto next = to_text(batch->next);
        auto sink = sink_for(*batch);
        Packer packer{sink};
        const auto put_with = [&](const auto&... begins) {
            put_message(packer, feed_protocol_version, "batch", next, batch->end, batch->rounds, begins...);
        };
        if (batch->begins_file) put_with(one_if(*batch->begins_file));
        else put_with();
        return std::move(sink.bytes);
    }
    if (const auto* committed = std::get_if<CommittedCursor>(&answer)) {
        const auto with = [&](const auto&... generation) {
            return message(feed_protocol_version, "committed", text_if_any(committed->cursor),
                           one_if(committed->is_replica), generation...);
        };
        return committed->generation ? with(*committed->generation) : with();
    }
    if (const auto* matches = std::get_if<Matches>(&answer)) {
        const auto with = [&](const auto&... piece) {
            return message(feed_protocol_version, "matches", to_text(matches->next), matches->end, matches->parts,
                           piece...);
        };
        return matches->passed_piece.value != 0 ? with(matches->passed_piece) : with();
    }
    const auto& bounds = std::get<Bounds>(answer);
    constexpr std::uint64_t supports_fetch = 1;
    const auto with = [&](const auto&... count) {
        return message(feed_protocol_version, "bounds", hash_text(bounds.ledger.value), name_of(bounds.format),
                       bounds.oldest, bounds.end, bounds.first, bounds.last, bounds.unnumbered_bytes,
                       one_if(bounds.is_replica), supports_fetch, count...);
    };
    return bounds.count ? with(*bounds.count) : with();
}

Result<FeedRequest> decode_feed_request(BytesView frame) {
    FieldReader reader{frame};
    const auto head = reader.head(feed_protocol_version, "a feed message");
    if (frame.size() > limits::feed_request_bytes_max && !(head && head->kind == "search")) {
        return bad_frame(
            std::format("the request has {} bytes; the limit is {}", frame.size(), limits::feed_request_bytes_max));
    }
    const auto [kind, fields] = ANEL_TRY(head);
    if (kind == "hello" || kind == "push" || kind == "bye" || kind == "nodes" || kind == "status")
        return bad_frame(feed_port_error_text);
    if (kind != "find" && kind != "fetch" && kind != "read" && kind != "search" && kind != "commit")
        return bad_frame("unknown request kind; the feed accepts find, fetch, read, search and commit");
    if (kind == "search" && fields != 9 && (fields < 11 || fields > 13)) {
        return bad_frame(std::format(
            "search must have 9 or 11 to 13 fields (cursor, last, grep, exclude, client, exclude_client, ignore_case, "
            "whole_words, unicode_words, follow, rows, where, zone), but has {}",
            fields));
    }
    if (kind == "fetch" && fields != 2 && fields != 3) {
        return bad_frame(std::format("fetch must have 2 or 3 fields (cursor, bytes, by_column), but has {}", fields));
    }
    if (kind == "commit" && (fields < 3 || fields > 5)) {
        return bad_frame(
            std::format("commit must have 3 to 5 fields (name, cursor, make, rewind, generation), but has {}", fields));
    }
    if (kind == "find" && fields != 3 && fields != 5) {
        return bad_frame(
            std::format("find must have 3 or 5 fields (since, until, offset, from, to), but has {}", fields));
    }
    if (kind == "read" && fields != 2 && fields != 3) {
        return bad_frame(std::format("read must have 2 or 3 fields (cursor, bytes, files), but has {}", fields));
    }
    auto request = kind == "find"     ? read_find(reader, fields)
                   : kind == "commit" ? read_commit(reader, fields)
                                      : read_read(reader, kind, fields);
    return request && !reader.done() ? bad_frame("unexpected bytes after the request") : request;
}

Result<FeedAnswer> decode_feed_answer(BytesView frame) {
    FieldReader reader{frame};
    const auto [kind, fields] = ANEL_TRY(reader.head(feed_protocol_version, "a feed message"));
    if (kind == "reject" && is_reject_of_client_port(reader)) return bad_frame(client_port_error_text);
    std::optional<FeedAnswer> answer;
    std::uint32_t later = 0;
    const auto is = [&, actual = kind, count = fields](std::string_view name, std::uint32_t known) {
        if (actual != name || count < known) return false;
        later = count - known;
        return true;
    };
    if (is("bounds", 10)) answer = read_bounds(reader, true);
    else if (is("bounds", 8)) answer = read_bounds(reader, false);
    else if (is("batch", 4))
        answer = read_answer(reader, &ReadBatch::next, &ReadBatch::end, &ReadBatch::rounds, &ReadBatch::begins_file);
    else if (is("batch", 3)) answer = read_answer(reader, &ReadBatch::next, &ReadBatch::end, &ReadBatch::rounds);
    else if (is("matches", 4))
        answer = read_answer(reader, &Matches::next, &Matches::end, &Matches::parts, &Matches::passed_piece);
    else if (is("matches", 3)) answer = read_answer(reader, &Matches::next, &Matches::end, &Matches::parts);
    else if (is("committed", 3)) answer = read_committed(reader);
    else if (is("committed", 2)) answer = read_answer(reader, &CommittedCursor::cursor, &CommittedCursor::is_replica);
    else if (is("reject", 3)) answer = read_reject(reader);
    if (!answer || !reader.skip(later) || !reader.done())
        return bad_frame("invalid feed response; is this the node's ANEL_FEED_PORT?");
    return std::move(*answer);
}

Result<void> check_filter_limits(const FilterOptions& filter) {
    const auto refuse = [](std::string why) {
        return failure(ErrorCode::malformed, "the filter has " + std::move(why));
    };
    std::size_t patterns = 0;
    std::size_t bytes = 0;
    for (const auto* list : {&filter.texts, &filter.excluded_texts, &filter.clients, &filter.excluded_clients}) {
        const bool has_ids = list == &filter.clients || list == &filter.excluded_clients;
        patterns += list->size();
        for (const auto& pattern : *list) {
            if (pattern.empty()) return refuse("an empty pattern");
            if (has_ids && pattern.find('\0') != pattern.npos)
                return refuse("a client pattern with a NUL byte; use ? to match that byte");
            bytes += pattern.size();
        }
    }
    for (const auto& [field, values] : filter.conditions) {
        ANEL_TRY(check_event_field(field));
        patterns += values.size();
        for (const auto& value : values) bytes += field.size() + value.size();
    }
    patterns += filter.comparisons.size();
    for (const auto& comparison : filter.comparisons) bytes += comparison.field.size() + comparison.value.size();
    if (patterns > limits::filter_patterns_max)
        return refuse(std::format("{} patterns; the limit is {}", patterns, limits::filter_patterns_max));
    if (bytes > limits::filter_bytes_max)
        return refuse(std::format("{} bytes of patterns; the limit is {}", bytes, limits::filter_bytes_max));
    return {};
}

}  // namespace anel

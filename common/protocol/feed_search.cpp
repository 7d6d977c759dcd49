#include "common/protocol/feed_search.hpp"

#include <algorithm>
#include <format>

#include "common/base/try.hpp"
#include "common/protocol/msgpack/msgpack_writer.hpp"
#include "common/protocol/msgpack/read_fields.hpp"
#include "common/reading/field_names.hpp"

namespace anel {
namespace {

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

Result<FieldConditions> read_conditions(FieldReader& reader) {
    const auto wrong = [&] {
        return reader.wrong("where",
                            std::format("an array of up to {} [field, value] pairs", limits::filter_patterns_max));
    };
    const auto count = reader.array(0, limits::filter_patterns_max);
    if (!count) return wrong();
    FieldConditions conditions;
    for (auto left = *count; left > 0; --left) {
        const auto field = reader.array(2, 2) ? reader.text() : std::nullopt;
        const auto value = field ? reader.text() : std::nullopt;
        if (!value) return wrong();
        conditions[std::string{*field}].emplace(*value);
    }
    return conditions;
}

}  // namespace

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
    if (patterns > limits::filter_patterns_max)
        return refuse(std::format("{} patterns; the limit is {}", patterns, limits::filter_patterns_max));
    if (bytes > limits::filter_bytes_max)
        return refuse(std::format("{} bytes of patterns; the limit is {}", bytes, limits::filter_bytes_max));
    return {};
}

Bytes encode_search(const FeedSearch& search) {
    const auto& filter = search.filter;
    std::vector<std::vector<Binary>> pairs;
    for (const auto& [field, values] : filter.conditions) {
        for (const auto& value : values) pairs.push_back({{field}, {value}});
    }
    return message(feed_protocol_version, "search", to_text(search.cursor), search.last, as_binaries(filter.texts),
                   as_binaries(filter.excluded_texts), as_binaries(filter.clients),
                   as_binaries(filter.excluded_clients), std::uint64_t{filter.ignores_case},
                   std::uint64_t{filter.whole_words}, std::uint64_t{filter.unicode_words},
                   std::uint64_t{search.follows}, std::uint64_t{search.wants_rows}, pairs);
}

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
    if (fields == 12) filter.conditions = ANEL_TRY(read_conditions(reader));
    ANEL_TRY(check_filter_limits(filter));
    return search;
}

}  // namespace anel

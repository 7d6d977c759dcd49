#include "common/reading/field_names.hpp"

#include <algorithm>
#include <array>

#include "common/base/try.hpp"

namespace anel {
namespace {

std::unexpected<Error> bad_field(const char* why) { return failure(ErrorCode::malformed, why); }

}  // namespace

std::optional<RingField> ring_field_named(std::string_view field) {
    constexpr std::array<std::string_view, 5> names{"@sequence", "@time", "@day", "@client", "@sender"};
    const auto* found = std::ranges::find(names, field);
    return found == names.end() ? std::nullopt : std::optional{static_cast<RingField>(found - names.begin())};
}

std::string_view event_path_of(std::string_view field) { return field.substr(field.starts_with("@@") ? 1 : 0); }

Result<void> check_field(std::string_view field) {
    constexpr std::size_t field_bytes_max = 4096;  // this also bounds the recursion of JsonFields
    if (field.size() > field_bytes_max) return bad_field("a field has at most 4096 bytes");
    if (field.empty() || field.front() == '.' || field.back() == '.' || field.find("..") != field.npos)
        return bad_field("a field is one or more names with dots between them, such as actor.id");
    if (field.starts_with('@') && !field.starts_with("@@") && !ring_field_named(field)) {
        return bad_field(
            "the ring's fields are @sequence, @time, @day, @client and @sender; for an event's key such as "
            "@timestamp, write @@timestamp");
    }
    return {};
}

Result<void> check_event_field(std::string_view field) {
    if (!ring_field_named(field)) return check_field(field);
    return bad_field("a condition takes only an event's fields; use the filters for senders, times and sequences");
}

Result<void> add_condition(FieldConditions& conditions, std::string_view text) {
    const auto equals = text.find('=');
    if (equals == text.npos) return bad_field("a condition is FIELD=VALUE, such as actor.id=u123");
    const auto field = text.substr(0, equals);
    ANEL_TRY(check_event_field(field));
    // These would be taken for a part of the name, and find nothing.
    if (std::string_view{"!<>~"}.find(field.back()) != field.npos)
        return bad_field("a condition tests only for equality, as in actor.id=u123");
    if (field.front() == ' ' || field.back() == ' ')
        return bad_field("a condition has no spaces around its field, as in actor.id=u123");
    conditions[std::string{field}].emplace(text.substr(equals + 1));
    return {};
}

}  // namespace anel

// The names by which users select fields. See docs/reference/fields.md.
#pragma once

#include <optional>
#include <string_view>

#include "common/base/result.hpp"
#include "common/reading/matches.hpp"

namespace anel {

/// What the ring knows about a message. These names begin with `@`, so that an event cannot shadow them.
enum class RingField { sequence, time, day, client, sender };
[[nodiscard]] std::optional<RingField> ring_field_named(std::string_view field);

/// Returns the dotted path of an event's field. That is the field itself, except that `@@name` means the key `@name`.
[[nodiscard]] std::string_view event_path_of(std::string_view field);

// These fail with `malformed`. The error never quotes the input.

/// Accepts the fields of the ring and of events.
Result<void> check_field(std::string_view field);
Result<void> check_event_field(std::string_view field);
/// Parses FIELD=VALUE.
Result<void> add_condition(FieldConditions& conditions, std::string_view text);

}  // namespace anel

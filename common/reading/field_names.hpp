// The names by which users select fields. See docs/reference/fields.md.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/base/result.hpp"
#include "common/reading/matches.hpp"

namespace anel {

/// What the ring knows about a message. These names begin with `@`, so that an event cannot shadow them.
enum class RingField { sequence, time, day, hour, client, sender };
[[nodiscard]] std::optional<RingField> ring_field_named(std::string_view field);
/// Whether a time zone matters for one of these fields.
[[nodiscard]] bool needs_zone(std::span<const std::string> fields);

/// Such as `<=`.
[[nodiscard]] std::string_view operator_of(Relation relation);
[[nodiscard]] std::optional<Relation> relation_named(std::string_view symbol);
/// The inverse of add_condition(). Exports store this text, so it must never change.
[[nodiscard]] std::string condition_text(const FieldComparison& condition);

/// Returns the dotted path of an event's field. That is the field itself, except that `@@name` means the key `@name`.
[[nodiscard]] std::string_view event_path_of(std::string_view field);

// These fail with `malformed`. The error never quotes the input.

/// Accepts the fields of the ring and of events.
Result<void> check_field(std::string_view field);
Result<void> check_event_field(std::string_view field);
/// Parses a field, an operator and a value.
Result<void> add_condition(FilterOptions& filter, std::string_view text);
Result<void> add_condition(FilterOptions& filter, FieldComparison condition);

}  // namespace anel

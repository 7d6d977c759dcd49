// The values that a message has in the fields of the ring and of its event. See docs/reference/fields.md.
#pragma once

#include <set>
#include <span>
#include <string>
#include <vector>

#include "common/reading/field_names.hpp"
#include "common/reading/source.hpp"
#include "store/search/json_fields.hpp"

namespace anel {

/// Fails with `malformed` if this format does not record one of the fields.
ReadResult<void> check_recorded(std::span<const std::string> fields, OutputFormat format);

class MessageFields {
public:
    /// @param fields  must have passed check_field()
    /// @param zone  for `@day` and `@hour`
    MessageFields(std::span<const std::string> fields, TimeZone zone);
    [[nodiscard]] std::size_t size() const { return columns_.size(); }

    /// Returns false if the payload cannot be decoded.
    [[nodiscard]] bool read(const ParsedMessage& message);
    /// Valid as long as the message is, and until the next read().
    [[nodiscard]] std::span<const JsonValue> values(std::size_t field) const;
    /// The offsets that have been applied so far, unless the zone is UTC.
    [[nodiscard]] const std::set<std::int64_t>& offsets() const { return offsets_; }

private:
    struct Column {
        std::optional<RingField> of_ring;
        std::size_t of_event = 0;  ///< otherwise, its number in `event_`
        std::string written{};     ///< the ring's value as JSON, or empty if it has none
        JsonValue value{};
    };

    void write_ring_value(Column& column, const ParsedMessage& message);
    // These return an empty text if the time is unknown.
    [[nodiscard]] std::string_view time_of(const ParsedMessage& message);
    [[nodiscard]] std::string_view local_time_of(const ParsedMessage& message);

    std::vector<Column> columns_;
    JsonFields event_;
    WallTime timed_ = 0;  ///< the time that is in `time_`
    std::string time_;
    TimeZone zone_;
    std::string utc_second_;  ///< the time that is in `local_time_`
    std::string local_time_;
    std::set<std::int64_t> offsets_;
};

}  // namespace anel

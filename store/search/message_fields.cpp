#include "store/search/message_fields.hpp"

#include <ctime>
#include <utility>

#include "common/text/concat.hpp"
#include "common/text/lines.hpp"
#include "common/text/utc_time.hpp"

namespace anel {
namespace {

/// Escapes only what JsonValue::text() would decode, because a client id need not be UTF-8.
void write_string(std::string& written, std::string_view text) {
    if (text.empty()) return;
    written += '"';
    for (auto at = text.find('\\'); at != text.npos; at = text.find('\\')) {
        written.append(text.substr(0, at + 1)) += '\\';
        text.remove_prefix(at + 1);
    }
    written.append(text) += '"';
}

}  // namespace

ReadResult<void> check_recorded(std::span<const std::string> fields, OutputFormat format) {
    for (const auto& field : fields) {
        const auto own = ring_field_named(field);
        if (is_jsonl(format) || (own != RingField::client && own != RingField::sender)) continue;
        return read_failure(ReadFault::malformed,
                            field + ": this output uses the classic format, which does not record client ids");
    }
    return {};
}

MessageFields::MessageFields(std::span<const std::string> fields, TimeZone zone) : zone_{std::move(zone)} {
    for (const auto& field : fields) {
        const auto own = ring_field_named(field);
        columns_.push_back({own, own ? 0 : event_.add(event_path_of(field))});
    }
}

bool MessageFields::read(const ParsedMessage& message) {
    for (auto& column : columns_) {
        if (column.of_ring) write_ring_value(column, message);
    }
    if (event_.empty()) return true;
    const auto payload = message.payload();
    event_.read(payload.value_or(""));
    return payload.has_value();
}

std::span<const JsonValue> MessageFields::values(std::size_t field) const {
    const auto& column = columns_[field];
    if (!column.of_ring) return event_.values(column.of_event);
    return {&column.value, column.written.empty() ? 0U : 1U};
}

void MessageFields::write_ring_value(Column& column, const ParsedMessage& message) {
    auto& written = column.written;
    written.clear();
    const auto client = message.client ? message.client->client_id : std::string_view{};
    switch (*column.of_ring) {
        case RingField::sequence: append_parts(written, message.sequence.value); break;
        case RingField::time: write_string(written, time_of(message)); break;
        case RingField::day: {
            auto time = local_time_of(message);
            write_string(written, take_until('T', time));
            break;
        }
        case RingField::hour: {
            auto time = local_time_of(message);
            take_until('T', time);
            if (const auto hour = parse_number(take_until(':', time))) append_parts(written, *hour);
            break;
        }
        case RingField::client: write_string(written, client); break;
        case RingField::sender: write_string(written, client.substr(0, client.find('/', 1))); break;
    }
    column.value = {written};
}

std::string_view MessageFields::time_of(const ParsedMessage& message) {
    if (message.client) return message.client->time;
    if (std::exchange(timed_, message.wall_us) != message.wall_us)
        time_ = message.wall_us == 0 ? "" : utc_text(message.wall_us);
    return time_;
}

/// This goes by the text of the time, because a proof has nothing else.
std::string_view MessageFields::local_time_of(const ParsedMessage& message) {
    const auto time = time_of(message);
    if (zone_.is_utc()) return time;
    const auto second = time.substr(0, std::string_view{"2026-12-26T14:00:03"}.size());
    if (second == utc_second_) return local_time_;
    utc_second_ = second;
    local_time_.clear();
    if (std::tm fields{}; ::strptime(utc_second_.c_str(), "%FT%T", &fields) != nullptr) {
        const std::int64_t seconds = ::timegm(&fields);
        const std::int64_t offset = *offsets_.insert(zone_.offset_at(seconds)).first;
        local_time_ = utc_text((seconds + offset) * 1'000'000);
    }
    return local_time_;
}

}  // namespace anel

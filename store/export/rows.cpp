#include "store/export/rows.hpp"

#include <format>

#include "common/base/try.hpp"
#include "common/text/concat.hpp"
#include "common/text/escape.hpp"
#include "common/text/json/json_payload.hpp"
#include "common/text/utc_time.hpp"
#include "store/export/csv_cell.hpp"

namespace anel {
namespace {

/// Appends `message`, `message_text` or `message_base64`, depending on the payload, so that each field has the same
/// type in every row.
void append_parsed(std::string& rows, std::string_view payload) {
    if (!is_json_object(payload))
        return append_json_member(rows, is_utf8(payload) ? "message_text" : "message", payload);
    rows += R"("message":)";
    append_json_on_one_line(rows, payload);
}

}  // namespace

std::string_view csv_head(OutputFormat format) {
    if (!is_jsonl(format)) return "sequence,round,time,node,message,message_base64\n";
    return "sequence,round,time,node,client,client_base64,client_sequence,timestamp,message,message_base64\n";
}

std::string row_begin(RowFormat format, Sequence sequence, Round round, WallTime wall_us) {
    if (format == RowFormat::csv) return std::format("{},{},{},", sequence.value, round.value, utc_text(wall_us));
    return std::format(R"({{"sequence":{},"round":{},"time":"{}",)", sequence.value, round.value, utc_text(wall_us));
}

std::string message_key(Sequence sequence, std::uint64_t round_hash) {
    std::string key;
    append_parts(key, sequence.value, ":");
    append_hex(key, round_hash);
    return key;
}

bool RowWriter::is_verbatim(const RoundText& round) const {
    if (format_ != RowFormat::json || has_keys_) return format_ == RowFormat::text;
    constexpr std::size_t head_bytes_max = 128;  // the lines of formats 1 to 7 have other fields there
    return round.text.starts_with('{') && round.text.substr(0, head_bytes_max).contains(R"(,"node":)") &&
           round.count_erased() == 0;
}

ReadResult<std::uint64_t> RowWriter::append(std::string& rows, const RoundText& round) {
    if (is_verbatim(round)) {
        rows.append(round.text);
        return round.count;
    }
    std::uint64_t count = 0;
    // A payload that cannot be decoded ends the loop with an error.
    ANEL_TRY(for_each_message(round, [&](const ParsedMessage& one) { count += append(rows, round, one) ? 1 : 0; }));
    return count;
}

bool RowWriter::append(std::string& rows, const RoundText& round, const ParsedMessage& message) {
    const bool needs_payload = format_ != RowFormat::text && !(format_ == RowFormat::json && message.client);
    const auto payload = needs_payload ? message.payload() : "";
    if (!payload) return false;
    switch (format_) {
        case RowFormat::text: rows.append(message.text); break;
        case RowFormat::raw: rows.append(*payload) += '\n'; break;
        case RowFormat::printable:
            append_printable(rows, *payload);
            rows += '\n';
            break;
        case RowFormat::nul: rows.append(*payload) += '\0'; break;
        case RowFormat::json:
        case RowFormat::parsed_json: append_json(rows, round, message, *payload); break;
        case RowFormat::csv: append_csv(rows, round, message, *payload); break;
    }
    return true;
}

void RowWriter::append_json(std::string& rows, const RoundText& round, const ParsedMessage& message,
                            std::string_view payload) {
    auto line = message.text;
    if (!message.client || message.has_old_head) {
        if (message.client) line.remove_prefix(line.find(R"("client)"));
        append_parts(rows, R"({"sequence":)", message.sequence.value, R"(,"round":)", round.round.value,
                     R"(,"time":")");
        rows += time_of(round);
        append_parts(rows, R"(","node":)", message.node.value, ",");
    }
    if (format_ == RowFormat::parsed_json) {
        // Copy the fields that precede the message. The search cannot match inside a client id, because quotation marks
        // are escaped there.
        if (message.client) rows.append(line.substr(0, line.find(',', line.find(R"(,"timestamp":)") + 1) + 1));
        if (message.is_verbatim_object) rows.append(R"("message":)").append(payload);
        else append_parsed(rows, payload);
    } else if (message.client) {
        rows.append(line.substr(0, line.size() - 2));  // without the brace and the line feed
    } else {
        append_json_member(rows, "message", payload);
    }
    if (has_keys_) rows.append(R"(,"key":")").append(message_key(message.sequence, round.hash)) += '"';
    if (cursors_of_) {
        rows += ',';
        append_json_member(rows, "cursor", to_text(Cursor{*cursors_of_, message.sequence, round.hash}));
    }
    rows += "}\n";
}

void RowWriter::append_csv(std::string& rows, const RoundText& round, const ParsedMessage& message,
                           std::string_view payload) {
    append_parts(rows, message.sequence.value, ",", round.round.value, ",");
    rows += time_of(round);
    append_parts(rows, ",", message.node.value, ",");
    if (const auto& client = message.client) {
        append_csv_cells(rows, client->client_id);
        append_parts(rows, ",", client->client_sequence.value, ",", client->timestamp, ",");
    }
    append_csv_cells(rows, payload);
    rows += '\n';
}

const std::string& RowWriter::time_of(const RoundText& round) {
    if (std::exchange(timed_, round.round) != round.round) time_ = utc_text(round.wall_us);
    return time_;
}

}  // namespace anel

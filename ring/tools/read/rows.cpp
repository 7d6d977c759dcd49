#include "ring/tools/read/rows.hpp"

#include <fmt/compile.h>

#include "common/base64.hpp"
#include "common/escape.hpp"
#include "common/utc_time.hpp"

namespace anel::command {
namespace {

/// Appends a short text with numbers in it.
void append_short(std::string& rows, auto format, const auto&... values) {
    std::array<char, 256> buffer;
    const char* end = fmt::format_to(buffer.data(), format, values...);
    rows.append(buffer.data(), static_cast<std::size_t>(end - buffer.data()));
}

/// Appends two cells, of which one is empty: the bytes if they are UTF-8, or else their base64.
void append_cells(std::string& rows, std::string_view bytes) {
    if (!is_utf8(bytes)) {
        rows += ',';
        return append_base64(rows, bytes);
    }
    // Always quoted, so that programs neither trim it nor take an empty one for NULL.
    rows += '"';
    for (auto quote = bytes.find('"'); quote != std::string_view::npos; quote = bytes.find('"')) {
        rows.append(bytes.substr(0, quote + 1));
        rows += '"';
        bytes.remove_prefix(quote + 1);
    }
    rows.append(bytes);
    rows += "\",";
}

}  // namespace

std::string_view csv_head(OutputFormat format) {
    if (format == OutputFormat::classic) return "sequence,round,time,node,message,message_base64\n";
    return "sequence,round,time,node,client,client_base64,client_sequence,timestamp,message,message_base64\n";
}

std::string row_begin(RowFormat format, Sequence sequence, Round round, WallTime wall_us) {
    if (format == RowFormat::csv) return fmt::format("{},{},{},", sequence.value, round.value, utc_text(wall_us));
    return fmt::format(R"({{"sequence":{},"round":{},"time":"{}",)", sequence.value, round.value, utc_text(wall_us));
}

bool RowWriter::is_verbatim(const RoundText& round) const {
    return format_ == RowFormat::text || (format_ == RowFormat::json && round.text.starts_with('{') && !cursors_of_);
}

ReadResult<void> RowWriter::append(std::string& rows, const RoundText& round) {
    if (is_verbatim(round)) {
        rows.append(round.text);
        return {};
    }
    MessageParser parser{round};
    while (const auto* message = parser.next()) append(rows, round, *message);
    if (!parser.is_whole()) return tl::unexpected{not_messages(round)};
    return {};
}

void RowWriter::append(std::string& rows, const RoundText& round, const ParsedMessage& message) {
    switch (format_) {
        case RowFormat::text: rows.append(message.text); return;
        case RowFormat::raw: rows.append(message.payload) += '\n'; return;
        case RowFormat::nul: rows.append(message.payload) += '\0'; return;
        case RowFormat::json: return append_json(rows, round, message);
        case RowFormat::csv: return append_csv(rows, round, message);
    }
}

void RowWriter::append_json(std::string& rows, const RoundText& round, const ParsedMessage& message) {
    if (message.client) {
        rows.append(message.text.substr(0, message.text.size() - 2));  // without the brace and the line feed
    } else {
        append_short(rows, FMT_COMPILE(R"({{"sequence":{},"round":{},"time":"{}","node":{},)"), message.sequence.value,
                     round.round.value, time_of(round), message.node.value);
        append_json_member(rows, "message", message.payload);
    }
    if (cursors_of_) {
        rows += ',';
        append_json_member(rows, "cursor", to_text(Cursor{*cursors_of_, message.sequence, round.hash}));
    }
    rows += "}\n";
}

void RowWriter::append_csv(std::string& rows, const RoundText& round, const ParsedMessage& message) {
    append_short(rows, FMT_COMPILE("{},{},{},{},"), message.sequence.value, round.round.value, time_of(round),
                 message.node.value);
    if (const auto& client = message.client) {
        append_cells(rows, client->client_id);
        append_short(rows, FMT_COMPILE(",{},{},"), client->client_sequence.value, client->timestamp);
    }
    append_cells(rows, message.payload);
    rows += '\n';
}

const std::string& RowWriter::time_of(const RoundText& round) {
    if (std::exchange(timed_, round.round) != round.round) time_ = utc_text(round.wall_us);
    return time_;
}

}  // namespace anel::command

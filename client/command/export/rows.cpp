#include "client/command/export/rows.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <nlohmann/json.hpp>
#include <span>

namespace anel::command {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::array classic_columns{"piece", "row", "round", "container", "message"};
constexpr std::array jsonl_columns{"sequence",        "round",     "container", "client",
                                   "client_sequence", "timestamp", "message"};

/// A cell in the form of RFC 4180.
std::string cell_of(const Json& value) {
    auto text = value.is_string() ? value.get<std::string>() : value.dump();
    if (text.find_first_of(",\"\r\n") == std::string::npos) return text;
    std::string quoted = "\"";
    for (const char letter : text) {
        if (letter == '"') quoted += '"';
        quoted += letter;
    }
    return quoted + "\"";
}

/// One row. Before the first one come the names of the columns.
std::string csv_of(std::span<const char* const> columns, const Json& object, bool first) {
    std::vector<std::string> cells;
    for (const char* column : columns) cells.push_back(object.contains(column) ? cell_of(object[column]) : "");
    const auto row = fmt::format("{}\n", fmt::join(cells, ","));
    return first ? fmt::format("{}\n{}", fmt::join(columns, ","), row) : row;
}

}  // namespace

std::string RowWriter::add(std::string_view bytes) {
    std::string text;
    cutter_.add(bytes, [&](std::string_view line) {
        const auto shown = reader_.line(line);
        inside_message_ = !shown;
        if (!shown) return;
        if (const auto* message = std::get_if<ShownMessage>(&*shown)) text += row(*message);
        else if (std::holds_alternative<RoundEnded>(*shown)) ++round_;
    });
    return text;
}

std::string RowWriter::row(const ShownMessage& message) {
    const bool first = ++rows_ == 1;
    if (!message.json_line.empty()) {
        if (format_ == RowFormat::csv) return csv_of(jsonl_columns, Json::parse(message.json_line), first);
        return message.json_line + "\n";
    }
    const Json object{{"piece", piece_},
                      {"row", rows_},
                      {"round", round_},
                      {"container", message.container},
                      {"message", message.text}};
    if (format_ == RowFormat::csv) return csv_of(classic_columns, object, first);
    return object.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

}  // namespace anel::command

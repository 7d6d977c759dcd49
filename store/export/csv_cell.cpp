#include "store/export/csv_cell.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "common/text/base64.hpp"
#include "common/text/escape.hpp"
#include "common/text/length_before.hpp"

namespace anel {
namespace {

/// East Asian versions of Excel also take the full-width forms.
constexpr std::array<std::string_view, 8> formula_signs{"=", "+", "-", "@", "\uff1d", "\uff0b", "\uff0d", "\uff20"};

constexpr std::string_view base64_mark = "'base64:";

/// Some spreadsheets begin a cell after one of these, even between quotes.
constexpr auto is_separator = [](auto byte) {
    return (byte == ';') | (byte == '\t') | (byte == '\r') | (byte == '\n');
};

/// Whether everything before the first separator is a negative number.
bool begins_with_negative_number(std::string_view text) {
    if (text.size() < 2 || text[0] != '-' || text[1] < '0' || text[1] > '9') return false;
    const auto cell = text.substr(0, length_before(text, is_separator));
    double ignored = 0;
    return std::from_chars(cell.data(), cell.data() + cell.size(), ignored).ptr == cell.data() + cell.size();
}

/// Spreadsheets may drop spaces, control characters and quotation marks from the beginning of a cell.
bool may_begin_formula(std::string_view text) {
    const auto may_be_dropped = [](unsigned char byte) { return (byte <= ' ' || byte == '"') && !is_separator(byte); };
    while (!text.empty() && may_be_dropped(static_cast<unsigned char>(text[0]))) text.remove_prefix(1);
    // Comparing the first byte saves a call to memcmp() for each sign.
    const auto begins_text = [&](std::string_view sign) { return text[0] == sign[0] && text.starts_with(sign); };
    return !text.empty() && std::ranges::any_of(formula_signs, begins_text) && !begins_with_negative_number(text);
}

/// Returns whether the cell holds the text without any added apostrophe.
bool append_text_cell(std::string& rows, std::string_view text, const auto& needs_apostrophe) {
    bool is_exact = !needs_apostrophe(text) && (text.empty() || static_cast<unsigned char>(text[0]) >= ' ');
    // Always quote the cell, so that consumers neither trim it nor treat an empty string as NULL.
    rows += '"';
    if (!is_exact) rows += '\'';
    const auto is_special = [](auto byte) { return is_separator(byte) | (byte == '"'); };
    for (auto at = length_before(text, is_special); at < text.size(); at = length_before(text, is_special)) {
        const bool is_quote = text[at] == '"';
        rows.append(text.substr(0, at + 1));
        text.remove_prefix(at + 1);
        if (is_quote) {
            rows += '"';
        } else if (needs_apostrophe(text)) {
            rows += '\'';
            is_exact = false;
        }
    }
    rows.append(text) += '"';
    return is_exact;
}

}  // namespace

void append_csv_cells(std::string& rows, std::string_view bytes) {
    const bool is_exact = is_utf8(bytes) && append_text_cell(rows, bytes, may_begin_formula);
    rows += ',';
    if (is_exact) return;
    const auto begin = rows.size();
    append_base64(rows, bytes);
    if (rows[begin] == '+') rows.insert(begin, 1, '\'');
}

void append_exact_cell(std::string& rows, std::string_view bytes) {
    if (is_utf8(bytes) && bytes.find('\0') == bytes.npos) {
        append_text_cell(rows, bytes,
                         [](std::string_view text) { return text.starts_with('\'') || may_begin_formula(text); });
        return;
    }
    rows.append(1, '"').append(base64_mark);
    append_base64(rows, bytes);
    rows += '"';
}

std::optional<std::string> take_exact_cell(std::string_view& text) {
    if (!text.starts_with('"')) return std::nullopt;
    const bool is_base64 = text.substr(1).starts_with(base64_mark);
    std::string bytes;
    for (std::size_t at = 1; at < text.size(); ++at) {
        const bool is_quote = text[at] == '"';
        if (is_quote) ++at;
        if (is_quote && !text.substr(at).starts_with('"')) {
            text.remove_prefix(at);
            if (!is_base64) return bytes;
            std::string decoded;
            return append_from_base64(decoded, bytes.substr(base64_mark.size() - 1)) ? std::optional{decoded}
                                                                                     : std::nullopt;
        }
        if (text[at] != '\'' || (at > 1 && !is_separator(text[at - 1]))) bytes += text[at];
    }
    return std::nullopt;
}

void append_literal_cell(std::string& rows, std::string_view literal) {
    if (may_begin_formula(literal)) append_exact_cell(rows, literal);
    else rows += literal;
}

}  // namespace anel

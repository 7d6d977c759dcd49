// Writes a user's text into CSV, so that no spreadsheet takes it for a formula, and programs still get its exact bytes.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace anel {

/// Appends a text cell, a comma and a base64 cell. The base64 cell is filled only if the text cell is not exact:
///
/// - Bytes that are not UTF-8 leave the text cell empty.
/// - An apostrophe is put before anything that could begin a formula, so `=1+1` becomes `'=1+1`, but `-5` stays as it
///   is. The same happens after a semicolon, tab or line break, where some spreadsheets begin a cell despite the quotes.
///
/// The base64 cell gets an apostrophe too if it begins with `+`.
void append_csv_cells(std::string& rows, std::string_view bytes);

/// Appends one text cell from which the bytes can be recovered. It gets the same apostrophes as above, and also one
/// before an apostrophe in such a place. Bytes that are not UTF-8, or that contain a NUL, become `'base64:...`.
void append_exact_cell(std::string& rows, std::string_view bytes);
/// Reverses append_exact_cell(), and consumes the cell. Returns nullopt if the text does not begin with a quoted cell.
[[nodiscard]] std::optional<std::string> take_exact_cell(std::string_view& text);
/// Appends a JSON number, `true`, `false` or `null`, without quotes unless it could be a formula.
void append_literal_cell(std::string& rows, std::string_view literal);

}  // namespace anel

// Writes a user's text into CSV, so that no spreadsheet takes it for a formula, and programs still get its exact bytes.
#pragma once

#include <string>
#include <string_view>

namespace anel::command {

/// Appends a text cell, a comma and a base64 cell. The base64 cell is filled only if the text cell is not exact:
///
/// - Bytes that are not UTF-8 leave the text cell empty.
/// - An apostrophe is put before anything that could begin a formula, so `=1+1` becomes `'=1+1`, but `-5` stays as it
///   is. The same happens after a semicolon, tab or line break, where some spreadsheets begin a cell despite the quotes.
///
/// The base64 cell gets an apostrophe too if it begins with `+`.
void append_csv_cells(std::string& rows, std::string_view bytes);

}  // namespace anel::command

// Reads the small text files that people save, mail and edit: keys, tokens, cursors, heads, proofs and logins.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include "common/base/result.hpp"

namespace anel {

inline constexpr std::size_t small_file_bytes_max = 1024 * 1024;

/// Returns the text as we would have written it: in UTF-8 without a byte order mark, with a line feed after each line,
/// and without blank space at the end. A pipe is read too.
/// Fails with `io_failed`, or with `bad_configuration` if the file is too large or is invalid UTF-16.
/// @param file  is read from its current offset
Result<std::string> read_small_file(int file, std::string_view name, std::size_t bytes_max = small_file_bytes_max);
/// Opens the file first.
/// @param flags  for open(), such as O_NONBLOCK if the file must not block the caller
Result<std::string> read_small_file(const std::filesystem::path& path, int flags = 0,
                                    std::size_t bytes_max = small_file_bytes_max);

}  // namespace anel

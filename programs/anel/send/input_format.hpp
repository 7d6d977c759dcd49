// Recognizes input that is not plain text, by the magic number at its start.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.hpp"

namespace anel::command {

/// This many bytes are always enough to recognize a format.
inline constexpr std::size_t magic_bytes_max = 262;

struct InputFormat {
    enum class Kind {
        gzip,
        zstd,
        other_compression,
        other_archive,  ///< its magic number could also begin a message of `-z`
        utf16,
        utf32,
    };
    Kind kind;
    std::string_view name;
};

/// Returns nullopt if the input has no known magic number.
[[nodiscard]] std::optional<InputFormat> format_of(std::string_view beginning);

/// Fails with `unsupported` if the input has a magic number, which shows that its lines would be garbage.
Result<void> check_is_text(std::string_view beginning, std::string_view name);

/// Prints a warning, once in each run, if the lines are not UTF-8.
void warn_unless_utf8(std::string_view lines, std::string_view name);

/// Prints one line on standard error.
void print_send_notice(const std::string& text);

}  // namespace anel::command

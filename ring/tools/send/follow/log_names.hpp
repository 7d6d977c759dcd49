// What the name of a file has to do with the name of a log. The examples are for `app.log`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace anel::command {

/// Whether a value of `--follow` has the wildcards of a shell.
[[nodiscard]] bool is_pattern(std::string_view name);

/// The usual rotations: `app.log.1`, `app.1.log`, `app.log-20260131` and `app-2026-01-31.log`, with or without `.gz` or
/// `.zst`. But `app_8080.log` and `app1.log` may well be other logs.
[[nodiscard]] bool is_rotation_of(std::string_view name, std::string_view log);
/// 3 for `app.log.3`, `app.log.03` and `app.log.3.gz`; none for a date, or any other name.
[[nodiscard]] std::optional<std::uint64_t> rotation_number(std::string_view name, std::string_view log);
/// A name that may have lines of the log: `app1.log`, `app.log.old`, `20260131-app.log`.
[[nodiscard]] bool looks_related(std::string_view name, std::string_view log);
/// `app1.log`: the name is that of the log with other digits.
[[nodiscard]] bool differs_only_in_digits(std::string_view name, std::string_view log);

/// A pattern for this file, and for those that have another number or time in its place: `app*.log` for `app1.log`.
[[nodiscard]] std::string pattern_for(std::string_view name);

/// For files that the clock cannot tell apart: `app.log.2` is older than `app.log.1`, and otherwise a lower number or
/// date is older than a higher one.
[[nodiscard]] bool has_older_name(const std::string& one, const std::string& other);

}  // namespace anel::command

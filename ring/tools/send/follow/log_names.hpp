// What the name of a file has to do with the name of a log. The examples are for `app.log`.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace anel::command {

/// Whether a value of `--follow` has the wildcards of a shell.
[[nodiscard]] bool is_pattern(std::string_view name);

/// The usual rotations: `app.log.1`, `app.1.log`, `app.log-20260131` and `app-2026-01-31.log`, with or without `.gz` or
/// `.zst`. But `app_8080.log` and `app1.log` may well be other logs.
[[nodiscard]] bool is_rotation_of(std::string_view name, std::string_view log);
/// Whether it is a usual rotation with a date, such as `app.log-20260131`.
[[nodiscard]] bool has_date(std::string_view name);
/// 3 for `app.log.3`, `app.log.03` and `app.log.3.gz`; none for a date, or any other name.
[[nodiscard]] std::optional<std::uint64_t> rotation_number(std::string_view name, std::string_view log);
/// A name that may have lines of the log: `app1.log`, `app.log.old`, `20260131-app.log`.
[[nodiscard]] bool looks_related(std::string_view name, std::string_view log);
/// `app1.log`: the name is that of the log with other digits.
[[nodiscard]] bool differs_only_in_digits(std::string_view name, std::string_view log);
/// Whether `name` has all the numbers of `earlier`. `run-1-20260131.log` has those of `run-1.log`, and `run-10.log` has not.
[[nodiscard]] bool keeps_numbers_of(std::string_view name, std::string_view earlier);

/// The name without `.gz` or `.zst`, and without the suffix that a file has while it is rotated, such as `.tmp`.
[[nodiscard]] std::string_view stem_of(std::string_view name);
/// `app.log` for each of its usual rotations. Any other name is its own log.
[[nodiscard]] std::string log_name_of(std::string_view name);
/// The name without numbers, times and punctuation. Files that agree in this may be generations of one log.
[[nodiscard]] std::string series_name_of(std::string_view name);
/// Files with the same result may be generations of one log: their series names are equal, and they are in one folder,
/// or one is in a folder for the old files of the other. It checks which files exist.
/// @param followed  the values of `--follow`
[[nodiscard]] std::string series_of(const std::filesystem::path& path, const std::vector<std::string>& followed);
/// Whether shifting the numbers can turn `earlier` into `name`: `app.log.1` into `app.log.2.gz`.
[[nodiscard]] bool is_shifted_from(std::string_view name, std::string_view earlier);

/// A pattern that matches only this text.
[[nodiscard]] std::string literal_pattern(std::string_view text);
/// A pattern for this rotation of `log`, with any digits in its stamp: `app.log.[0-9].gz` for `app.log.2.gz`.
[[nodiscard]] std::string pattern_for(std::string_view name, std::string_view log);

/// For files that the clock cannot tell apart: `app.log.2` is older than `app.log.1`, and otherwise a lower number or
/// date is older than a higher one.
[[nodiscard]] bool has_older_name(const std::string& one, const std::string& other);

}  // namespace anel::command

// Recognizes the names that log rotation produces. The examples assume a log called `app.log`.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace anel::command {

/// Returns whether a `--follow` argument contains shell wildcards.
[[nodiscard]] bool is_pattern(std::string_view name);

/// Matches the standard rotation names: `app.log.1`, `app.1.log`, `app.log-20260131` and `app-2026-01-31.log`, with or
/// without `.gz` or `.zst`. It does not match `app_8080.log` or `app1.log`, which may be separate logs.
[[nodiscard]] bool is_rotation_of(std::string_view name, std::string_view log);
/// Matches standard rotation names that contain a date, such as `app.log-20260131`.
[[nodiscard]] bool has_date(std::string_view name);
/// Returns 3 for `app.log.3`, `app.log.03` and `app.log.3.gz`. Returns nothing for names of any other form.
[[nodiscard]] std::optional<std::uint64_t> rotation_number(std::string_view name, std::string_view log);
/// Matches names that might belong to the log, such as `app1.log`, `app.log.old` and `20260131-app.log`.
[[nodiscard]] bool looks_related(std::string_view name, std::string_view log);
/// Returns whether the names are equal apart from their digits, like `app1.log` and `app.log`.
[[nodiscard]] bool differs_only_in_digits(std::string_view name, std::string_view log);
/// Returns whether `name` contains all the numbers in `earlier`. For `run-1.log`, this is true of `run-1-20260131.log`
/// but not of `run-10.log`.
[[nodiscard]] bool keeps_numbers_of(std::string_view name, std::string_view earlier);

/// Strips `.gz` or `.zst`, and any temporary suffix used during rotation, such as `.tmp`.
[[nodiscard]] std::string_view stem_of(std::string_view name);
/// Maps a standard rotation name back to `app.log`. For any other name, returns stem_of(name).
[[nodiscard]] std::string log_name_of(std::string_view name);
/// Strips numbers, dates and punctuation. Files with the same result may belong to the same log.
[[nodiscard]] std::string series_name_of(std::string_view name);
/// Identifies a file's *series*, the group of files that may belong to the same log. These files have the same
/// series_name_of(), and are either in the log's folder or in the folder where its rotated files are kept. The result
/// depends on which files exist.
/// @param followed  the `--follow` arguments
[[nodiscard]] std::string series_of(const std::filesystem::path& path, const std::vector<std::string>& followed);
/// Returns whether numbered rotation can turn `earlier` into `name`, such as `app.log.1` into `app.log.2.gz`.
[[nodiscard]] bool is_shifted_from(std::string_view name, std::string_view earlier);

/// Returns a pattern that matches only `text`.
[[nodiscard]] std::string literal_pattern(std::string_view text);
/// Turns a rotated name into a pattern that accepts any digits. For example, `app.log.2.gz` yields `app.log.[0-9].gz`.
[[nodiscard]] std::string pattern_for(std::string_view name, std::string_view log);

/// Breaks ties between files with equal timestamps. `app.log.2` is older than `app.log.1`. For other names, the lower
/// number or date is older.
[[nodiscard]] bool has_older_name(const std::string& one, const std::string& other);

}  // namespace anel::command

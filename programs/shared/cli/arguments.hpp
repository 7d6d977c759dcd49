// Describes a command line as a table of options. The parser (Boost.Program_options), --help and the completion
// scripts are all driven by this table. An argument can be an arbitrary message, so values are never altered.
#pragma once

#include <cstdint>
#include <format>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <type_traits>
#include <variant>
#include <vector>

#include "common/base/result.hpp"

namespace anel {

/// Receives a size or a duration, in any spelling that quantity.hpp allows.
struct Quantity {
    enum class Unit { bytes, milliseconds, seconds };  ///< of the variable, and of a bare number
    std::variant<std::uint64_t*, std::optional<std::uint64_t>*, double*> variable;
    Unit unit;
    std::uint64_t least;  ///< in bytes or milliseconds, like `most`
    std::uint64_t most;
    bool is_timeout = false;  ///< a bare number may have any decimal form, and a longer time than `most` counts as that
};
inline constexpr std::uint64_t day_ms = 86'400'000;

[[nodiscard]] inline Quantity in_bytes(auto* variable, std::uint64_t least, std::uint64_t most) {
    return {variable, Quantity::Unit::bytes, least, most};
}
[[nodiscard]] inline Quantity in_milliseconds(auto* variable, std::uint64_t least, std::uint64_t most = day_ms) {
    return {variable, Quantity::Unit::milliseconds, least, most};
}
[[nodiscard]] inline Quantity in_seconds(double* variable, std::uint64_t least_ms, std::uint64_t most_ms = day_ms) {
    return {variable, Quantity::Unit::seconds, least_ms, most_ms};
}
[[nodiscard]] inline Quantity as_timeout(double* seconds, std::uint64_t least_ms) {
    return {seconds, Quantity::Unit::seconds, least_ms, 3650 * day_ms, true};
}

/// The variable that receives an option's value. Use a bool for a flag, and a vector for a repeatable option. A
/// std::optional stays empty if the option is not given.
using Destination = std::variant<bool*, std::string*, std::vector<std::string>*, int*, Quantity, std::uint64_t*,
                                 std::optional<std::uint64_t>*, std::optional<std::int64_t>*,
                                 std::optional<std::string>*, std::function<void(const std::string&)>>;

/// An option, a flag or a positional argument.
struct Option {
    std::string name;  ///< for example "--nodes"; the name of a positional argument has no dashes
    Destination destination;
    std::string help;
    std::string value_name{};  ///< the placeholder in --help, such as "FILE" or "start|end|N"
    bool required = false;
    bool show_default = false;            ///< --help shows the destination's initial value
    std::string variable{};               ///< the environment variable that is read if the option is not given
    std::vector<std::string> one_of{};    ///< the allowed values; empty allows any
    std::vector<std::string> excludes{};  ///< names of options that cannot be given with this one
    std::string needs{};                  ///< the name of an option that must be given with this one
    std::string heading = "Options";      ///< the section of --help that lists the option
    std::string values{};                 ///< describes the valid values; --help prints it on a line of its own
    bool is_value_optional = false;       ///< the value is empty if the option comes last, or before another option
};

/// Hints for users who try an option from a similar program. Each entry pairs a space-separated list of such options
/// with our alternative.
using OptionHints = std::vector<std::pair<std::string_view, std::string_view>>;

enum class Request { run, help };

/// Stores the arguments in the destinations of `options`. After "--" every argument is positional.
/// Fails with `bad_configuration`.
/// @return `help` if -h or --help is present, in which case nothing is stored. An error identifies the invalid
///     argument.
Result<Request> parse_arguments(std::span<const Option> options, std::span<const std::string> arguments,
                                const OptionHints& hints = {});

/// The error for an invalid argument, for example "invalid --batch-messages 0: must be at least 1". Text is quoted.
/// @param expected  completes the phrase "must be"
template <class Value>
[[nodiscard]] std::unexpected<Error> invalid_value(std::string_view name, const Value& value,
                                                   std::string_view expected) {
    const char* quote = std::is_arithmetic_v<Value> ? "" : "'";
    return failure(ErrorCode::bad_configuration,
                   std::format("invalid {0} {1}{2}{1}: must be {3}", name, quote, value, expected));
}

/// The usage line and the options, for --help. docs/manual/manual.awk generates the man pages from this layout.
/// @param program  for example "anel send"
/// @param operand  an optional suffix for the usage line
[[nodiscard]] std::string options_help(const std::string& program, std::span<const Option> options,
                                       const std::string& operand = {});

/// One row of --help, in two columns.
[[nodiscard]] std::string help_row(const std::string& left, const std::string& help);

}  // namespace anel

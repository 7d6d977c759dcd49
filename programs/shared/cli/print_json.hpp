// Prints JSON to standard output. Invalid UTF-8 is replaced, so that an unusual file name cannot crash a command.
#pragma once

#include <unistd.h>

#include <nlohmann/json.hpp>

#include <print>

#include "common/text/escape.hpp"
#include "common/text/lines.hpp"

namespace anel::command {

/// @param indentation  spaces per level, or -1 for a single line
inline void print_json(const nlohmann::json& json, int indentation = 2) {
    const auto text = json.dump(indentation, ' ', false, nlohmann::json::error_handler_t::replace);
    if (::isatty(STDOUT_FILENO) != 1) return std::print("{}\n", text);
    // JSON allows DEL and the C1 control characters in strings, but a terminal would obey them.
    std::string escaped;
    for (std::string_view rest = text; !rest.empty(); escaped += '\n')
        append_json_on_one_line(escaped, take_until('\n', rest));
    std::print("{}", escaped);
}
inline void print_json_line(const nlohmann::json& json) { print_json(json, -1); }

}  // namespace anel::command

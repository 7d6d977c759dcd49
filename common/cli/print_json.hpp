// Prints JSON to standard output. Invalid UTF-8 is replaced, so that an unusual file name cannot crash a command.
#pragma once

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace anel::command {

/// @param indentation  spaces per level, or -1 for a single line
inline void print_json(const nlohmann::json& json, int indentation = 2) {
    fmt::print("{}\n", json.dump(indentation, ' ', false, nlohmann::json::error_handler_t::replace));
}
inline void print_json_line(const nlohmann::json& json) { print_json(json, -1); }

}  // namespace anel::command

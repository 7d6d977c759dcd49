// Extracts the error text from a Result, for use in assertion messages.
#pragma once

#include <string>

namespace anel {

/// Returns the error's text, or an empty string if `result` holds a value. Boost.Test evaluates the message even when
/// an assertion passes, and calling error() on a successful Result is not allowed.
template <class Result>
std::string error_text(const Result& result) {
    if (result) return {};
    if constexpr (requires { result.error().text; }) return result.error().text;
    else return result.error().message();
}

}  // namespace anel

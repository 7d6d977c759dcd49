// The reason of a failure, for the messages of assertions.
#pragma once

#include <string>

namespace anel {

/// @return the text of the error, or nothing where `result` has a value. Boost.Test evaluates a message even when the assertion
/// holds, and a Result that has a value must not be asked for its error.
template <class Result>
std::string why(const Result& result) {
    if (result) return {};
    if constexpr (requires { result.error().text; }) return result.error().text;
    else return result.error().message();
}

}  // namespace anel

// Formats each input and action as one readable line, for traces and for the simulator's output.
#pragma once

#include <string>

#include "ring/core/io.hpp"

namespace anel {

[[nodiscard]] std::string print(const Input& input);
[[nodiscard]] std::string print(const Action& action);

}  // namespace anel

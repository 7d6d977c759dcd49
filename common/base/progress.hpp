// Progress reporting for long operations.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

namespace anel {

/// Called frequently with the name of the current step, such as "copying", and its progress.
using Progress = std::function<void(std::string_view step, std::uint64_t done, std::uint64_t total)>;

inline void no_progress(std::string_view, std::uint64_t, std::uint64_t) {}

}  // namespace anel

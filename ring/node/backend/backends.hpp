// The two implementations of Backend.
#pragma once

#include "ring/node/backend.hpp"

namespace anel {

[[nodiscard]] std::unique_ptr<Backend> make_folder_backend(const Settings& settings);
[[nodiscard]] std::unique_ptr<Backend> make_replicated_backend(const Settings& settings);

}  // namespace anel

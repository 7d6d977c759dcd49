// The backend for a ring on one machine, where all nodes share the data folder.
#pragma once

#include "programs/aneld/backend.hpp"

namespace anel {

[[nodiscard]] std::unique_ptr<Backend> make_folder_backend(const Settings& settings);

}  // namespace anel

// Assembles a node from its parts, and runs it until it leaves the ring.
#pragma once

#include <functional>
#include <memory>

#include "common/base/exit_status.hpp"
#include "features/settings/settings.hpp"
#include "programs/aneld/backend.hpp"

namespace anel {

/// Creates a backend without opening it.
using MakeBackend = std::unique_ptr<Backend> (*)(const Settings& settings);

/// Call this before any thread starts, because it switches to the owner of the data folder.
[[nodiscard]] ExitStatus run_node(const Settings& settings, MakeBackend make_backend);

/// Reads the settings and passes them to `run`, unless they are invalid or the arguments ask for help or the version.
/// Logs why the node ended, and returns the exit code.
[[nodiscard]] int run_with_settings(int argc, char** argv, const std::function<ExitStatus(const Settings&)>& run);

}  // namespace anel

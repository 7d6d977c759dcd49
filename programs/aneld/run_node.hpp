// Assembles a node from its parts, and runs it until it leaves the ring.
#pragma once

#include <memory>

#include "common/base/exit_status.hpp"
#include "programs/aneld/backend.hpp"
#include "programs/shared/settings/settings.hpp"

namespace anel {

/// Creates a backend without opening it.
using MakeBackend = std::unique_ptr<Backend> (*)(const Settings& settings);

/// Call this before any thread starts, because it switches to the owner of the data folder.
[[nodiscard]] ExitStatus run_node(const Settings& settings, MakeBackend make_backend);

/// Runs a node whose ledger is on NATS. The build links either nats/ or no_nats.cpp, which only says that it cannot.
[[nodiscard]] ExitStatus run_replicated_node(const Settings& settings);

}  // namespace anel

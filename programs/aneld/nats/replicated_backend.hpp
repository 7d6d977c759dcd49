// The backend for a ring on several machines. The NATS servers listed in ANEL_LEDGER store the log, and each node keeps
// a replica in its data folder.
#pragma once

#include "programs/aneld/backend.hpp"

namespace anel {

[[nodiscard]] std::unique_ptr<Backend> make_replicated_backend(const Settings& settings);

}  // namespace anel

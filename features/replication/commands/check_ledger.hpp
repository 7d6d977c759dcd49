// What `anel doctor` checks if ANEL_LEDGER is set. This needs libnats, so it is in `anel-extras`.
#pragma once

#include "features/monitoring/commands/doctor/checks.hpp"

namespace anel::command::doctor {

/// Checks that a replicated ledger's servers meet Anel's requirements, and that the data folder belongs to that ledger.
/// Call this before entering the data folder, because it reads the caller's credentials.
[[nodiscard]] Finding check_ledger(const Settings& settings);

}  // namespace anel::command::doctor

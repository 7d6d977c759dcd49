// `anel doctor` checks the prerequisites for running a node on this machine. It also works while the node is running.
#pragma once

#include <string>

#include "common/cli/command.hpp"
#include "features/monitoring/commands/doctor/checks.hpp"

namespace anel::command {

/// Checks the servers at the address in ANEL_LEDGER, and that the data folder belongs to their ledger.
using CheckLedger = doctor::Finding (*)(const Settings& settings);

/// @param check_ledger  null in `anel`, which leaves a replicated ring to `anel-extras`
[[nodiscard]] Command doctor_command(CheckLedger check_ledger);

}  // namespace anel::command

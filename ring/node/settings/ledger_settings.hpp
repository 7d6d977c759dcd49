// The settings that a ledger stores, as an operator sees them: how they are changed, described, and compared with those
// that a node was given.
#pragma once

#include <string>
#include <vector>

#include "ring/node/settings/settings.hpp"

namespace anel {

/// These settings with some values changed. `bad_configuration`: a value is not allowed, or they do not fit together.
[[nodiscard]] Result<OutputSettings> with_values(const OutputSettings& settings, const Source& source);

/// The settings in force, for example "jsonl, a new file at 1GiB, retention 20GiB, compressed with zstd".
[[nodiscard]] std::string summary_of(OutputFormat format, const OutputSettings& settings);

/// Warnings, each with what to do: the node was given other values than the ledger has, or it has to be restarted for
/// the ledger's rotation. @param node  after it has opened the ledger
[[nodiscard]] std::vector<std::string> warnings_about(const Settings& node, const OutputSettings& stored);

}  // namespace anel

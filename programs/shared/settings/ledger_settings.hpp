// Changes and describes the settings stored in a ledger, and compares them with a node's configuration.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "programs/shared/settings/settings.hpp"

namespace anel {

/// Returns `settings` with the given values applied. Fails with `bad_configuration` if they are invalid or conflict.
Result<OutputSettings> with_values(const OutputSettings& settings, const Source& source);
/// Returns the values of `--retention-days` and `--retention-bytes`. An empty one was not given.
[[nodiscard]] Values limit_flags(const std::string& days, const std::string& bytes);

/// Returns what a ledger starts with that a node with these settings creates.
[[nodiscard]] OutputSettings settings_of_new_ledger(const Settings& node);

/// Summarizes the effective settings, for example "jsonl, a new file at 1GiB, retention 20GiB, compressed with zstd".
[[nodiscard]] std::string summary_of(OutputFormat format, const OutputSettings& settings);

/// Explains how to get the messages of `folder` in another format, which takes a new ledger.
[[nodiscard]] std::string change_format_hint(std::string_view folder, std::string_view wanted);

/// Returns warnings if the node's configuration differs from the ledger's, or if the node must restart to apply a new
/// rotation policy, as on several machines.
/// @param node  the node's settings after opening the ledger
[[nodiscard]] std::vector<std::string> warnings_about(const Settings& node, const OutputSettings& stored);

}  // namespace anel

// Undoes accidents with output.txt that need no operator's decision. The demos use this.
#pragma once

#include <filesystem>
#include <string>

#include "common/result.hpp"

namespace anel {

/// Returns whether auto_repair() has something to do, or its reason to refuse. Changes nothing, so nodes may be running.
[[nodiscard]] Result<bool> needs_auto_repair(const std::filesystem::path& folder);

/// Repairs an output.txt that was changed, replaced or deleted, and adopts a copied folder. Foreign text is saved first.
///
/// Refuses with `modified_externally`, before changing anything, if messages would be lost, if a node is running, or if
/// the folder is a backup or a replica, or has keys, named readers or a recorded backup. The hint has the command to run.
/// @return one line that says what happened, or an empty string if there is no ledger or nothing to repair
[[nodiscard]] Result<std::string> auto_repair(const std::filesystem::path& folder);

}  // namespace anel

// Undoes accidents with output.txt that need no operator's decision. The demos use this.
#pragma once

#include <filesystem>
#include <string>

#include "common/base/result.hpp"

namespace anel {

/// Returns whether auto_repair() has something to do, or its reason to refuse. Changes nothing, so nodes may be running.
/// Fails like open_to_read(), or with `modified_externally` if auto_repair() would refuse. Fails with `folder_unusable`
/// if the folder is marked as moved or unfinished, or with the error that stopped the check of the ledger.
Result<bool> needs_auto_repair(const std::filesystem::path& folder);

/// Repairs an output.txt that was changed, replaced or deleted, and adopts a copied folder. Foreign text is saved first.
///
/// Refuses with `modified_externally`, before changing anything, if messages would be lost, if a node is running, or if
/// the folder is a backup or a replica, or has keys, named readers or a recorded backup. The hint has the command to run.
/// Also fails like needs_auto_repair() or repair().
/// @return one line that says what happened, or an empty string if there is no ledger or nothing to repair
Result<std::string> auto_repair(const std::filesystem::path& folder);

}  // namespace anel

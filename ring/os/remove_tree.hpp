// Deletes part of a ledger, but not an unrelated folder that was renamed to look like one.
#pragma once

#include <filesystem>
#include <string>

#include "common/result.hpp"

namespace anel {

/// Recursively deletes `parent`/`name`, if it exists.
///
/// Any user who can write `parent` can rename an entry to `name`. A privileged process that is not acting as that user
/// therefore deletes a folder only if it contains a ledger or no files. Otherwise it fails with ENOTEMPTY.
[[nodiscard]] Result<void> remove_tree(const std::filesystem::path& parent, const std::string& name);

}  // namespace anel

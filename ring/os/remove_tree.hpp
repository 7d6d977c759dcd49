// Removes a part of a ledger, without removing what somebody else has renamed to look like one.
#pragma once

#include <filesystem>
#include <string>

#include "common/result.hpp"

namespace anel {

/// Removes `parent`/`name`, a file or a folder with all that is in it. It may be missing.
///
/// Whoever can write `parent` can give any entry that name. So if a privileged process has other rights than that user,
/// it removes a folder only if that holds a ledger, or no files at all. Otherwise the error number is ENOTEMPTY.
[[nodiscard]] Result<void> remove_tree(const std::filesystem::path& parent, const std::string& name);

}  // namespace anel

// Deletes part of a ledger, but not an unrelated folder that was renamed to look like one.
#pragma once

#include <string>

#include "common/files/io/folder.hpp"

namespace anel {

/// Recursively deletes `parent`/`name`, if it exists.
///
/// A user who can write to `parent` could trick root into deleting an unrelated folder by renaming it to `name`. When
/// that is possible, a privileged process deletes the folder only if it contains a ledger or contains no files.
/// Otherwise it refuses, and the error number is ENOTEMPTY.
/// Fails with `io_failed`.
Result<void> remove_tree(const Folder& parent, const std::string& name);

}  // namespace anel

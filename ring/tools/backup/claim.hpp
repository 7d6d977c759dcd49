// Claims the folder that a restore or a migration is about to fill, and removes what an earlier attempt has left in it.
#pragma once

#include <string>
#include <string_view>

#include "common/files/folder.hpp"

namespace anel {

/// Whether this entry of a data folder or backup is a ledger folder. Copy these before any output file.
[[nodiscard]] bool is_ledger_name(const std::string& name);

/// Marks the folder as unfinished, so that no node starts on it. Fails with `folder_unusable` if it is in use, or has
/// anything that could be lost.
/// @param owner  the marker's text, by which a command recognizes its own earlier attempt
/// @return the marker, which stays locked as long as it is open
[[nodiscard]] Result<Descriptor> claim_target(FileSystem& files, const Folders& target, std::string_view owner);

/// Deletes the partial copy in a claimed folder, but keeps the marker and all unrelated files.
[[nodiscard]] Result<void> clear_target(FileSystem& files, const Folders& target);

}  // namespace anel

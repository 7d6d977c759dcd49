// The parts of `anel key` that lie outside its own file, or that other commands use.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "ring/services/keys/shared_key_files.hpp"

namespace anel::command {

/// The keys of a ring on several machines, as they will be when this folder's changes have reached it.
[[nodiscard]] Result<KeySet> with_waiting_changes(const Folders& folders, KeySet set);

/// Leaves a change for the node of this folder, and waits until no node serves by older keys.
/// @return the ring's keys then. `unreachable`: it is not done yet, but stays in the folder; the text says what to do.
///         Other errors: nothing was changed
[[nodiscard]] Result<SharedKeys> change_ring_keys(FileSystem& files, const Folders& folders, const KeySet& change);

/// The clients that a ring on this data folder lets in, for a command that puts a copy to use.
[[nodiscard]] std::vector<std::string> clients_in(const std::filesystem::path& data);
/// Prints them with their rights, and what to check.
void print_restored_keys(const std::filesystem::path& data);

}  // namespace anel::command

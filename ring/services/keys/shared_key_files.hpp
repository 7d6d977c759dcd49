// The key files in each folder of a ring on several machines: the last state that its node has seen, and the
// changes that `anel key` has left for that node to pass on.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ring/services/keys/key_files.hpp"
#include "ring/services/keys/key_pair.hpp"
#include "ring/services/keys/key_set.hpp"

namespace anel {

/// In `.anel`. A folder with this file takes its keys from its ring, and `.anel/clients` only shows them.
inline constexpr const char* shared_keys_file = "keys";
/// In `.anel`. A file for each change that has not reached the servers yet.
inline constexpr const char* key_changes_folder = "key_changes";

/// None: the folder does not share its keys.
[[nodiscard]] Result<std::optional<SharedKeys>> read_shared_keys(const Folders& folders);
/// Durably, and only if they differ from what is there. Only the folder's node does this.
[[nodiscard]] Result<void> write_shared_keys(FileSystem& files, const Folders& folders, const SharedKeys& keys);
/// Makes `.anel/clients` and `.anel/server.key` match the set, for programs that read the folder.
/// @return the names of the clients whose files were written or removed
[[nodiscard]] Result<std::vector<std::string>> show_keys(FileSystem& files, const Folders& folders, const KeySet& set);
/// For another `.anel` of the same ledger. It does nothing if there is no such file.
[[nodiscard]] Result<void> copy_shared_keys(FileSystem& files, const Folders& from, const Folders& to);

/// @return the name of the change
[[nodiscard]] Result<std::string> add_key_change(FileSystem& files, const Folders& folders, const KeySet& change);
/// By their names, the oldest first. A file that is no change is left out.
[[nodiscard]] Result<std::map<std::string, KeySet>> key_changes(const Folders& folders);
[[nodiscard]] Result<void> remove_key_change(FileSystem& files, const Folders& folders, const std::string& name);

/// This machine's copy of the pair whose public half is `server`. The error says how to give it one.
/// `bad_configuration`: it has another pair. Other codes: it has none that can be read.
[[nodiscard]] Result<KeyPair> read_ring_pair(const Folders& folders, const std::string& server);

/// The warnings of the nodes that serve no client, as far as this data folder knows.
[[nodiscard]] std::vector<std::string> key_warnings_in(const std::filesystem::path& data);

}  // namespace anel

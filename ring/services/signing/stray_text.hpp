// Finds text that `cat output.0*.txt` or `zstdcat output.0*.txt.zst` would print, and that no reader of ours gets.
//
// Readers take one form of each file that .anel/manifest names. An editor can put other text into the second form, or
// into a file that the manifest does not name.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "ring/services/reading/folder_reader.hpp"

namespace anel::signing {

/// A line for each such file, and for each that cannot be read. The ring may be running.
/// @param reader  of this folder
[[nodiscard]] ReadResult<std::vector<std::string>> find_stray_text(const std::filesystem::path& folder,
                                                                   FolderReader& reader);

}  // namespace anel::signing

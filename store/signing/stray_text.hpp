// Finds text that `cat output.0*.txt` or `zstdcat output.0*.txt.zst` would print, but that Anel's readers never see.
//
// Readers use either the plain or the compressed form of each file in .anel/manifest. A forger could put different text
// in the other form, or in an unlisted file.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "store/read/folder_reader.hpp"

namespace anel::signing {

/// Returns a message for each file that contains stray text or cannot be read. Safe while the ring runs.
/// Fails like FolderReader::refresh(), or with `damaged` if the manifest is out of order.
/// @param reader  a reader of the same folder
ReadResult<std::vector<std::string>> find_stray_text(const std::filesystem::path& folder, FolderReader& reader);

}  // namespace anel::signing

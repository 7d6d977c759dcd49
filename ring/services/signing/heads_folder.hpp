// The folder of signed heads: the names of its files, and how they are read and written (docs/reference/audit.md).
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "ring/os/durable_file.hpp"
#include "ring/services/signing/head.hpp"

namespace anel::signing {

inline constexpr const char* newest_head_name = "checkpoint";  ///< as the tools of transparency logs call it
inline constexpr const char* signer_state_name = "signer.state";
inline constexpr const char* head_extension = ".head";
inline constexpr const char* frontier_extension = ".frontier";
/// Of a head, a frontier, a key or the signer's state. It allows for the signatures of witnesses.
inline constexpr std::size_t small_file_bytes_max = 128 * 1024;

/// All bytes of a file, or with "-" of standard input. `bad_configuration`: it cannot be read, or is larger than this.
[[nodiscard]] Result<std::string> read_whole(const std::filesystem::path& path,
                                             std::size_t bytes_max = small_file_bytes_max);

/// All files in and below a folder that have to be heads: those that are not hidden, no frontiers and not the signer's
/// state. So an auditor's own copies count whatever they are called. A file stands for itself.
/// `bad_configuration`: it cannot be listed.
[[nodiscard]] Result<std::vector<std::filesystem::path>> list_heads(const std::filesystem::path& folder);
/// The last sequence of a permanent head, as its name tells it; none: the signer gives no such name.
[[nodiscard]] std::optional<Sequence> last_by_name(const std::filesystem::path& path);
/// @param key  must have signed it; nullptr: nothing is checked   @return an error that names the file
[[nodiscard]] Result<Head> read_head(const std::filesystem::path& path, const PublicKey* key);
/// The tree of a head, from the frontier beside its file; none: that is missing or wrong.
[[nodiscard]] std::optional<Tree> read_tree(const std::filesystem::path& path, const Head& head);

}  // namespace anel::signing

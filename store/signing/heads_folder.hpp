// The folder of signed heads: the names of its files, and how they are read and written (docs/reference/audit.md).
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "common/files/io/durable_file.hpp"
#include "common/text/small_file.hpp"
#include "store/signing/head.hpp"

namespace anel::signing {

inline constexpr const char* newest_head_name = "checkpoint";  ///< the name that transparency log tools expect
inline constexpr const char* signer_state_name = "signer.state";
inline constexpr const char* head_extension = ".head";
inline constexpr const char* frontier_extension = ".frontier";
inline constexpr const char* proof_extension = ".proof";

/// Like read_small_file(), with "-" for standard input. Fails with `bad_configuration` if it is unreadable or too large.
Result<std::string> read_whole(const std::filesystem::path& path, std::size_t bytes_max = small_file_bytes_max);

/// Like read_whole(), but for untrusted paths: it never blocks on a pipe.
Result<std::string> read_plain(const std::filesystem::path& path);

/// Recursively lists the head files. Auditors may add heads under any name, so this includes every file except hidden
/// files, frontiers, proofs and the signer's state. If `folder` is a file, returns just that file. Fails with
/// `bad_configuration` if the folder cannot be listed.
Result<std::vector<std::filesystem::path>> list_heads(const std::filesystem::path& folder);
/// Parses the last sequence from a permanent head's file name. Returns nullopt for any other name.
[[nodiscard]] std::optional<Sequence> last_by_name(const std::filesystem::path& path);
/// Reads a head and verifies its signature, unless `key` is null. Errors include the file name.
/// Fails with `bad_configuration` if the file is unreadable, or like open_head().
Result<Head> read_head(const std::filesystem::path& path, const PublicKey* key);
/// Loads a head's tree from its frontier file. Returns nullopt if the frontier is missing or does not match.
[[nodiscard]] std::optional<Tree> read_tree(const std::filesystem::path& path, const Head& head);

}  // namespace anel::signing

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
/// In a backup, a head that covered more messages than the data folder had. It is evidence of a rollback.
inline constexpr const char* head_ahead_name = "ahead";
inline constexpr const char* signer_state_name = "signer.state";
inline constexpr const char* head_extension = ".head";
inline constexpr const char* frontier_extension = ".frontier";
inline constexpr const char* proof_extension = ".proof";
inline constexpr const char* restore_extension = ".restore";
/// The subfolder of a backup, an excerpt or a signer's folder that has the heads.
inline constexpr const char* heads_folder_name = "heads";

/// Like read_small_file(), with "-" for standard input. Fails with `bad_configuration` if it is unreadable or too large.
Result<std::string> read_whole(const std::filesystem::path& path, std::size_t bytes_max = small_file_bytes_max);

/// Like read_whole(), but for untrusted paths: it never blocks on a pipe.
Result<std::string> read_plain(const std::filesystem::path& path);

/// Recursively lists the head files. Auditors may add heads under any name, so this includes every file except hidden
/// files, frontiers, proofs, restore notes and the signer's state. If `folder` is a file, returns just that file. Fails with
/// `bad_configuration` if the folder cannot be listed.
Result<std::vector<std::filesystem::path>> list_heads(const std::filesystem::path& folder);
/// Parses the last sequence from a permanent head's file name. Returns nullopt for any other name.
[[nodiscard]] std::optional<Sequence> last_by_name(const std::filesystem::path& path);
/// Reads a head and verifies its signature, unless `key` is null. Errors include the file name.
/// Fails with `bad_configuration` if the file is unreadable, or like open_head().
Result<Head> read_head(const std::filesystem::path& path, const PublicKey* key);
/// Loads a head's tree from its frontier file. Returns nullopt if the frontier is missing or does not match.
[[nodiscard]] std::optional<Tree> read_tree(const std::filesystem::path& path, const Head& head);
/// Reads the restore notes at the top of the folder, and verifies them unless `key` is null. Fails like read_head().
Result<std::vector<RestoreNote>> read_restores(const std::filesystem::path& folder, const PublicKey* key);

/// Whether the signer wrote this file, judging by its name and its YYYY-MM folder. Otherwise, we assume that an auditor
/// added it.
[[nodiscard]] bool is_signers_own(const std::filesystem::path& path);
/// Returns the name of the folder for a time from utc_text().
[[nodiscard]] inline std::string month_of(const std::string& time) {
    return time.substr(0, std::string_view{"2026-12"}.size());
}
/// Returns where the signer stores a permanent head, relative to its folder.
[[nodiscard]] std::filesystem::path permanent_path(std::string_view month, Sequence last);

// These write durably, and fail with `disk_full`, `io_failed` or `sync_failed`.

/// Stores a permanent head, after its frontier if that is known.
/// @param sweeps  see NewFile::Options
Result<void> write_permanent(const Folder& heads, const std::string& month, const Head& head,
                             const std::optional<Tree>& tree, bool sweeps = false);
/// Keeps an existing note for the same tree.
Result<void> write_restore(const Folder& heads, const RestoreNote& restore);
/// Adds the signer's heads up to `newest` to the `heads` of a backup that ends with sequence `end`. If `newest` covers more,
/// it adds only that one, as `ahead`. Heads of another tree are renamed to `heads.N` first.
/// Also fails like list_heads() or read_head().
Result<void> copy_heads(const std::filesystem::path& heads, const Head& newest, const std::filesystem::path& backup,
                        Sequence end);

}  // namespace anel::signing

// Finds the signer's keys and heads when the command line does not name them. They are in FOLDER-signer, or where the
// Debian package keeps them. A default that the data folder's owner could replace is ignored, unless that is the caller.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "store/signing/note.hpp"

namespace anel::command {

inline constexpr auto default_heads_help = "default: FOLDER-signer/heads, or the heads in a backup or an excerpt";

struct SignerFiles {
    std::filesystem::path signing_key;
    std::filesystem::path heads;
};
/// The files need not exist.
[[nodiscard]] SignerFiles signer_files_of(const std::filesystem::path& folder);

/// Fails with `bad_configuration` if the owner of the data folder could replace the file, which need not exist.
Result<void> check_out_of_reach(const std::filesystem::path& file, const std::filesystem::path& folder);

/// Returns the data folder that these arguments name, or the default one if they name feeds or nothing.
[[nodiscard]] std::string folder_named(const std::vector<std::string>& where);

/// Returns `given`, or else the heads of a data folder, a backup or an excerpt. Fails with `bad_configuration` if it finds none.
Result<std::string> require_heads(const std::filesystem::path& folder, const std::string& given = {});

struct FoundKey {
    std::optional<signing::PublicKey> key;
    std::string file;
};
/// Returns the public key of this machine's signer for a folder, but never one from inside that folder. Fails with
/// `bad_configuration` if it finds none.
Result<FoundKey> find_public_key(const std::filesystem::path& folder);

}  // namespace anel::command

// Reads the heads for an audit, and checks them against each other.
#pragma once

#include <filesystem>
#include <vector>

#include "store/signing/heads_audit.hpp"

namespace anel::signing {

struct HeadFile {
    std::filesystem::path path;
    Head head;
};

/// Returns the heads signed by this key, smallest first. All other files, and heads that contradict each other, are
/// listed in the report. Fails with `bad_configuration` if the heads cannot be listed.
/// @param key  if null, signatures are not checked
Result<std::vector<HeadFile>> read_heads(const std::filesystem::path& heads, const PublicKey* key, HeadsReport& report);

/// Whether the signer wrote this file, judging by its name and its YYYY-MM folder. Otherwise, we assume that an auditor
/// added it.
[[nodiscard]] bool is_signers_own(const std::filesystem::path& path);

}  // namespace anel::signing

// Compares the messages of an excerpt (reading/excerpt.hpp) with signed heads.
//
// The audit starts from the frontier of the head that ends just before the first message. That head's root authenticates
// the frontier. It then adds each line to the tree, and compares the root with every head on the way. It passes only if
// every line is a signed message, and no sequence is missing between the first and the last.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "store/read/excerpt.hpp"
#include "store/signing/heads_audit.hpp"

namespace anel::signing {

struct ExcerptReport {
    HeadsReport heads;
    std::uint64_t files = 0;
    // The first and last message in the files, whether or not they are authentic. All are 0 if there is none.
    Sequence first;
    Sequence last;
    WallTime first_us = 0;
    WallTime last_us = 0;

    /// Describes what the files hold, for example "2 files, sequences 7 to 18, from TIME to TIME".
    [[nodiscard]] std::string contents() const;
};

/// Fails with `bad_configuration` if the heads cannot be listed.
/// @param key  if null, signatures are not checked, so the result shows only that the files match these heads
Result<ExcerptReport> audit_excerpt(const Excerpt& excerpt, const std::filesystem::path& heads, const PublicKey* key,
                                    const Progress& progress = no_progress, bool allows_unrecorded = false);

}  // namespace anel::signing

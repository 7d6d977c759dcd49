// A proof that a head extends an older head (RFC 6962, section 2.1.2). The proof is serialized as a
// c2sp.org/tlog-witness request, so it can be sent to a witness to have the newer head cosigned.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "store/signing/proof.hpp"

namespace anel::signing {

struct ConsistencyProof {
    std::uint64_t old_size = 0;  ///< the size of the older tree
    std::vector<Hash> path;      ///< empty if `old_size` is 0 or equals the size of `head`
    Head head;

    /// Whether the proof shows that `head` extends `old`.
    [[nodiscard]] bool holds_for(const Head& old) const;
    [[nodiscard]] std::string text() const;
};

/// @param first_new  the inclusion proof for the first message that is not in the older tree. The older tree must not
///     be empty.
[[nodiscard]] ConsistencyProof consistency_before(const Proof& first_new);

/// Parses and verifies a proof. Fails with `malformed` if the text is not a proof, its signature is invalid, or it does
/// not extend `old`.
Result<ConsistencyProof> open_consistency(std::string_view text, const Head& old, const PublicKey& key);

}  // namespace anel::signing

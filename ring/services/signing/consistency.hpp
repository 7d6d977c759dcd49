// The proof that a head continues an older one: it has the same first messages (RFC 6962, section 2.1.2). Its text is
// the request with which a witness is asked to cosign the newer head (c2sp.org/tlog-witness).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ring/services/signing/proof.hpp"

namespace anel::signing {

struct ConsistencyProof {
    std::uint64_t old_size = 0;  ///< of the older tree
    std::vector<Hash> path;      ///< empty if that is 0, or the size of `head`
    Head head;

    /// Whether it shows that `head` continues this one.
    [[nodiscard]] bool holds_for(const Head& old) const;
    [[nodiscard]] std::string text() const;
};

/// @param first_new  the proof of the first message that the older tree does not have; not that of the tree's first one
[[nodiscard]] ConsistencyProof consistency_before(const Proof& first_new);

/// Reads and checks a proof. `malformed`: it is none, the key has not signed its head, or it does not hold for `old`.
[[nodiscard]] Result<ConsistencyProof> open_consistency(std::string_view text, const Head& old, const PublicKey& key);

}  // namespace anel::signing

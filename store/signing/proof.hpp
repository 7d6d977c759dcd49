// The proofs that signed heads allow.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/signing/head_list.hpp"

namespace anel::signing {

// An inclusion proof for one message, as specified by c2sp.org/tlog-proof. The `extra` field contains the message.

struct Proof {
    std::string leaf;         ///< the message as it appears in the output
    std::uint64_t index = 0;  ///< the zero-based leaf index
    std::vector<Hash> path;
    Head head;

    [[nodiscard]] Sequence sequence() const { return {head.origin.first.value + index}; }
    /// Whether hashing the message along the audit path produces the head's root hash.
    [[nodiscard]] bool holds() const;
    [[nodiscard]] std::string text() const;
};

/// Parses and verifies a proof. Fails with `malformed` if the text is not a proof, or its signature or path is invalid.
/// @param verified  a head whose signature need not be checked again
Result<Proof> open_proof(std::string_view text, const PublicKey& key, const Head* verified = nullptr);
/// Consumes the first of several concatenated proofs.
[[nodiscard]] std::string_view take_proof_text(std::string_view& proofs);

/// Builds the inclusion proof for one message. This requires hashing the messages around it, from the permanent head
/// before it to the one after it. If the proof is for a much later head, each further level of the tree needs at most
/// the messages between two permanent heads, because their frontiers stand in for all others.
class Prover {
public:
    /// @param head  must cover the message
    Prover(HeadList heads, const Head& head, Sequence wanted);

    struct Range {
        Sequence first;
        Sequence last;
    };
    /// Returns the messages that the caller must pass to take() next, in order. Returns nullopt if no more are needed,
    /// or if the caller did not supply the whole previous range. This reads from the heads folder.
    [[nodiscard]] std::optional<Range> next_range();
    /// Fails with `damaged` if the round cannot be parsed.
    ReadResult<void> take(const RoundText& round);
    /// Fails with `damaged` if the supplied messages differ from the signed ones.
    ReadResult<Proof> finish();

private:
    Proof proof_;
    HeadList heads_;
    PathFinder finder_;
    Sequence first_;           ///< the first message that is needed
    std::uint64_t asked_ = 0;  ///< the size of the tree at the end of the last range
};

// A proof that a head extends an older head (RFC 6962, section 2.1.2). The proof is serialized as a
// c2sp.org/tlog-witness request, so it can be sent to a witness to have the newer head cosigned.

struct ConsistencyProof {
    std::uint64_t old_size = 0;  ///< the size of the older tree
    std::vector<Hash> path;      ///< empty if `old_size` is 0 or equals the size of `head`
    Head head;
    std::vector<RestoreNote> restores{};  ///< these precede the request, if the two heads are of different trees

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

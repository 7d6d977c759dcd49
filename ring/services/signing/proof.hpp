// An inclusion proof for one message, as specified by c2sp.org/tlog-proof. The `extra` field contains the message.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "ring/services/signing/head.hpp"

namespace anel::signing {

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
[[nodiscard]] Result<Proof> open_proof(std::string_view text, const PublicKey& key);

/// Builds the inclusion proof for one message. This requires hashing all messages between two heads: the last permanent
/// head before the message, and the first head that includes it.
class Prover {
public:
    /// Returns nullopt if no head covers the message yet. Fails with `bad_configuration` if the folder cannot be
    /// listed, or with `malformed` if a head is unreadable or the tree starts after the message.
    [[nodiscard]] static Result<std::optional<Prover>> open(const std::filesystem::path& heads, Sequence wanted);
    /// Uses the given head, which must cover the message. The prover then needs all messages up to the end of that
    /// head.
    [[nodiscard]] static Result<Prover> open(const std::filesystem::path& heads, Sequence wanted, const Head& head);

    /// The caller must supply all messages from first() to last(), in order.
    [[nodiscard]] Sequence first() const { return first_; }
    [[nodiscard]] Sequence last() const { return proof_.head.last(); }
    [[nodiscard]] ReadResult<void> take(const RoundText& round);
    /// Fails with `damaged` if the supplied messages differ from the signed ones.
    [[nodiscard]] ReadResult<Proof> finish();

private:
    Prover(const Head& head, const Tree& start, Sequence wanted);

    Proof proof_;
    Sequence first_;
    Sequence taken_;
    PathFinder finder_;
};

}  // namespace anel::signing

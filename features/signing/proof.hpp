// An inclusion proof for one message, as specified by c2sp.org/tlog-proof. The `extra` field contains the message.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "features/signing/head.hpp"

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

/// Builds the inclusion proof for one message. This requires hashing the messages around it, from the permanent head
/// before it to the one after it. If the proof is for a much later head, each further level of the tree needs at most
/// the messages between two permanent heads, because their frontiers stand in for all others.
class Prover {
public:
    /// Returns nullopt if no head covers the message yet. Fails with `bad_configuration` if the folder cannot be
    /// listed or a head cannot be read, or with `malformed` if a head is invalid or the tree starts after the message.
    [[nodiscard]] static Result<std::optional<Prover>> open(const std::filesystem::path& heads, Sequence wanted);
    /// Uses the given head, which must cover the message.
    /// Fails with `bad_configuration` if the folder cannot be listed.
    [[nodiscard]] static Result<Prover> open(const std::filesystem::path& heads, Sequence wanted, const Head& head);

    struct Range {
        Sequence first;
        Sequence last;
    };
    /// Returns the messages that the caller must pass to take() next, in order. Returns nullopt if no more are needed,
    /// or if the caller did not supply the whole previous range. This reads from the heads folder.
    [[nodiscard]] std::optional<Range> next_range();
    /// Fails with `damaged` if the round cannot be parsed.
    [[nodiscard]] ReadResult<void> take(const RoundText& round);
    /// Fails with `damaged` if the supplied messages differ from the signed ones.
    [[nodiscard]] ReadResult<Proof> finish();

private:
    /// The paths of the permanent heads, keyed by the size of their trees.
    using Permanent = std::map<std::uint64_t, std::filesystem::path>;
    Prover(const Head& head, Permanent permanent, Sequence wanted);
    /// Returns the largest usable stored tree whose size is between `above` and `below`, both exclusive.
    [[nodiscard]] std::optional<Tree> stored_between(std::uint64_t above, std::uint64_t below) const;

    Proof proof_;
    Permanent permanent_;
    PathFinder finder_;
    Sequence first_;           ///< the first message that is needed
    std::uint64_t asked_ = 0;  ///< the size of the tree at the end of the last range
};

}  // namespace anel::signing

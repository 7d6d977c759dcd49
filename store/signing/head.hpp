// A signed head: a checkpoint as specified by c2sp.org/tlog-checkpoint. See docs/reference/audit.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "anel/ids.hpp"
#include "store/signing/note.hpp"
#include "store/signing/tree.hpp"

namespace anel::signing {

/// Identifies a tree. It appears on the first line of each head.
struct Origin {
    LedgerId ledger;         ///< the ledger in which the tree was started
    std::uint64_t tree = 0;  ///< a random id that distinguishes trees with the same ledger id
    Sequence first;          ///< the sequence number of the first leaf
    friend bool operator==(const Origin&, const Origin&) = default;

    [[nodiscard]] std::string text() const;
};

struct Head {
    Origin origin;
    std::uint64_t size = 0;  ///< the number of leaves, at least 1
    Hash root{};
    std::string note;  ///< the serialized head, including its signatures

    [[nodiscard]] Sequence last() const { return {origin.first.value + size - 1}; }
    /// Returns the head's tree if the frontier matches its root. This check authenticates the frontier, so frontiers do
    /// not need to be signed.
    [[nodiscard]] std::optional<Tree> tree_with(std::vector<Hash> frontier) const;
};

[[nodiscard]] Head sign_head(const Origin& origin, const Tree& tree, const SigningKey& key);
/// Fails with `malformed` if the note is not an Anel head or is not signed by this key.
Result<Head> open_head(std::string_view note, const PublicKey& key);
/// Parses a head without verifying its signature. Use the result only to pass the head on, and do not trust its
/// contents.
/// Fails with `malformed`.
Result<Head> parse_unchecked_head(std::string_view note);

/// Encodes the hashes in base64, one per line.
[[nodiscard]] std::string hash_lines(const std::vector<Hash>& hashes);
/// Consumes hash lines up to the end of the text, or up to and including an empty line.
[[nodiscard]] std::optional<std::vector<Hash>> take_hash_lines(std::string_view& text);

}  // namespace anel::signing

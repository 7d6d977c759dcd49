// A signed head: a checkpoint as c2sp.org/tlog-checkpoint specifies it. See docs/reference/audit.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "anel/ids.hpp"
#include "ring/services/signing/note.hpp"
#include "ring/services/signing/tree.hpp"

namespace anel::signing {

/// Names one tree, in the first line of each of its heads.
struct Origin {
    LedgerId ledger;         ///< in which the tree was begun
    std::uint64_t tree = 0;  ///< random. A restored ledger may have its old name, but a new tree must not
    Sequence first;          ///< the message of leaf 0
    friend bool operator==(const Origin&, const Origin&) = default;

    [[nodiscard]] std::string text() const;
};

struct Head {
    Origin origin;
    std::uint64_t size = 0;  ///< of the tree; 1 or more
    Hash root{};
    std::string note;  ///< all of this as text, with the signatures

    [[nodiscard]] Sequence last() const { return {origin.first.value + size - 1}; }
    /// The tree of this head, if these hashes are its frontier. So a frontier needs no signature of its own.
    [[nodiscard]] std::optional<Tree> tree_with(std::vector<Hash> frontier) const;
};

[[nodiscard]] Head sign_head(const Origin& origin, const Tree& tree, const SigningKey& key);
/// `malformed`: it is no head of a ring, or the key has not signed it.
[[nodiscard]] Result<Head> open_head(std::string_view note, const PublicKey& key);
/// The same for a caller that only passes the head on: nothing that it says may be believed.
[[nodiscard]] Result<Head> parse_unchecked_head(std::string_view note);

/// Each hash in base64, on a line of its own.
[[nodiscard]] std::string hash_lines(const std::vector<Hash>& hashes);
/// Removes such lines from the text, up to its end or with the empty line that follows them.
[[nodiscard]] std::optional<std::vector<Hash>> take_hash_lines(std::string_view& text);

}  // namespace anel::signing

// What the signer signs: a head, which is a checkpoint as specified by c2sp.org/tlog-checkpoint, and the note that joins
// two trees after a restore. See docs/reference/audit.md.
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

[[nodiscard]] Head sign_root(const Origin& origin, std::uint64_t size, const Hash& root, const SigningKey& key);
[[nodiscard]] inline Head sign_head(const Origin& origin, const Tree& tree, const SigningKey& key) {
    return sign_root(origin, tree.size(), tree.root(), key);
}
/// Fails with `malformed` if the note is not an Anel head or is not signed by this key.
Result<Head> open_head(std::string_view note, const PublicKey& key);
/// Parses a head without verifying its signature. Use the result only to pass the head on, and do not trust its
/// contents.
/// Fails with `malformed`.
Result<Head> parse_unchecked_head(std::string_view note);

inline constexpr std::string_view restore_note_start = "anel restore\n";

/// Says that the tree `to` continues the tree `from`, without the messages that a restore has lost.
struct RestoreNote {
    Origin from;
    Origin to;
    std::string time;    ///< of the restore
    Sequence pinned;     ///< the new tree took the messages up to this one from a head of the old tree
    Sequence end;        ///< the last message that the restore has kept
    Sequence withdrawn;  ///< the last one that was signed, or 0 if the signer's folder was lost too
    std::string note{};  ///< serialized, including its signatures

    /// For example, "sequences 7 to 9, restored on 2027-01-10".
    [[nodiscard]] std::string summary() const;
};

[[nodiscard]] RestoreNote sign_restore(RestoreNote restore, const SigningKey& key);
/// Fails with `malformed` if the text is no such note, or is not signed by the key.
/// @param key  if null, the signature is not checked
Result<RestoreNote> open_restore(std::string_view note, const PublicKey* key);

/// The trees that restore notes join to one of them.
class Lineage {
public:
    Lineage(std::vector<RestoreNote> notes, const Origin& member);

    [[nodiscard]] const Origin& newest() const { return newest_; }
    /// Oldest first.
    [[nodiscard]] const std::vector<RestoreNote>& restores() const { return restores_; }
    /// Returns the last message that a tree has in common with the newest one, or nullopt for an unrelated tree.
    [[nodiscard]] std::optional<Sequence> shared_with(const Origin& origin) const;
    /// Whether the newest tree has all messages of this head.
    [[nodiscard]] bool keeps(const Head& head) const { return shared_with(head.origin) >= head.last(); }

private:
    Origin newest_;
    std::vector<RestoreNote> restores_;
};

/// Encodes the hashes in base64, one per line.
[[nodiscard]] std::string hash_lines(const std::vector<Hash>& hashes);
/// Consumes hash lines up to the end of the text, or up to and including an empty line.
[[nodiscard]] std::optional<std::vector<Hash>> take_hash_lines(std::string_view& text);

}  // namespace anel::signing

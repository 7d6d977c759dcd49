#include "store/signing/proof.hpp"

#include <algorithm>
#include <bit>
#include <format>
#include <utility>

#include "common/base/assert.hpp"
#include "common/base/try.hpp"
#include "common/reading/erased_line.hpp"
#include "common/text/lines.hpp"
#include "common/text/plural.hpp"

namespace anel::signing {
namespace {

constexpr std::string_view proof_first_line = "c2sp.org/tlog-proof@v1\n";

}  // namespace

bool Proof::holds() const { return root_by_path(leaf_hash(leaf), index, head.size, path) == head.root; }

std::string Proof::text() const {
    return std::format("{}extra {}\nindex {}\n{}\n{}", proof_first_line, to_base64(leaf), index, hash_lines(path),
                       head.note);
}

Result<Proof> open_proof(std::string_view text, const PublicKey& key, const Head* verified) {
    auto rest = text;
    Proof proof;
    take_until(' ', rest);
    proof.leaf = from_base64(take_until('\n', rest)).value_or("");
    take_until(' ', rest);
    proof.index = parse_number(take_until('\n', rest)).value_or(0);
    proof.path = take_hash_lines(rest).value_or(std::vector<Hash>{});
    proof.head.note = rest;
    // Serialize the proof and compare, to catch anything that the parser skipped or could not read.
    if (proof.text() != text) return failure(ErrorCode::malformed, "it is not a proof from anel prove");
    proof.head = verified != nullptr && verified->note == rest ? *verified : ANEL_TRY(open_head(rest, key));
    if (hash_of_erased(proof.leaf))
        return failure(ErrorCode::malformed, "its message is an erased line, which proves nothing");
    if (!proof.holds()) return failure(ErrorCode::malformed, "its message does not match the one that was signed");
    return proof;
}

std::string_view take_proof_text(std::string_view& proofs) {
    const auto next = proofs.find(std::format("\n{}", proof_first_line));
    const auto text = proofs.substr(0, next == proofs.npos ? next : next + 1);
    proofs.remove_prefix(text.size());
    return text;
}

Prover::Prover(HeadList heads, const Head& head, Sequence wanted)
    : proof_{.leaf = {}, .index = wanted.value - head.origin.first.value, .path = {}, .head = head},
      heads_{std::move(heads)},
      finder_{heads_.tree_between(head.origin, 0, proof_.index + 1).value_or(Tree{}), proof_.index},
      first_{head.origin.first.value + finder_.size()} {}

std::optional<Prover::Range> Prover::next_range() {
    const Origin& origin = proof_.head.origin;
    const std::uint64_t size = proof_.head.size;
    if (finder_.size() < asked_ || finder_.size() == size) return std::nullopt;
    asked_ = proof_.index + 1;
    if (finder_.size() > proof_.index) {
        asked_ = finder_.end_of_subtree(finder_.size());
        if (const auto tree = heads_.tree_between(origin, finder_.size(), std::min(asked_, size + 1)))
            finder_.skip_to(*tree);
    }
    // Include the following subtrees in the range, up to the first one in which something can be skipped.
    for (; asked_ < size; asked_ = finder_.end_of_subtree(asked_)) {
        if (heads_.has_size_between(origin, asked_, std::min(finder_.end_of_subtree(asked_), size + 1))) break;
    }
    asked_ = std::min(asked_, size);
    const std::uint64_t first = origin.first.value;
    if (finder_.size() == size) return std::nullopt;
    return Range{{first + finder_.size()}, {first + asked_ - 1}};
}

ReadResult<void> Prover::take(const RoundText& round) {
    return for_each_message(
        round,
        [&](const ParsedMessage& message) {
            if (message.sequence == proof_.sequence()) proof_.leaf = message.text;
            finder_.add(leaf_hash(message.text));
        },
        Erased::keep);
}

ReadResult<Proof> Prover::finish() {
    const auto needed = sequences_text(first_, proof_.head.last());
    if (finder_.size() < proof_.head.size) {
        return read_failure(
            ReadFault::damaged,
            std::format("the proof needs {}, but some of these signed messages are missing from the ledger", needed));
    }
    proof_.path = finder_.path();
    if (proof_.holds()) return proof_;
    return read_failure(ReadFault::damaged,
                        std::format("the proof needs {}, but they have changed since they were signed", needed));
}

// The path begins with the last full subtree of the old tree, and continues with the siblings on the way to the root.
// For example, if the tree grew from 6 to 13 leaves, the path contains the hashes of leaves 4-5, 6-7, 0-3 and 8-12. If
// the old size is a power of two, the first hash is omitted, because it equals the old root.

bool ConsistencyProof::holds_for(const Head& old) const {
    const Lineage lineage{restores, head.origin};
    if (!lineage.keeps(old) || !lineage.keeps(head) || old.size != old_size || old_size > head.size) return false;
    if (old_size == head.size) return path.empty() && old.root == head.root;
    auto siblings = path;
    if (std::has_single_bit(old_size)) siblings.insert(siblings.begin(), old.root);
    if (siblings.empty()) return false;
    const Hash subtree = siblings.front();
    siblings.erase(siblings.begin());

    const int height = std::countr_zero(old_size);
    const std::uint64_t index = (old_size - 1) >> height;
    if (root_by_path(subtree, index, ((head.size - 1) >> height) + 1, siblings) != head.root) return false;
    // Recompute the old root from the left siblings only, since the right siblings contain only new leaves.
    Hash old_root = subtree;
    auto sibling = siblings.begin();
    for (auto at = index, last = (head.size - 1) >> height; at > 0; at /= 2, last /= 2) {
        if (at % 2 == 1) old_root = node_hash(*sibling++, old_root);
        else if (at < last) ++sibling;
    }
    return old_root == old.root;
}

std::string ConsistencyProof::text() const {
    std::string notes;
    for (const auto& restore : restores) notes += restore.note + '\n';
    return std::format("{}old {}\n{}\n{}", notes, old_size, hash_lines(path), head.note);
}

ConsistencyProof consistency_before(const Proof& first_new) {
    const std::uint64_t old_size = first_new.index;
    ANEL_ASSERT(old_size > 0);
    // Compute the right sibling of the old tree's last subtree. That sibling starts at the first new leaf, so we get
    // its hash by combining the leaf with the first hashes in its audit path.
    Hash right = leaf_hash(first_new.leaf);
    auto sibling = first_new.path.begin();
    for (std::uint64_t width = 1; old_size % (2 * width) == 0; width *= 2) {
        if (old_size + width < first_new.head.size) right = node_hash(right, *sibling++);
    }
    std::vector<Hash> path{*sibling++, right};
    path.insert(path.end(), sibling, first_new.path.end());
    if (std::has_single_bit(old_size)) path.erase(path.begin());
    return {old_size, std::move(path), first_new.head};
}

Result<ConsistencyProof> open_consistency(std::string_view text, const Head& old, const PublicKey& key) {
    auto rest = text;
    ConsistencyProof proof;
    while (rest.starts_with(restore_note_start)) {
        // One empty line precedes the signatures, and the next one follows them.
        const auto end = std::min(rest.find("\n\n", rest.find("\n\n") + 1), rest.size() - 1) + 1;
        proof.restores.push_back(ANEL_TRY(open_restore(rest.substr(0, end), &key)));
        rest.remove_prefix(std::min(end + 1, rest.size()));
    }
    take_until(' ', rest);
    proof.old_size = parse_number(take_until('\n', rest)).value_or(0);
    proof.path = take_hash_lines(rest).value_or(std::vector<Hash>{});
    proof.head.note = rest;
    // Serialize the proof and compare, to catch anything that the parser skipped or could not read.
    if (proof.text() != text) return failure(ErrorCode::malformed, "it is not a proof from anel prove --from");
    proof.head = ANEL_TRY(open_head(rest, key));
    if (proof.old_size != old.size) {
        return failure(
            ErrorCode::malformed,
            std::format(
                "the proof and the --from file do not belong together: the proof expects {}, but the file has {}",
                plural(proof.old_size, "message"), old.size));
    }
    if (!proof.holds_for(old))
        return failure(ErrorCode::malformed,
                       "it does not prove that the newer signed head still includes all messages of the older one");
    return proof;
}

}  // namespace anel::signing

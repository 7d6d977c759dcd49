#include "store/signing/proof.hpp"

#include <algorithm>

#include <format>
#include <utility>

#include "common/base/try.hpp"
#include "common/reading/erased_line.hpp"
#include "common/text/lines.hpp"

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

}  // namespace anel::signing

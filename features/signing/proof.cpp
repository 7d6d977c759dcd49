#include "features/signing/proof.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "common/text/lines.hpp"
#include "features/signing/heads_folder.hpp"

namespace anel::signing {

bool Proof::holds() const { return root_by_path(leaf_hash(leaf), index, head.size, path) == head.root; }

std::string Proof::text() const {
    return fmt::format("c2sp.org/tlog-proof@v1\nextra {}\nindex {}\n{}\n{}", to_base64(leaf), index, hash_lines(path),
                       head.note);
}

Result<Proof> open_proof(std::string_view text, const PublicKey& key) {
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
    proof.head = ANEL_TRY(open_head(rest, key));
    if (!proof.holds()) return failure(ErrorCode::malformed, "its message does not match the one that was signed");
    return proof;
}

Prover::Prover(const Head& head, Permanent permanent, Sequence wanted)
    : proof_{.leaf = {}, .index = wanted.value - head.origin.first.value, .path = {}, .head = head},
      permanent_{std::move(permanent)},
      finder_{stored_between(0, proof_.index + 1).value_or(Tree{}), proof_.index},
      first_{head.origin.first.value + finder_.size()} {}

Result<std::optional<Prover>> Prover::open(const std::filesystem::path& heads, Sequence wanted) {
    std::map<Sequence, std::filesystem::path> permanent;  // keyed by their last sequence
    std::optional<std::filesystem::path> covering;
    for (const auto& path : ANEL_TRY(list_heads(heads))) {
        if (const auto last = last_by_name(path)) permanent.emplace(*last, path);
        if (path == heads || path == heads / newest_head_name) covering = path;
    }
    if (const auto after = permanent.lower_bound(wanted); after != permanent.end()) covering = after->second;
    if (!covering) return std::nullopt;
    const auto head = ANEL_TRY(read_head(*covering, nullptr));
    if (wanted > head.last()) return std::nullopt;
    if (wanted < head.origin.first) {
        return failure(ErrorCode::malformed,
                       fmt::format("sequence {} was never signed: the signatures in {} start at sequence {}",
                                   wanted.value, heads.string(), head.origin.first.value));
    }
    return ANEL_TRY(open(heads, wanted, head));
}

Result<Prover> Prover::open(const std::filesystem::path& heads, Sequence wanted, const Head& head) {
    Permanent permanent;
    for (const auto& path : ANEL_TRY(list_heads(heads))) {
        const Sequence last = last_by_name(path).value_or(Sequence{});
        if (last >= head.origin.first && last <= head.last())
            permanent.emplace(last.value - head.origin.first.value + 1, path);
    }
    return Prover{head, std::move(permanent), wanted};
}

std::optional<Tree> Prover::stored_between(std::uint64_t above, std::uint64_t below) const {
    for (auto one = std::make_reverse_iterator(permanent_.lower_bound(below));
         one != permanent_.rend() && one->first > above; ++one) {
        const auto head = read_head(one->second, nullptr);
        if (!head || head->origin != proof_.head.origin || head->size != one->first) continue;
        if (auto tree = read_tree(one->second, *head)) return tree;
    }
    return std::nullopt;
}

std::optional<Prover::Range> Prover::next_range() {
    const std::uint64_t size = proof_.head.size;
    if (finder_.size() < asked_ || finder_.size() == size) return std::nullopt;
    asked_ = proof_.index + 1;
    if (finder_.size() > proof_.index) {
        asked_ = finder_.end_of_subtree(finder_.size());
        if (const auto tree = stored_between(finder_.size(), asked_)) finder_.skip_to(*tree);
    }
    // Include the following subtrees in the range, up to the first one in which something can be skipped.
    for (; asked_ < size; asked_ = finder_.end_of_subtree(asked_)) {
        const auto next = permanent_.upper_bound(asked_);
        if (next != permanent_.end() && next->first < finder_.end_of_subtree(asked_)) break;
    }
    asked_ = std::min(asked_, size);
    const std::uint64_t first = proof_.head.origin.first.value;
    if (finder_.size() == size) return std::nullopt;
    return Range{{first + finder_.size()}, {first + asked_ - 1}};
}

ReadResult<void> Prover::take(const RoundText& round) {
    return for_each_message(round, [&](const ParsedMessage& message) {
        if (message.sequence == proof_.sequence()) proof_.leaf = message.text;
        finder_.add(leaf_hash(message.text));
    });
}

ReadResult<Proof> Prover::finish() {
    const auto needed = sequences_text(first_, proof_.head.last());
    if (finder_.size() < proof_.head.size) {
        return read_failure(
            ReadFault::damaged,
            fmt::format("the proof needs {}, but some of these signed messages are missing from the ledger", needed));
    }
    proof_.path = finder_.path();
    if (proof_.holds()) return proof_;
    return read_failure(ReadFault::damaged,
                        fmt::format("the proof needs {}, but they have changed since they were signed", needed));
}

}  // namespace anel::signing

#include "ring/services/signing/proof.hpp"

#include <fmt/format.h>

#include <iterator>
#include <map>

#include "common/lines.hpp"
#include "ring/services/signing/heads_folder.hpp"

namespace anel::signing {
namespace {

/// Returns the permanent heads, keyed by their last sequence.
std::map<Sequence, std::filesystem::path> permanent_among(const std::vector<std::filesystem::path>& paths) {
    std::map<Sequence, std::filesystem::path> permanent;
    for (const auto& path : paths) {
        if (const auto named = last_by_name(path)) permanent.emplace(*named, path);
    }
    return permanent;
}

}  // namespace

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
    if (!proof.holds())
        return failure(ErrorCode::malformed, "its message is not the one that was signed at this index");
    return proof;
}

Prover::Prover(const Head& head, const Tree& start, Sequence wanted)
    : proof_{.leaf = {}, .index = wanted.value - head.origin.first.value, .path = {}, .head = head},
      first_{head.origin.first.value + start.size()},
      finder_{start, proof_.index} {}

Result<std::optional<Prover>> Prover::open(const std::filesystem::path& heads, Sequence wanted) {
    const auto paths = ANEL_TRY(list_heads(heads));
    std::optional<std::filesystem::path> covering;
    for (const auto& path : paths) {
        if (path == heads || path == heads / newest_head_name) covering = path;
    }
    const auto permanent = permanent_among(paths);
    if (const auto after = permanent.lower_bound(wanted); after != permanent.end()) covering = after->second;
    if (!covering) return std::nullopt;
    const auto head = ANEL_TRY(read_head(*covering, nullptr));
    if (wanted > head.last()) return std::nullopt;
    if (wanted < head.origin.first) {
        return failure(ErrorCode::malformed, fmt::format("sequence {} was never signed: the tree in {} begins with {}",
                                                         wanted.value, heads.string(), head.origin.first.value));
    }
    return ANEL_TRY(open(heads, wanted, head));
}

Result<Prover> Prover::open(const std::filesystem::path& heads, Sequence wanted, const Head& head) {
    const auto permanent = permanent_among(ANEL_TRY(list_heads(heads)));
    for (auto before = std::make_reverse_iterator(permanent.lower_bound(wanted)); before != permanent.rend();
         ++before) {
        const auto earlier = read_head(before->second, nullptr);
        if (!earlier || earlier->origin != head.origin || earlier->last() >= wanted) continue;
        if (const auto tree = read_tree(before->second, *earlier)) return Prover{head, *tree, wanted};
    }
    return Prover{head, Tree{}, wanted};
}

ReadResult<void> Prover::take(const RoundText& round) {
    return for_each_leaf(round, [&](Sequence sequence, std::string_view leaf) {
        if (sequence == proof_.sequence()) proof_.leaf = leaf;
        finder_.add(leaf_hash(leaf));
        taken_ = sequence;
    });
}

ReadResult<Proof> Prover::finish() {
    if (taken_ < last()) {
        return read_failure(ReadFault::damaged,
                            fmt::format("the proof needs {}, which were signed, but the ledger ends before that",
                                        sequences_text(first(), last())));
    }
    proof_.path = finder_.path();
    if (proof_.holds()) return proof_;
    return read_failure(ReadFault::damaged,
                        fmt::format("the proof needs {}, but they have changed since they were signed",
                                    sequences_text(first(), last())));
}

}  // namespace anel::signing

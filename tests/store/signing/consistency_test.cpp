// Consistency proofs show that one Merkle tree extends another. They must match RFC 6962, and fail for any other
// history.
#include "store/signing/proof.hpp"

#include <bit>
#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(consistency)

using namespace anel::signing;

namespace {

/// Of the leaves "0", "1" and so on. The one at `forged` is another.
Tree tree_of(std::uint64_t begin, std::uint64_t end, std::uint64_t forged = UINT64_MAX) {
    Tree tree;
    for (auto leaf = begin; leaf < end; ++leaf) tree.add(leaf_hash(leaf == forged ? "pay 900" : std::to_string(leaf)));
    return tree;
}

Head head_of(const Tree& tree) { return {.origin = {}, .size = tree.size(), .root = tree.root(), .note = {}}; }

/// SUBPROOF of section 2.1.2, for the leaves from `begin` to `end`.
std::vector<Hash> defined_proof(std::uint64_t old_end, std::uint64_t begin, std::uint64_t end) {
    if (old_end == end) return begin == 0 ? std::vector<Hash>{} : std::vector{tree_of(begin, end).root()};
    const auto middle = begin + std::bit_floor(end - begin - 1);
    auto path = old_end <= middle ? defined_proof(old_end, begin, middle) : defined_proof(old_end, middle, end);
    path.push_back((old_end <= middle ? tree_of(middle, end) : tree_of(begin, middle)).root());
    return path;
}

ConsistencyProof made_proof(std::uint64_t old_size, std::uint64_t size) {
    PathFinder finder{tree_of(0, old_size), old_size};
    for (auto leaf = old_size; leaf < size; ++leaf) finder.add(leaf_hash(std::to_string(leaf)));
    return consistency_before({std::to_string(old_size), old_size, finder.path(), head_of(tree_of(0, size))});
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_consistency_proof_is_valid_only_for_its_own_history) {
    for (std::uint64_t size = 2; size <= 20; ++size) {
        for (std::uint64_t old_size = 1; old_size < size; ++old_size) {
            BOOST_TEST_INFO_SCOPE("from " << old_size << " to " << size);
            const auto proof = made_proof(old_size, size);
            const auto old = head_of(tree_of(0, old_size));
            BOOST_REQUIRE(proof.path == defined_proof(old_size, 0, size));
            BOOST_REQUIRE(proof.holds_for(old));
            for (std::uint64_t forged = 0; forged < old_size; ++forged) {
                BOOST_REQUIRE(!proof.holds_for(head_of(tree_of(0, old_size, forged))));
            }
            for (std::size_t at = 0; at < proof.path.size(); ++at) {
                auto wrong = proof;
                wrong.path[at][0] ^= 1U;
                BOOST_REQUIRE(!wrong.holds_for(old));
                wrong.path = {proof.path.begin(), proof.path.begin() + static_cast<std::ptrdiff_t>(at)};
                BOOST_REQUIRE(!wrong.holds_for(old));
            }
        }
    }
}

BOOST_AUTO_TEST_CASE(a_consistency_proof_can_be_built_from_stored_subtree_hashes) {
    constexpr std::uint64_t size = 21;
    for (std::uint64_t old_size = 1; old_size < size; ++old_size) {
        for (auto stored = old_size + 1; stored <= size; ++stored) {
            BOOST_TEST_INFO_SCOPE("from " << old_size << " with a frontier at " << stored);
            PathFinder finder{tree_of(0, old_size), old_size};
            while (finder.size() < size) {
                const bool skips =
                    finder.size() > old_size && finder.size() < stored && stored < finder.end_of_subtree(finder.size());
                if (skips) finder.skip_to(tree_of(0, stored));
                else finder.add(leaf_hash(std::to_string(finder.size())));
            }
            const auto proof =
                consistency_before({std::to_string(old_size), old_size, finder.path(), head_of(tree_of(0, size))});
            BOOST_REQUIRE(proof.path == defined_proof(old_size, 0, size));
        }
    }
}

BOOST_AUTO_TEST_CASE(an_empty_proof_shows_only_that_a_signed_head_matches_itself) {
    const auto head = head_of(tree_of(0, 6));
    BOOST_TEST((ConsistencyProof{6, {}, head}.holds_for(head)));
    BOOST_TEST(!(ConsistencyProof{6, {}, head}.holds_for(head_of(tree_of(0, 6, 2)))));
    BOOST_TEST(!(ConsistencyProof{7, {}, head}.holds_for(head_of(tree_of(0, 7)))));
}

BOOST_AUTO_TEST_CASE(stored_subtree_hashes_give_the_roots_of_earlier_trees) {
    const auto tree = tree_of(0, 13);
    for (std::uint64_t leaves = 0; leaves < 30; ++leaves) {
        const auto front = tree.front(leaves);
        BOOST_TEST(front.has_value() == (leaves == 8 || leaves == 12 || leaves == 13), leaves);
        if (front) BOOST_TEST((front->root() == tree_of(0, leaves).root()));
    }
}

BOOST_AUTO_TEST_SUITE_END()

// The Merkle tree's hashes match RFC 6962, and each leaf has exactly one valid inclusion path.
#include "store/signing/tree.hpp"

#include <bit>
#include <boost/test/unit_test.hpp>
#include <format>
#include <ranges>
#include <span>

#include "common/text/concat.hpp"
#include "store/signing/audit_paths.hpp"

BOOST_AUTO_TEST_SUITE(merkle_tree)

using namespace anel::signing;
using namespace std::string_view_literals;

namespace {

std::string hex(const Hash& hash) {
    return anel::join(
        hash | std::views::transform([](auto byte) { return std::format("{:02x}", static_cast<unsigned>(byte)); }), "");
}

// The two definitions of RFC 6962, section 2.1, as they stand there.
Hash defined_root(std::span<const Hash> leaves) {
    if (leaves.size() == 1) return leaves[0];
    const auto left = std::bit_floor(leaves.size() - 1);
    return node_hash(defined_root(leaves.first(left)), defined_root(leaves.subspan(left)));
}
std::vector<Hash> defined_path(std::size_t index, std::span<const Hash> leaves) {
    if (leaves.size() == 1) return {};
    const auto left = std::bit_floor(leaves.size() - 1);
    auto path =
        index < left ? defined_path(index, leaves.first(left)) : defined_path(index - left, leaves.subspan(left));
    path.push_back(defined_root(index < left ? leaves.subspan(left) : leaves.first(left)));
    return path;
}

std::vector<Hash> some_leaves(std::size_t count) {
    std::vector<Hash> leaves;
    while (leaves.size() < count) leaves.push_back(leaf_hash(std::to_string(leaves.size())));
    return leaves;
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_certificate_transparency_test_vectors_give_their_known_roots) {
    const std::vector<std::pair<std::string_view, std::string>> known{
        {""sv, "6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d"},
        {"\x00"sv, "fac54203e7cc696cf0dfcb42c92a1d9dbaf70ad9e621f4bd8d98662f00e3c125"},
        {"\x10"sv, "aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77"},
        {"\x20\x21"sv, "d37ee418976dd95753c1c73862b9398fa2a2cf9b4ff0fdfe8b30cd95209614b7"},
        {"01"sv, "4e3bbb1f7b478dcfe71fb631631519a3bca12c9aefca1612bfce4c13a86264d4"},
        {"@ABC"sv, "76e67dadbcdf1e10e1b74ddc608abd2f98dfb16fbce75277b5232a127f2087ef"},
        {"PQRSTUVW"sv, "ddb89be403809e325750d3d263cd78929c2942b7942a34b77e122c9594a74c8c"},
        {"`abcdefghijklmno"sv, "5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328"}};
    Tree tree;
    BOOST_TEST(hex(tree.root()) == "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
    for (const auto& [leaf, root] : known) {
        tree.add(leaf_hash(leaf));
        BOOST_TEST(hex(tree.root()) == root);
    }
}

BOOST_AUTO_TEST_CASE(inclusion_paths_are_correct_from_any_starting_point) {
    for (std::size_t size = 1; size <= 18; ++size) {
        const auto leaves = some_leaves(size);
        for (std::size_t index = 0; index < size; ++index) {
            const auto path = defined_path(index, leaves);
            BOOST_REQUIRE(root_by_path(leaves[index], index, size, path) == defined_root(leaves));
            for (Tree start; start.size() <= index; start.add(leaves[start.size()])) {
                PathFinder finder{Tree::with_frontier(start.size(), start.frontier()).value(), index};
                for (const auto& leaf : std::span{leaves}.subspan(start.size())) finder.add(leaf);
                BOOST_REQUIRE(finder.path() == path);
            }
        }
    }
}

BOOST_AUTO_TEST_CASE(an_inclusion_path_is_invalid_if_its_index_or_length_changes) {
    for (std::size_t size = 2; size <= 13; ++size) {
        const auto leaves = some_leaves(size);
        const auto root = defined_root(leaves);
        for (std::size_t index = 0; index < size; ++index) {
            auto path = defined_path(index, leaves);
            for (std::size_t other = 0; other < 2 * size + 16; ++other) {
                BOOST_REQUIRE((root_by_path(leaves[index], other, size, path) == root) == (other == index));
            }
            path.push_back(root);
            BOOST_REQUIRE(!root_by_path(leaves[index], index, size, path));
            path.resize(path.size() - 2);
            BOOST_REQUIRE(!root_by_path(leaves[index], index, size, path));
        }
    }
}

BOOST_AUTO_TEST_CASE(a_tree_stores_one_hash_for_each_set_bit_of_its_size) {
    BOOST_TEST(Tree::with_frontier(13, some_leaves(3)).has_value());
    BOOST_TEST(!Tree::with_frontier(13, some_leaves(1)).has_value());
}

BOOST_AUTO_TEST_CASE(one_pass_finds_the_paths_of_any_leaves_after_any_start) {
    for (std::size_t size = 1; size <= 24; ++size) {
        const auto leaves = some_leaves(size);
        for (Tree start; start.size() < size; start.add(leaves[start.size()])) {
            const std::size_t step = 1 + start.size() % 3;
            AuditPaths tree{start};
            std::vector<std::vector<Hash>> expected;
            for (auto index = start.size(); index < size; ++index) {
                tree.add(leaves[index], index % step == 0);
                if (index % step == 0) expected.push_back(defined_path(index, leaves));
            }
            BOOST_TEST((tree.finish() == defined_root(leaves)));
            BOOST_TEST(std::ranges::equal(tree.paths(), expected));
        }
    }
}

BOOST_AUTO_TEST_SUITE_END()

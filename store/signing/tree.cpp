#include "store/signing/tree.hpp"

#include <algorithm>
#include <bit>

#include "common/base/assert.hpp"
#include "common/reading/erased_line.hpp"
#include "common/text/base64.hpp"

namespace anel::signing {

Hash leaf_hash(std::string_view leaf) {
    std::string kept;
    const auto erased = hash_of_erased(leaf);
    if (!erased || !append_from_base64(kept, *erased) || kept.size() != sizeof(Hash))
        return sha256({std::string_view{"\0", 1}, leaf});
    Hash hash;
    std::ranges::copy(kept, hash.begin());
    return hash;
}

Hash node_hash(const Hash& left, const Hash& right) {
    std::array<unsigned char, 1 + 2 * sizeof(Hash)> bytes{1};
    std::copy(right.begin(), right.end(), std::copy(left.begin(), left.end(), bytes.begin() + 1));
    return sha256({std::string_view{reinterpret_cast<const char*>(bytes.data()), bytes.size()}});
}

std::optional<Tree> Tree::with_frontier(std::uint64_t size, std::vector<Hash> frontier) {
    if (frontier.size() != static_cast<std::size_t>(std::popcount(size))) return std::nullopt;
    Tree tree;
    tree.size_ = size;
    tree.frontier_ = std::move(frontier);
    return tree;
}

void Tree::add(Hash leaf) {
    // Merge subtrees of equal size, like carries in binary addition.
    for (std::uint64_t full = size_++; full % 2 == 1; full /= 2) {
        leaf = node_hash(frontier_.back(), leaf);
        frontier_.pop_back();
    }
    frontier_.push_back(leaf);
}

Hash Tree::root() const {
    if (frontier_.empty()) return sha256({});
    Hash hash = frontier_.back();
    for (auto left = frontier_.rbegin() + 1; left != frontier_.rend(); ++left) hash = node_hash(*left, hash);
    return hash;
}

std::optional<Tree> Tree::front(std::uint64_t leaves) const {
    if (leaves == 0 || size_ >> std::countr_zero(leaves) != leaves >> std::countr_zero(leaves)) return std::nullopt;
    return with_frontier(leaves, {frontier_.begin(), frontier_.begin() + std::popcount(leaves)});
}

bool Tree::contradicts(const Tree& other) const {
    // Each set bit in a tree's size corresponds to one subtree in its frontier. Compare the subtrees for the leading
    // bits that are the same in both sizes, because those subtrees cover the same leaves.
    const auto below = std::bit_width(size_ ^ other.size_);
    const auto shared = below < 64 ? std::popcount(size_ >> below) : 0;
    return !std::equal(frontier_.begin(), frontier_.begin() + shared, other.frontier_.begin());
}

// The highest bit in which two indexes differ is the height at which their paths to the root meet.
std::size_t PathFinder::height_of(std::uint64_t leaf) const {
    return static_cast<std::size_t>(63 - std::countl_zero(leaf ^ index_));
}

void PathFinder::add(const Hash& leaf) {
    if (size_ < index_) left_.add(leaf);
    if (size_ > index_) right_.at(height_of(size_)).add(leaf);
    ++size_;
}

std::uint64_t PathFinder::end_of_subtree(std::uint64_t leaf) const {
    ANEL_ASSERT(leaf > index_);
    return ((leaf >> height_of(leaf)) + 1) << height_of(leaf);
}

void PathFinder::skip_to(const Tree& tree) {
    ANEL_ASSERT(tree.size() >= size_);
    ANEL_ASSERT(tree.size() < end_of_subtree(size_));
    // For example, the subtree of leaves 8 to 15 has 5 leaves in a tree of 13. They are the frontier's last two hashes.
    const std::size_t height = height_of(size_);
    const std::uint64_t leaves = tree.size() % (std::uint64_t{1} << height);
    const auto& hashes = tree.frontier();
    right_.at(height) = *Tree::with_frontier(leaves, {hashes.end() - std::popcount(leaves), hashes.end()});
    size_ = tree.size();
}

std::vector<Hash> PathFinder::path() const {
    ANEL_ASSERT(left_.size() == index_ && size_ > index_);
    std::vector<Hash> siblings;
    auto left = left_.frontier().rbegin();
    for (std::size_t height = 0; height < right_.size(); ++height) {
        if ((index_ >> height) % 2 == 1) siblings.push_back(*left++);
        else if (right_[height].size() > 0) siblings.push_back(right_[height].root());
    }
    return siblings;
}

std::optional<Hash> root_by_path(Hash leaf, std::uint64_t index, std::uint64_t size, const std::vector<Hash>& path) {
    if (index >= size) return std::nullopt;
    auto sibling = path.begin();
    for (std::uint64_t last = size - 1; last > 0; index /= 2, last /= 2) {
        if (index == last && index % 2 == 0) continue;  // no right sibling at this height
        if (sibling == path.end()) return std::nullopt;
        leaf = index % 2 == 1 ? node_hash(*sibling, leaf) : node_hash(leaf, *sibling);
        ++sibling;
    }
    return sibling == path.end() ? std::optional{leaf} : std::nullopt;
}

}  // namespace anel::signing

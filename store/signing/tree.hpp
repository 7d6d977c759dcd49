// The hash tree of RFC 6962, section 2.1, with one leaf for each message.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/hash/sha256.hpp"
#include "common/reading/source.hpp"

namespace anel::signing {

using Hash = Sha256;

/// A leaf is a message as it appears in the output: one line in `jsonl`, two in `classic`, with their line feeds.
/// An erased line has the hash that it carries.
[[nodiscard]] Hash leaf_hash(std::string_view leaf);
[[nodiscard]] Hash node_hash(const Hash& left, const Hash& right);

/// A tree represented only by its frontier: the roots of its full subtrees, largest first. That is enough to add leaves
/// and to compute the root. For example, a tree of 13 leaves has a frontier of three hashes: those of the first 8
/// leaves, of the next 4, and of the last one.
class Tree {
public:
    /// Returns nullopt if the frontier has the wrong length for this size.
    [[nodiscard]] static std::optional<Tree> with_frontier(std::uint64_t size, std::vector<Hash> frontier);

    void add(Hash leaf);
    [[nodiscard]] std::uint64_t size() const { return size_; }
    [[nodiscard]] const std::vector<Hash>& frontier() const { return frontier_; }
    [[nodiscard]] Hash root() const;
    /// Returns the tree as it was when its size was `leaves`. Returns nullopt if that would require splitting one of
    /// the frontier's subtrees.
    [[nodiscard]] std::optional<Tree> front(std::uint64_t leaves) const;
    /// Whether the two frontiers have different roots for the same subtree.
    [[nodiscard]] bool contradicts(const Tree& other) const;

private:
    std::uint64_t size_ = 0;
    std::vector<Hash> frontier_;
};

/// Computes the audit path of one leaf (RFC 6962, section 2.1.1) as leaves are added in order. The caller does not have
/// to start at the first leaf. It can start from any tree that ends before the target leaf, because that tree's
/// frontier summarizes all earlier leaves. After the target, a frontier can likewise replace most leaves of a subtree.
class PathFinder {
public:
    /// @param start  a tree with at most `index` leaves
    /// @param index  the zero-based index of the target leaf
    PathFinder(Tree start, std::uint64_t index) : left_{std::move(start)}, index_{index}, size_{left_.size()} {}

    void add(const Hash& leaf);
    /// The number of leaves that were added or skipped.
    [[nodiscard]] std::uint64_t size() const { return size_; }
    /// Returns the size at which the path's subtree with this leaf is complete. The leaf must come after the target.
    [[nodiscard]] std::uint64_t end_of_subtree(std::uint64_t leaf) const;
    /// Skips the leaves from size() to the end of `tree`. The target must have been added, and `tree` must end before
    /// end_of_subtree(size()). A complete subtree is of no use, because a frontier merges it with its left sibling.
    void skip_to(const Tree& tree);
    /// Returns the path in the tree of all leaves added so far, which must include the target. The leaf's sibling comes
    /// first.
    [[nodiscard]] std::vector<Hash> path() const;

private:
    [[nodiscard]] std::size_t height_of(std::uint64_t leaf) const;

    Tree left_;
    std::array<Tree, 64> right_;  ///< the subtrees to the right of the target leaf, indexed by height
    std::uint64_t index_;
    std::uint64_t size_;
};

/// Computes the root from an audit path. Returns nullopt if the path does not fit this index and tree size.
[[nodiscard]] std::optional<Hash> root_by_path(Hash leaf, std::uint64_t index, std::uint64_t size,
                                               const std::vector<Hash>& path);

}  // namespace anel::signing

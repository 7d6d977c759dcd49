// Computes the audit paths of many leaves in one pass, with no more hashing than the root alone needs.
#pragma once

#include <span>
#include <vector>

#include "store/signing/tree.hpp"

namespace anel::signing {

class AuditPaths {
public:
    /// @param start  a tree that ends before the first wanted leaf
    explicit AuditPaths(const Tree& start);

    void add(const Hash& leaf, bool is_wanted);
    [[nodiscard]] std::uint64_t size() const { return size_; }
    /// Returns the root of the tree, which must not be empty. No leaf may be added afterwards.
    [[nodiscard]] Hash finish();
    /// The paths of the wanted leaves, in order. They are complete after finish().
    [[nodiscard]] std::span<const std::vector<Hash>> paths() const { return paths_; }

private:
    struct Subtree {
        Hash root;
        std::size_t first_path;  ///< its wanted leaves have the paths from here to those of the next subtree
    };
    void join_last_two();

    std::uint64_t size_;
    std::vector<Subtree> frontier_;
    std::vector<std::vector<Hash>> paths_;
};

inline AuditPaths::AuditPaths(const Tree& start) : size_{start.size()} {
    for (const auto& root : start.frontier()) frontier_.push_back({root, 0});
}

inline void AuditPaths::add(const Hash& leaf, bool is_wanted) {
    frontier_.push_back({leaf, paths_.size()});
    if (is_wanted) paths_.emplace_back();
    for (std::uint64_t full = size_++; full % 2 == 1; full /= 2) join_last_two();
}

inline Hash AuditPaths::finish() {
    while (frontier_.size() > 1) join_last_two();
    return frontier_.front().root;
}

inline void AuditPaths::join_last_two() {
    const Subtree right = frontier_.back();
    frontier_.pop_back();
    Subtree& left = frontier_.back();
    for (auto path = left.first_path; path < paths_.size(); ++path)
        paths_[path].push_back(path < right.first_path ? right.root : left.root);
    left.root = node_hash(left.root, right.root);
}

}  // namespace anel::signing

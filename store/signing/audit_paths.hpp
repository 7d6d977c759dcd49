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

}  // namespace anel::signing

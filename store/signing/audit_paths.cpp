#include "store/signing/audit_paths.hpp"

namespace anel::signing {

AuditPaths::AuditPaths(const Tree& start) : size_{start.size()} {
    for (const auto& root : start.frontier()) frontier_.push_back({root, 0});
}

void AuditPaths::add(const Hash& leaf, bool is_wanted) {
    frontier_.push_back({leaf, paths_.size()});
    if (is_wanted) paths_.emplace_back();
    for (std::uint64_t full = size_++; full % 2 == 1; full /= 2) join_last_two();
}

Hash AuditPaths::finish() {
    while (frontier_.size() > 1) join_last_two();
    return frontier_.front().root;
}

void AuditPaths::join_last_two() {
    const Subtree right = frontier_.back();
    frontier_.pop_back();
    Subtree& left = frontier_.back();
    for (auto path = left.first_path; path < paths_.size(); ++path)
        paths_[path].push_back(path < right.first_path ? right.root : left.root);
    left.root = node_hash(left.root, right.root);
}

}  // namespace anel::signing

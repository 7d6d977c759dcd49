#include "store/signing/head_list.hpp"

#include <format>
#include <iterator>

#include "store/signing/heads_folder.hpp"

namespace anel::signing {
namespace {

Sequence last_leaf(const Origin& origin, std::uint64_t size) { return {origin.first.value + size - 1}; }

}  // namespace

Result<HeadList> HeadList::open(const std::filesystem::path& heads) {
    HeadList list;
    list.folder_ = heads;
    for (const auto& path : ANEL_TRY(list_heads(heads))) {
        if (const auto last = last_by_name(path)) list.permanent_.emplace(*last, path);
        if (path == heads || path == heads / newest_head_name) list.newest_ = path;
    }
    return list;
}

Result<std::optional<Head>> HeadList::covering(Sequence wanted) const {
    const auto after = permanent_.lower_bound(wanted);
    const auto path = after != permanent_.end() ? after->second : newest_;
    if (!path) return std::nullopt;
    auto head = ANEL_TRY(read_head(*path, nullptr));
    if (wanted > head.last()) return std::nullopt;
    if (wanted >= head.origin.first) return head;
    return failure(ErrorCode::malformed,
                   std::format("sequence {} was never signed: the signatures in {} start at sequence {}", wanted.value,
                               folder_.string(), head.origin.first.value));
}

std::optional<Tree> HeadList::tree_between(const Origin& origin, std::uint64_t above, std::uint64_t below) const {
    for (auto one = std::make_reverse_iterator(permanent_.lower_bound(last_leaf(origin, below)));
         one != permanent_.rend() && one->first > last_leaf(origin, above); ++one) {
        const auto head = read_head(one->second, nullptr);
        if (!head || head->origin != origin || head->last() != one->first) continue;
        if (auto tree = read_tree(one->second, *head)) return tree;
    }
    return std::nullopt;
}

bool HeadList::has_size_between(const Origin& origin, std::uint64_t above, std::uint64_t below) const {
    const auto next = permanent_.upper_bound(last_leaf(origin, above));
    return next != permanent_.end() && next->first < last_leaf(origin, below);
}

}  // namespace anel::signing

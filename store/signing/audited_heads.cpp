#include "store/signing/audited_heads.hpp"

#include <algorithm>
#include <format>
#include <iterator>
#include <utility>

#include "common/text/plural.hpp"
#include "store/signing/heads_folder.hpp"

namespace anel::signing {
namespace {

/// Reports contradictions between heads that can be detected without their messages.
/// @param found  sorted by size, ascending
void compare_heads(const std::vector<HeadFile>& found, HeadsReport& report) {
    const HeadFile* later = nullptr;
    std::optional<Tree> tree;  // the tree of `later`
    for (auto one = found.rbegin(); one != found.rend(); ++one) {
        const auto report_roots = [&](const HeadFile& other) {
            report.refused.push_back(std::format("{} and {} have different root hashes for the same {}",
                                                 one->path.string(), other.path.string(),
                                                 plural(one->head.size, "message")));
        };
        auto own = read_tree(one->path, one->head);
        const auto front = tree ? tree->front(one->head.size) : std::nullopt;
        if (one != found.rbegin() && std::prev(one)->head.size == one->head.size) {
            if (std::prev(one)->head.root != one->head.root) report_roots(*std::prev(one));
        } else if (front && front->root() != one->head.root) {
            report_roots(*later);
        } else if (own && tree && own->contradicts(*tree)) {
            report.refused.push_back(
                std::format("the signed heads {} and {} contradict each other, so they come from different histories",
                            one->path.string(), later->path.string()));
        }
        if (own) {
            tree = std::move(own);
            later = &*one;
        }
    }
}

}  // namespace

Result<std::vector<HeadFile>> read_heads(const std::filesystem::path& heads, const PublicKey* key,
                                         HeadsReport& report) {
    std::vector<HeadFile> found;
    // A running signer may add heads at any time. Read its newest head before listing the folder, so the listing is
    // guaranteed to include all earlier heads.
    const auto newest = read_head(heads / newest_head_name, key);
    const auto paths = ANEL_TRY(list_heads(heads));
    for (const auto& path : paths) {
        auto head = newest && path == heads / newest_head_name ? newest : read_head(path, key);
        if (!head) {
            report.refused.push_back(head.error().message());
        } else if (!found.empty() && head->origin != found.front().head.origin) {
            report.refused.push_back(
                std::format("the signed heads {} and {} belong to different trees, because the signer started over",
                            found.front().path.string(), path.string()));
        } else {
            found.push_back({path, std::move(*head)});
        }
    }
    std::ranges::stable_sort(found, {}, [](const HeadFile& file) { return file.head.size; });
    compare_heads(found, report);
    if (paths.empty()) report.refused.push_back(std::format("{} contains no signed heads", heads.string()));
    if (!found.empty()) report.newest = found.back().head;
    report.heads = found.size();
    return found;
}

bool is_signers_own(const std::filesystem::path& path) {
    const auto month = path.parent_path().filename().string();
    return last_by_name(path) && month.size() == 7 && month.find_first_not_of("0123456789") == 4 && month[4] == '-';
}

}  // namespace anel::signing

#include "programs/anel/send/follow/identity.hpp"

#include <algorithm>
#include <functional>
#include <tuple>

namespace anel::command {
namespace {

/// Pairings are ranked by the number of leading path components in common. A file that is already open, or is still at
/// its saved path, outranks all other matches.
constexpr std::size_t rank_of_open_file = SIZE_MAX;
constexpr std::size_t rank_of_unmoved_file = SIZE_MAX - 1;

std::size_t common_components(const std::filesystem::path& one, const std::filesystem::path& other) {
    const auto end = std::mismatch(one.begin(), one.end(), other.begin(), other.end()).first;
    return static_cast<std::size_t>(std::distance(one.begin(), end));
}

}  // namespace

std::map<FileId, std::uint64_t> identify_files(const LogListing& listing, const FileEntries& entries,
                                               const std::map<std::uint64_t, FollowedFile>& followed) {
    std::map<FileId, const LogFile*> listed;
    for (const auto& file : listing.files) listed[file.id()] = &file;

    std::vector<std::tuple<std::size_t, std::uint64_t, FileId>> pairings;
    for (const auto& [key, entry] : entries.all()) {
        const auto first = listed.lower_bound({entry.identity.inode, entry.identity.created_ns, 0});
        const auto last = listed.upper_bound({entry.identity.inode, entry.identity.created_ns, UINT64_MAX});
        if (entry.is_overwritten || first == last) continue;
        if (const auto open = followed.find(key); open != followed.end() && open->second.handle.valid()) {
            pairings.emplace_back(rank_of_open_file, key, open->second.file.id());
            continue;
        }
        LogFile saved{path_of(entry)};
        const auto is_found = saved.stat();
        if (is_found.value_or(false) && saved.identity == entry.identity) {
            pairings.emplace_back(rank_of_unmoved_file, key, saved.id());
            continue;
        }
        for (auto next = first; next != last; ++next) {
            const auto& path = next->second->path;
            // If the saved path could not be checked, accept matches only in the same folder. The file may still be
            // there, and a match elsewhere may be a clone.
            if (is_found.has_value() || path.parent_path() == saved.path.parent_path())
                pairings.emplace_back(common_components(path, saved.path), key, next->first);
        }
    }

    std::ranges::sort(pairings, std::greater{});
    std::map<FileId, std::uint64_t> keys;
    std::set<std::uint64_t> assigned;
    for (const auto& [rank, key, id] : pairings) {
        if (listed.contains(id) && !keys.contains(id) && assigned.insert(key).second) keys[id] = key;
    }
    return keys;
}

}  // namespace anel::command

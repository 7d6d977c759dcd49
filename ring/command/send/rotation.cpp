#include "ring/command/send/rotation.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/lines.hpp"

namespace anel::command {

std::optional<std::string> missing_number(const SendState& state, const LogListing& listing) {
    constexpr std::uint64_t rotations_max = 1000;  // a higher number is a date
    const auto* newest = state.files.empty() ? nullptr : listing.find(state.files.back().identity);
    const auto prefix = listing.live_name + ".";
    if (newest == nullptr || !newest->name.starts_with(prefix)) return std::nullopt;
    const auto number = parse_number(newest->name.substr(prefix.size())).value_or(0);
    for (std::uint64_t lower = 1; lower < number && number <= rotations_max; ++lower) {
        const auto name = prefix + std::to_string(lower);
        if (std::ranges::count(listing.files, name, &LogFile::name) == 0) return name;
    }
    return std::nullopt;
}

bool is_counted(const SendState& state, const LogFile& file) {
    return std::ranges::any_of(state.files, [&](const auto& one) { return same_file(one.identity, file.identity); });
}

bool is_passed_over(const SendState& state, const LogFile& file) {
    return file.kinship != Kinship::live && std::ranges::count(state.passed_over, file.mark()) > 0;
}

FoundRotation find_rotation(const SendState& state, const KnownFiles& known, LogListing& listing) {
    auto& files = listing.files;
    const auto* live = !files.empty() && files.back().kinship == Kinship::live ? &files.back() : nullptr;
    const auto* newest = listing.find(known.newest);
    const bool is_rotated = live == nullptr || !is_counted(state, *live);
    const bool was_away = !listing.begun;

    // Whether a file that is passed over may have lines that no other file has.
    const auto is_doubtful = [&](const LogFile& file) {
        const bool is_plain = file.kinship == Kinship::rotated;
        if (!state.looked) return false;
        if (is_rotated)
            return is_plain || (was_away && file.written_ns > (newest ? newest->written_ns : known.newest.created_ns));
        // A truncation cannot be seen in a file of which nothing was read. Only its copy tells of it.
        const bool is_blind = known.newest_is_unread && file.bytes + live->bytes > 0;
        return is_plain ? was_away || is_blind : was_away && is_blind;
    };

    // No more files have had the name than the kernel has told. The surplus are copies, as `renamecopy` makes them.
    const auto most = listing.begun.value_or(files.size());
    FoundRotation rotation;
    for (auto file = files.rbegin(); file != files.rend(); ++file) {
        if (file->kinship == Kinship::none || is_counted(state, *file)) continue;
        // An old file that somebody has unpacked or put back was written before the newest one was made.
        const bool may_follow = state.looked && is_rotated && !known.copied &&
                                file->written_ns >= known.newest.created_ns && rotation.to_read.size() < most;
        const bool is_new = !is_passed_over(state, *file);
        const bool is_live_too = live != nullptr && file->identity == live->identity;  // a hard link
        if (&*file == live || (is_new && may_follow && file->kinship == Kinship::rotated && !is_live_too)) {
            rotation.to_read.insert(rotation.to_read.begin(), &*file);
        } else if (!is_live_too) {
            rotation.passed_over.push_back(file->mark());
            if (is_new && is_doubtful(*file)) rotation.doubts.push_back(file->name + " has appeared, and is not read");
        }
    }

    if (listing.begun && *listing.begun > rotation.to_read.size()) {
        rotation.doubts.push_back(fmt::format("{} of the files that had the name {} went away before they were opened",
                                              *listing.begun - rotation.to_read.size(), listing.live_name));
    }
    const bool still_counted = !state.files.empty() && state.files.back().identity == known.newest;
    if (!was_away || !still_counted || rotation.to_read.empty()) return rotation;
    if (const auto missing = missing_number(state, listing)) rotation.doubts.push_back(*missing + " is not there");
    if (newest == nullptr || newest->kinship == Kinship::none) {
        rotation.doubts.push_back(fmt::format(
            "the last file of {} has got a name that does not tell whether others came after it", listing.live_name));
    }
    return rotation;
}

}  // namespace anel::command

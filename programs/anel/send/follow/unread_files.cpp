#include "programs/anel/send/follow/unread_files.hpp"

#include <algorithm>
#include <format>

#include "programs/anel/send/follow/log_names.hpp"

namespace anel::command {
namespace {

/// Returns advice on how to follow this file. If the file has a standard rotation name, the advice includes a pattern.
/// The pattern contains no `*`, so it cannot match unrelated files.
std::string advice_for(const LogFile& file) {
    const auto name = file.path.filename().string();
    if (!is_rotation_of(name, file.log) || escaped_for_state(file.path.native()) != file.path.native() ||
        file.path.native().find('\'') != name.npos)
        return "add another --follow for it";
    const std::filesystem::path folder = literal_pattern(file.path.parent_path().native());
    return std::format("add --follow '{}'", (folder / pattern_for(name, file.log)).string());
}

}  // namespace

/// Ignores archives in unsupported formats, because following them would only cause an error.
bool UnreadFiles::is_unread(const LogFile& file) const {
    const auto suffix = file.path.extension();
    const auto is_suffix = [&](const char* other) { return suffix == other; };
    return !file.is_of_log() && !files_.is_known(file) && file.stamp.bytes > 0 &&
           std::ranges::none_of(std::array{".xz", ".bz2", ".lz4", ".lz", ".zip"}, is_suffix);
}

void UnreadFiles::check(std::chrono::milliseconds grace) {
    std::set<std::uint64_t> renamed;
    for (const auto& [key, file] : files_.all()) {
        if (!file.is_listed || file.file.is_of_log()) continue;
        renamed.insert(key);
        if (!renamed_.contains(key) && !state_.files.at(key).finished) check_siblings(file.file);
    }
    renamed_ = std::move(renamed);

    std::map<std::string, FollowTime> related;
    std::map<std::string, std::vector<std::string>> by_advice;
    for (const auto& file : files_.listing().files) {
        if (file.role != Role::related) continue;
        const auto known = related_since_.find(file.path);
        auto& since = related[file.path] = known != related_since_.end() ? known->second : context_.now();
        if (since == never || context_.now() - since < grace || !is_unread(file)) continue;
        since = never;
        by_advice[advice_for(file)].push_back(file.path);
    }
    related_since_ = std::move(related);
    for (const auto& [advice, paths] : by_advice) {
        const auto more = paths.size() > 1 ? std::format(" (and {} more)", paths.size() - 1) : "";
        context_.warn(std::format("{}{} is not being followed; if it belongs to this log, {}", std::ranges::min(paths),
                                  more, advice));
    }
}

/// Called when a followed file is renamed to an unrecognized name. Looks for newer, unread files with similar names.
void UnreadFiles::check_siblings(const LogFile& renamed) {
    for (const auto& file : files_.listing().files) {
        if (file.log != renamed.log || file.path.parent_path() != renamed.path.parent_path() || !is_unread(file) ||
            !is_older(renamed, file) || !differs_only_in_digits(file.path.native(), renamed.path.native()))
            continue;
        return files_.report_loss(std::format("{} is newer than {}, but is not being followed; to send it, {}",
                                              file.path.string(), renamed.path.string(), advice_for(file)));
    }
}

std::optional<Error> UnreadFiles::unread_successor() const {
    std::uint64_t last_write_ns = 0;
    for (const auto& file : files_.listing().files) {
        if (file.is_of_log()) last_write_ns = std::max(last_write_ns, file.stamp.written_ns);
    }
    for (const auto& file : files_.listing().files) {
        if (file.role != Role::related || !is_unread(file) || file.created_ns <= last_write_ns ||
            !differs_only_in_digits(file.path.filename().native(), file.log))
            continue;
        return Error{ErrorCode::io_failed,
                     std::format("the log appears to continue in {}, which was not read", file.path.string()),
                     "give --follow a pattern that matches all files of this log, and no others"};
    }
    return std::nullopt;
}

}  // namespace anel::command

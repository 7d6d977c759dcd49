#include "ring/tools/send/follow/first_scan.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace anel::command {
namespace {

/// The user may add a pattern, or change one. But an id must not pass to another log by mistake.
bool is_same_log(const LogListing& listing, const SendOptions& options, const SendState& state) {
    const auto is_known = [&](const LogFile& file) {
        return std::ranges::any_of(state.files.all(), [&](const auto& one) {
            return one.second.identity == file.identity || one.second.name == escaped_for_state(file.path.native());
        });
    };
    const auto was_named = [&](const std::string& name) {
        const auto file = escaped_for_state(std::filesystem::path{name}.filename().native());
        return (state.names + " ").find("/" + file + " ") != std::string::npos ||
               (" " + state.names + " ").find(" " + file + " ") != std::string::npos;
    };
    return std::ranges::any_of(options.follow, was_named) || std::ranges::any_of(listing.files, is_known);
}

/// Old files that a new pattern matches are sent after all. Files that are no longer named are neither read nor missed.
void change_names(const LogListing& listing, SendState& state) {
    std::map<std::uint64_t, const LogFile*> by_inode;
    for (const auto& file : listing.files) by_inode[file.identity.inode] = &file;
    for (auto next = state.files.all().begin(); next != state.files.all().end();) {
        const auto key = next->first;
        const auto& known = next++->second;
        const auto listed = by_inode.find(known.identity.inode);
        if (listed != by_inode.end() && listed->second->identity == known.identity) {
            const bool is_unsent = known.is_skipped && known.seen_bytes == 0;
            if (is_unsent && listed->second->is_named()) state.files.erase(key);
        } else if (LogFile there{path_of(known)}; there.stat().value_or(false) && there.identity == known.identity) {
            state.files.change(key).identity = {};
            state.files.change(key).finished = true;
        }
    }
}

/// `--restart-at N` counts in the newest file, and leaves the older ones out.
Result<void> skip_lines(LogFiles& files, const SendOptions& options, SendState& state) {
    if (state.skip_lines == 0) return {};
    std::vector<FollowedFile*> order;
    for (auto& [key, file] : files.all()) {
        if (files.is_new(file)) order.push_back(&file);
    }
    if (order.empty()) {
        return refuse_to_guess(
            fmt::format("--restart-at has named a line, but {} is not there", fmt::join(options.follow, " or ")), "",
            "--restart-at 1 waits for the file");
    }
    std::ranges::sort(order, [&](const auto* one, const auto* other) { return files.is_read_earlier(*one, *other); });
    std::uint64_t started = 0;
    for (auto* file : order) {
        if (!ANEL_TRY(files.open(*file))) return failure(ErrorCode::io_failed, file->name() + " has just been rotated");
        while (file->zeros_from) ANEL_TRY(files.measure(*file));
        auto reader = ANEL_TRY(files.text_of(*file));
        reader.limit_to(file->text_bytes);
        if (file == order.back()) ANEL_TRY(skip_named_lines(reader, state, file->key));
        else ANEL_TRY(reader.pass_bytes(UINT64_MAX));
        auto& entry = state.files.change(file->key);
        count_up_to(reader.position(), entry);
        entry.fingerprint = reader.fingerprint();
        entry.started_ns = ++started;
        entry.finished = file != order.back();
    }
    return {};
}

}  // namespace

Result<void> adopt_names(LogFiles& files, const SendOptions& options, SendState& state, const FollowContext& context) {
    const auto names = escaped_for_state(fmt::format("{}", fmt::join(options.follow, " ")));
    if (state.names == names) return {};
    const auto listing = LogFolders{options.follow, context.state_file}.list(Role::rotated);
    if (!state.names.empty() && is_same_log(listing, options, state)) {
        change_names(listing, state);
    } else if (state.names.empty() || state.is_unused()) {
        while (!state.files.all().empty()) state.files.erase(state.files.next_key() - 1);
        files.scan_first();
        ANEL_TRY(skip_lines(files, options, state));
    } else {
        return refuse_to_guess(
            fmt::format("client id '{}' has sent with --follow {}, and none of those files is named now",
                        state.client_id, state.names),
            "give each log its own --id", "--restart-at 1 sends all of this log");
    }
    state.names = names;
    return {};
}

}  // namespace anel::command

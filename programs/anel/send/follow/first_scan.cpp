#include "programs/anel/send/follow/first_scan.hpp"

#include <algorithm>
#include <format>

#include "common/text/concat.hpp"
#include "programs/anel/send/follow/identity.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

/// Returns whether the new `--follow` arguments have a file or a name in common with the saved state. This check lets
/// the user change patterns, but catches accidental reuse of a client id for a different log.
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

/// Updates the state after the `--follow` arguments have changed. Previously skipped files are sent if a new pattern
/// matches them. Files that are no longer selected are not read, and their deletion is not reported.
void change_names(const LogListing& listing, SendState& state) {
    const auto keys = identify_files(listing, state.files, {});
    std::set<FileId> listed;
    std::set<std::uint64_t> named;
    for (const auto& file : listing.files) {
        listed.insert(file.id());
        if (file.is_named() && keys.contains(file.id())) named.insert(keys.at(file.id()));
    }
    for (auto next = state.files.all().begin(); next != state.files.all().end();) {
        const auto key = next->first;
        const auto& known = next++->second;
        LogFile saved{path_of(known)};
        // If an error may have kept the file out of the listing, assume that the file is still selected.
        if (named.contains(key) || listing.may_hide(saved.path)) {
            if (known.is_skipped && known.seen_bytes == 0) state.files.erase(key);
        } else if (saved.stat().value_or(false) && saved.identity == known.identity && !listed.contains(saved.id())) {
            state.files.change(key).identity = {};
            state.files.change(key).finished = true;
        }
    }
}

/// Applies `--restart-at N` to the newest file, and skips all older files.
Result<void> skip_lines(LogFiles& files, const SendOptions& options, SendState& state) {
    if (state.skip_lines == 0) return {};
    // An incomplete listing may lack the newest file, and we would then skip lines in the wrong one.
    if (const auto& errors = files.listing().errors; !errors.empty())
        return failure(ErrorCode::io_failed, printable(errors.begin()->second.message()));
    std::vector<FollowedFile*> order;
    for (auto& [key, file] : files.all()) {
        if (files.is_new(file)) order.push_back(&file);
    }
    if (order.empty()) {
        return refuse_to_guess(
            std::format("--restart-at specifies a line, but {} does not exist", join(options.follow, " or ")), "",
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
    const auto names = escaped_for_state(join(options.follow, " "));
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
            std::format("client id '{}' was last used with --follow {}, but this command selects none of those files",
                        state.client_id, state.names),
            "give each log its own --id", "--restart-at 1 sends all of this log");
    }
    state.names = names;
    return {};
}

}  // namespace anel::command

#include "features/reading/commands/mirror/mirror.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include <cstdio>
#include "common/base/format_version.hpp"
#include "common/files/durable_file.hpp"
#include "common/files/privilege.hpp"
#include "common/files/state_lock.hpp"
#include "common/text/lines.hpp"

namespace anel::command {
namespace {

constexpr TextFormat state_format{"mirror", 1};
constexpr std::uint64_t chunk_bytes = 1024 * 1024;
constexpr std::uint64_t update_bytes_max = 64 * chunk_bytes;
/// Save the state after about this many bytes, to limit how much must be compared again after a restart.
constexpr std::uint64_t unsaved_bytes_max = 4 * chunk_bytes;

tl::unexpected<Error> refuse_target(const std::filesystem::path& target, std::string_view why) {
    return failure(ErrorCode::bad_configuration, fmt::format("{}: {}", target.string(), why));
}

}  // namespace

Mirror::Mirror(const std::filesystem::path& folder, std::filesystem::path target, Descriptor locked, Warn warn)
    : reader_{folder}, path_{std::move(target)}, target_{std::move(locked)}, warn_{std::move(warn)} {}

Result<std::unique_ptr<Mirror>> Mirror::open(const std::filesystem::path& folder, const std::filesystem::path& target,
                                             Warn warn) {
    restrict_umask_to(folder);
    ANEL_TRY(add_target_folder(target));
    const AsCaller caller;
    if (const auto error = make_durable_folder(target)) return refuse_target(target, error.message());
    Descriptor locked{open_at(AT_FDCWD, target.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!locked.valid() || ::faccessat(locked.get(), ".", W_OK, AT_EACCESS) != 0) {
        return refuse_target(target, fmt::format("uid {} cannot write there: {}", ::geteuid(), std::strerror(errno)));
    }
    if (std::error_code ignored; std::filesystem::equivalent(folder, target, ignored)) {
        return refuse_target(target, "this is the data folder itself; specify a different folder for the mirror");
    }
    std::unique_ptr<Mirror> mirror{new Mirror{folder, target, std::move(locked), std::move(warn)}};
    ANEL_TRY(mirror->check_target());
    if (const auto why =
            lock_state(mirror->target_.get(), target, "another anel mirror is using this folder", WithoutLocks::warn))
        return refuse_target(target, *why);
    mirror->state_ = ANEL_TRY(mirror->load());
    return mirror;
}

Result<void> Mirror::check_target() const {
    const AsCaller caller;
    const auto own = ANEL_TRY(status_of(target_.get(), path_.native()));
    if (!status_if_same(AT_FDCWD, path_.c_str(), own.inode))
        return refuse_target(path_, "the folder was removed or replaced");
    if (!ANEL_TRY(is_named(target_.get(), fmt::format("{}/ledger", ledger_folder)))) return {};
    return refuse_target(path_, "this folder has a ledger of its own; specify a different folder for the mirror");
}

Result<std::optional<Mirror::State>> Mirror::load() {
    const Descriptor file{open_at(target_.get(), mirror_state_name, O_RDONLY | O_NONBLOCK | O_CLOEXEC)};
    std::array<std::byte, 128> bytes{};
    auto text = as_text(bytes).substr(0, read_at(file.get(), bytes, 0, mirror_state_name).value_or(0));
    if (!ANEL_TRY(state_format.take_first_line(text, (path_ / mirror_state_name).string()))) return std::nullopt;
    const auto cursor = parse_cursor(take_until(' ', text));
    const auto number = parse_number(take_until(' ', text));
    const auto right = parse_number(take_until('\n', text));
    if (!cursor || number.value_or(0) == 0 || !right) return std::nullopt;
    saved_bytes_ = *right;
    return State{*cursor, *number, *right};
}

Result<void> Mirror::save() {
    const AsCaller caller;
    if (state_ && state_->bytes > 0) ANEL_TRY(sync(output_name));
    const auto text = state_ ? fmt::format("{} {} {}\n", to_text(state_->cursor), state_->file, state_->bytes) : "";
    ANEL_TRY(replace_file(path_ / mirror_state_name, state_format.first_line() + text));
    saved_bytes_ = state_ ? state_->bytes : 0;
    return {};
}

Result<void> Mirror::sync(const std::string& name) {
    const AsCaller caller;
    const Descriptor file{open_at(target_.get(), name.c_str(), O_RDONLY | O_CLOEXEC)};
    if (file.valid() && sys::fsync(file.get()) == 0) return {};
    return io_failure("sync " + (path_ / name).string(), errno);
}

ReadResult<bool> Mirror::update() {
    ANEL_TRY(check_target());
    const auto bounds = ANEL_TRY(reader_.find({}));
    const auto text_end = ANEL_TRY(reader_.text_end());
    if (!text_end)
        return read_failure(ReadFault::no_ledger, "the output is not ready, because no node has recovered it yet");
    // Sync the source first, so that a power loss cannot leave the mirror with text that the source lacks.
    ANEL_TRY(reader_.make_durable_here());
    if (!ANEL_TRY(has_same_history())) ANEL_TRY(set_aside("is not a copy of this ledger"));
    const auto cursor = ANEL_TRY(reader_.read({bounds.ledger, reader_.end()}, 0)).next;
    const auto oldest = ANEL_TRY(reader_.output().first_kept()).number;
    if (!state_) {
        state_ = {cursor, oldest, 0};
        const auto saved = save();
        if (!saved) state_.reset();  // nothing may be copied until the state is saved, so retry next time
        ANEL_TRY(saved);
    }
    state_->cursor = cursor;
    ANEL_TRY(remove_before(oldest));
    budget_ = update_bytes_max;
    const auto copied = ANEL_TRY(copy_files(*text_end));
    if (copied == Copied::differs) ANEL_TRY(set_aside("differs from the ledger's output"));
    else if (state_->bytes >= saved_bytes_ + unsaved_bytes_max) ANEL_TRY(save());
    return copied == Copied::all;
}

ReadResult<bool> Mirror::has_same_history() {
    if (!state_ || state_->file > reader_.manifest().back().number) return false;
    const auto checked = reader_.read(state_->cursor, 0);
    if (!checked && !is_final(checked.error().fault)) return tl::unexpected{checked.error()};
    return checked.has_value();
}

Result<void> Mirror::set_aside(std::string_view why) {
    const AsCaller caller;
    state_.reset();
    oldest_ = complete_ = 0;
    // Clear the saved state before moving any files. Otherwise, if we crashed midway, the next run would treat the
    // remaining files as valid.
    ANEL_TRY(save());
    auto names = ANEL_TRY(list_names(target_.get(), path_.native()));
    std::erase_if(names, [&](const std::string& name) {
        if (name != output_name) return !rotated_number(name);
        const auto status = status_at(target_.get(), output_name);
        return status && status->is_regular && status->bytes == 0;
    });
    if (names.empty()) return {};
    std::string aside;
    for (int number = 1; aside.empty() || ANEL_TRY(is_named(target_.get(), aside)); ++number) {
        aside = fmt::format("earlier.{}", number);
    }
    if (const auto error = make_durable_folder(reachable(path_ / aside)))
        return io_failure("create " + aside, error.value());
    const Descriptor into{open_at(target_.get(), aside.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!into.valid()) return io_failure("open " + (path_ / aside).string(), errno);
    for (const auto& name : names) {
        if (::renameat(target_.get(), name.c_str(), into.get(), name.c_str()) != 0) {
            return io_failure(fmt::format("move {} to {}", name, (path_ / aside).string()), errno);
        }
    }
    warn_(fmt::format("the text in {} {}; it was moved to {}, and the mirror is starting over", path_.string(), why,
                      (path_ / aside).string()));
    return sync(aside).and_then([&] { return sync("."); });
}

Result<Mirror::Copied> Mirror::copy_files(std::uint64_t end) {
    // Recheck the rotated files that were already copied, in case one was deleted while the mirror was stopped.
    for (complete_ = std::max(complete_, oldest_ - 1); complete_ + 1 < state_->file; ++complete_) {
        std::uint64_t right = UINT64_MAX;
        const auto copied = ANEL_TRY(copy_file(complete_ + 1, rotated_name(complete_ + 1), end, right));
        if (copied != Copied::all) return copied;
    }
    while (true) {
        const bool is_rotated = reader_.output().end_of(state_->file) <= end;
        // Skip the copy if the rotated file already exists in the target. This happens if the previous run was killed
        // between renaming output.txt and saving its state.
        if (!is_rotated || !ANEL_TRY(as_caller([&] { return is_named(target_.get(), rotated_name(state_->file)); }))) {
            const auto copied = ANEL_TRY(copy_file(state_->file, output_name, end, state_->bytes));
            if (copied != Copied::all || !is_rotated) return copied;
            ANEL_TRY(rotate());
        }
        // Save the new file number of output.txt. It cannot be derived from the rotated files, which may be deleted at
        // any time.
        const auto before = *state_;
        state_ = {before.cursor, std::max(before.file + 1, oldest_), 0};
        ANEL_TRY(save().map_error([&](Error error) { return state_ = before, error; }));
    }
}

Result<Mirror::Copied> Mirror::copy_file(std::uint64_t number, const std::string& name, std::uint64_t end,
                                         std::uint64_t& right) {
    const OutputReader& output = reader_.output();
    const OutputFile& file = output.manifest().file(number);
    if (ANEL_TRY(output.is_removed(file))) {
        if (number >= ANEL_TRY(output.first_kept()).number && gaps_.insert(number).second)
            warn_(rotated_name(number) + " is missing from the data folder; anel verify shows how to repair that");
        return Copied::all;
    }
    const std::uint64_t wanted = std::clamp(end, file.base, output.end_of(number)) - file.base;
    const auto path = (path_ / name).string();
    // Reopen the file each time, because some shared folders make writes visible to the host only on close.
    const AsCaller caller;
    const Descriptor copy{open_at(target_.get(), name.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0666)};
    if (!copy.valid()) return io_failure("write " + path, errno);
    const std::uint64_t size = ANEL_TRY(status_of(copy.get(), path)).bytes;
    if (size > wanted) return Copied::differs;
    if (size < std::min(right, wanted)) {
        right = 0;                               // the file was modified, so verify it from the start
        if (name == output_name) complete_ = 0;  // other files may have been modified too
    }
    Bytes text;
    Bytes there;
    for (right = std::min(right, size); right < wanted; right += text.size()) {
        if (budget_ == 0) return Copied::some;
        text.resize(std::min({chunk_bytes, budget_, (right < size ? size : wanted) - right}));
        text.resize(ANEL_TRY(as_owner([&] { return output.read(text, file.base + right); })));
        // A round can become durable in the journal just before its text reaches the output file, so retry later.
        if (text.empty() && output.end_of(number) > end) return Copied::some;
        if (text.empty()) break;
        budget_ -= text.size();
        if (right >= size) {
            ANEL_TRY(write_all(copy.get(), {text}, right, "mirror.write", path));
            continue;
        }
        there.resize(text.size());
        there.resize(ANEL_TRY(read_at(copy.get(), there, right, path)));
        if (there != text) return Copied::differs;
    }
    const AsOwner reading;
    if (right < wanted && !ANEL_TRY(output.is_removed(file))) {
        warn_(fmt::format(
            "{} is truncated or damaged in the data folder, so its copy has only {} of {} bytes: run anel verify",
            output.name_of(file), right, wanted));
    }
    return Copied::all;
}

Result<void> Mirror::rotate() {
    const bool is_removed = ANEL_TRY(reader_.output().is_removed(reader_.manifest().file(state_->file)));
    const AsCaller caller;
    if (is_removed) {
        ANEL_TRY(remove_file(target_.get(), output_name, path_));
        return sync(".");
    }
    ANEL_TRY(sync(output_name));
    const auto name = rotated_name(state_->file);
    if (sys::rename(target_.get(), output_name, name.c_str()) != 0) {
        return io_failure("create " + (path_ / name).string(), errno);
    }
    return sync(".");
}

Result<void> Mirror::remove_before(std::uint64_t oldest) {
    if (oldest == oldest_) return {};
    const AsCaller caller;
    for (const auto& name : ANEL_TRY(list_names(target_.get(), path_.native()))) {
        const auto number = rotated_number(name);
        if (!number || *number >= oldest || name != rotated_name(*number)) continue;
        ANEL_TRY(remove_file(target_.get(), name, path_));
    }
    oldest_ = oldest;
    return {};
}

}  // namespace anel::command

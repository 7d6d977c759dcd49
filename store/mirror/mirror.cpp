#include "store/mirror/mirror.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <format>

#include "common/base/format_version.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/state_lock.hpp"
#include "common/files/users/privilege.hpp"
#include "common/text/lines.hpp"
#include "ring/ledger/snapshot.hpp"
#include "store/read/copy_list.hpp"
#include "store/read/erased_list.hpp"
#include "store/read/erased_text.hpp"

namespace anel {
namespace {

constexpr TextFormat state_format{"mirror", 1};
/// Small enough to stay in the processor's cache while it is read, checked and written.
constexpr std::uint64_t chunk_bytes = 256 * 1024;
constexpr std::uint64_t update_bytes_max = 64 * 1024 * 1024;
/// Save the state after about this many bytes, to limit how much must be compared again after a restart.
constexpr std::uint64_t unsaved_bytes_max = 4 * 1024 * 1024;

std::unexpected<Error> refuse_target(const std::filesystem::path& target, std::string_view why) {
    return failure(ErrorCode::bad_configuration, std::format("{}: {}", target.string(), why));
}

/// Reads the output as the ledger says that it must be. The files themselves can differ: another program's text may
/// still stand in the place of a durable round or of padding, and an erasure may not have rewritten them yet.
class CheckedText {
public:
    CheckedText(FolderReader& reader, const SequenceSet& erased) : reader_{reader}, erased_{erased} {}

    /// Returns the start of a range within one file, or nothing if that is damaged. Valid until the next call.
    Result<std::string_view> read(const ByteRange& range) {
        const std::uint64_t bytes = range.end - range.begin;
        const auto rounds = ANEL_TRY(reader_.rounds_at(range.begin, std::min(bytes, chunk_bytes)));
        if (rounds.offset > range.begin)
            return read_gap({range.begin, std::min({range.end, rounds.offset, range.begin + chunk_bytes})});
        auto text = rounds.text;
        if (text.empty()) return text;
        if (const auto erased = erased_.first_from(rounds.sequences.first);
            erased && *erased <= rounds.sequences.last) {
            erase_lines(buffer_ = text, erased_);
            text = buffer_;
        }
        return text.substr(range.begin - rounds.offset, bytes);
    }

private:
    /// Between rounds, there is padding, or text that the ledger adopted when it was created. Anything else belongs to
    /// a round whose index entry is damaged.
    Result<std::string_view> read_gap(const ByteRange& range) {
        if (!gaps_) gaps_ = ANEL_TRY(list_gaps());
        const auto gap = gaps_->upper_bound(range.begin);
        if (gap == gaps_->end() || gap->second > range.begin) return std::string_view{};
        const std::uint64_t end = std::min(range.end, gap->first);
        buffer_.assign(end - range.begin, ' ');
        if (range.begin < reader_.identity().adopted_bytes) {
            const auto adopted = with_erasures(reader_.output().text(), erased_);
            buffer_.resize(ANEL_TRY(adopted(std::as_writable_bytes(std::span{buffer_}), range.begin)));
        } else if (end == gap->first) {
            buffer_.back() = '\n';
        }
        return buffer_;
    }

    /// Maps the end of each gap to its beginning.
    using Gaps = std::map<std::uint64_t, std::uint64_t>;

    Result<Gaps> list_gaps() const {
        auto ledger = ANEL_TRY(open_to_read(reader_.folders().path));
        const auto snapshot = ANEL_TRY(LedgerSnapshot::take(std::move(ledger)));
        Gaps gaps;
        if (!snapshot.has_checkpoint()) gaps.emplace(reader_.identity().adopted_bytes, 0);
        for (const auto& gap : snapshot.mark().gaps) gaps.emplace(gap.bytes.end, gap.bytes.begin);
        std::uint64_t bytes = 0;
        const auto add = [&](std::string_view piece, std::uint64_t offset, const OutputFile&) -> Result<void> {
            bytes += piece.size();
            const std::uint64_t end = offset + piece.size();
            if (piece.ends_with('\n')) gaps.emplace(end, end - std::exchange(bytes, 0));
            return {};
        };
        ANEL_TRY(snapshot.walk_journal({.padding = add}));
        return gaps;
    }

    FolderReader& reader_;
    const SequenceSet& erased_;
    std::optional<Gaps> gaps_;  ///< listed on demand, because most logs have none
    std::string buffer_;
};

/// Returns whether the copy has this text at this offset.
Result<bool> has_text_at(const File& copy, std::string_view text, std::uint64_t offset) {
    Bytes there(text.size());
    there.resize(ANEL_TRY(copy.read(there, offset)));
    return as_text(there) == text;
}

}  // namespace

Mirror::Mirror(const std::filesystem::path& folder, std::filesystem::path target, Folder locked, Warn warn)
    : reader_{folder}, path_{std::move(target)}, target_{std::move(locked)}, warn_{std::move(warn)} {}

Result<std::unique_ptr<Mirror>> Mirror::open(const std::filesystem::path& folder, const std::filesystem::path& target,
                                             Warn warn) {
    restrict_umask_to(folder);
    ANEL_TRY(add_target_folder(target));
    auto created = Folder::create(target);
    if (!created) return refuse_target(target, reason_of(created.error()));
    auto locked = std::move(*created);
    if (const auto writable = locked.check_access(".", W_OK); !writable)
        return refuse_target(target,
                             std::format("uid {} cannot write there: {}", ::getuid(), reason_of(writable.error())));
    if (ANEL_TRY(locked.status()).is_same_as(find_file(folder).value_or(FileStatus{}))) {
        return refuse_target(target, "this is the data folder itself; specify a different folder for the mirror");
    }
    std::unique_ptr<Mirror> mirror{new Mirror{folder, target, std::move(locked), std::move(warn)}};
    ANEL_TRY(mirror->check_target());
    if (const auto why = lock_state(mirror->target_, "another anel mirror is using this folder", WithoutLocks::warn))
        return refuse_target(target, *why);
    mirror->state_ = ANEL_TRY(mirror->load());
    return mirror;
}

Result<void> Mirror::check_target() const {
    const auto own = ANEL_TRY(target_.status());
    if (find_file(path_).value_or(FileStatus{}).inode != own.inode)
        return refuse_target(path_, "the folder was removed or replaced");
    if (!ANEL_TRY(target_.has(std::format("{}/ledger", ledger_folder)))) return {};
    return refuse_target(path_, "this folder has a ledger of its own; specify a different folder for the mirror");
}

Result<std::optional<Mirror::State>> Mirror::load() {
    const auto file = target_.open_file(mirror_state_name, O_RDONLY | O_NONBLOCK).value_or(File{});
    const auto saved = file.read_start(128).value_or("");
    std::string_view text = saved;
    if (!ANEL_TRY(state_format.take_first_line(text, (path_ / mirror_state_name).string()))) return std::nullopt;
    const auto cursor = parse_cursor(take_until(' ', text));
    const auto number = parse_number(take_until(' ', text));
    const auto right = parse_number(take_until('\n', text));
    if (!cursor || number.value_or(0) == 0 || !right) return std::nullopt;
    saved_bytes_ = *right;
    return State{*cursor, *number, *right};
}

Result<void> Mirror::save() {
    if (state_ && state_->bytes > 0) ANEL_TRY(sync_output());
    const auto text = state_ ? std::format("{} {} {}\n", to_text(state_->cursor), state_->file, state_->bytes) : "";
    ANEL_TRY(replace_file(target_, mirror_state_name, state_format.first_line() + text));
    saved_bytes_ = state_ ? state_->bytes : 0;
    return {};
}

Result<void> Mirror::sync_output() const { return ANEL_TRY(target_.open_file(output_name)).sync(); }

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
    if (listed_in_ != bounds.ledger) list_target(bounds.ledger);
    ANEL_TRY(remove_before(oldest));
    ANEL_TRY(follow_erasures());
    budget_ = update_bytes_max;
    damage_.clear();
    const auto copied = ANEL_TRY(copy_files(*text_end));
    if (copied == Copied::differs && ANEL_TRY(read_erased(reader_.folders())) != erased_) return false;
    if (copied == Copied::differs) ANEL_TRY(set_aside("differs from the ledger's output"));
    else if (state_->bytes >= saved_bytes_ + unsaved_bytes_max) ANEL_TRY(save());
    if (copied == Copied::all && !damage_.empty()) return read_failure(ReadFault::damaged, damage_);
    return copied == Copied::all;
}

void Mirror::list_target(LedgerId ledger) {
    const auto folders = DataFolder::open(reader_.folders().path, Intent::inspect);
    if (!folders || folders->kind() == FolderKind::unfinished) return;  // a restore is still writing the list
    static_cast<void>(list_copy(*folders, {CopyKind::mirror, place_of_folder(path_)}));
    listed_in_ = ledger;
}

ReadResult<bool> Mirror::has_same_history() {
    if (!state_ || state_->file > reader_.manifest().back().number) return false;
    const auto checked = reader_.read(state_->cursor, 0);
    if (!checked && !is_final(checked.error().fault)) return std::unexpected{checked.error()};
    return checked.has_value();
}

Result<void> Mirror::set_aside(std::string_view why) {
    state_.reset();
    oldest_ = queued_ = 0;
    unfinished_.clear();
    erased_ = {};
    listed_ = {};
    // Clear the saved state before moving any files. Otherwise, if we crashed midway, the next run would treat the
    // remaining files as valid.
    ANEL_TRY(save());
    auto names = ANEL_TRY(target_.names());
    std::erase_if(names, [&](const std::string& name) {
        if (name != output_name) return !rotated_number(name);
        const auto status = target_.find(output_name);
        return status && status->is_regular() && status->bytes == 0;
    });
    if (names.empty()) return {};
    std::string aside;
    for (int number = 1; aside.empty() || ANEL_TRY(target_.has(aside)); ++number) {
        aside = std::format("earlier.{}", number);
    }
    ANEL_TRY(target_.add_folder(aside));
    ANEL_TRY(target_.sync());
    const auto into = ANEL_TRY(target_.open_folder(aside));
    for (const auto& name : names) ANEL_TRY(target_.move(name, into));
    warn_(std::format("the text in {} {}; it was moved to {}, and the mirror is starting over", path_.string(), why,
                      (path_ / aside).string()));
    ANEL_TRY(into.sync());
    return target_.sync();
}

Result<void> Mirror::follow_erasures() {
    if (ANEL_TRY(listed_.refresh(reader_.folders()))) is_list_followed_ = false;
    if (is_list_followed_) return {};
    const auto& listed = listed_.sequences();
    CheckedText source{reader_, listed};
    for (const auto& text : ANEL_TRY(locate_listed(reader_, listed.without(erased_)))) {
        auto copy = ANEL_TRY(target_.open_file(rotated_name(text.file.number), O_RDWR | O_NOFOLLOW));
        if (!copy.valid() && text.file.number == state_->file)
            copy = ANEL_TRY(target_.open_file(output_name, O_RDWR | O_NOFOLLOW));
        if (!copy.valid()) continue;
        const std::uint64_t base = text.file.base;
        const std::uint64_t size = ANEL_TRY(copy.status()).bytes;
        for (const auto& range : text.ranges) {
            const std::uint64_t end = std::min(range.end, size);
            for (std::uint64_t at = range.begin; at < end;) {
                const auto right = ANEL_TRY(source.read({base + at, base + end}));
                if (right.empty()) {
                    ANEL_TRY(erase_in_place(copy, {at, end}, listed));
                    break;
                }
                if (!ANEL_TRY(has_text_at(copy, right, at)))
                    ANEL_TRY(copy.write({as_bytes(right)}, at, "mirror.write"));
                at += right.size();
            }
        }
        ANEL_TRY(copy.sync());
    }
    erased_ = listed;
    is_list_followed_ = true;
    return {};
}

Result<Mirror::Copied> Mirror::finish_rotated(std::uint64_t end) {
    // Recheck the files that were already copied, in case one was deleted while the mirror was stopped.
    for (queued_ = std::max(queued_, oldest_ - 1); queued_ + 1 < state_->file;) unfinished_[++queued_] = UINT64_MAX;
    unfinished_.erase(unfinished_.begin(), unfinished_.lower_bound(oldest_));
    for (auto file = unfinished_.begin(); file != unfinished_.end();) {
        const auto copied = ANEL_TRY(copy_file(file->first, rotated_name(file->first), end, file->second));
        if (copied == Copied::some || copied == Copied::differs) return copied;
        file = copied == Copied::all ? unfinished_.erase(file) : std::next(file);
    }
    return Copied::all;
}

Result<Mirror::Copied> Mirror::copy_files(std::uint64_t end) {
    if (const auto copied = ANEL_TRY(finish_rotated(end)); copied != Copied::all) return copied;
    while (true) {
        const bool is_rotated = reader_.output().end_of(state_->file) <= end;
        // Skip the copy if the rotated file already exists in the target. This happens if the previous run was killed
        // between renaming output.txt and saving its state.
        if (!is_rotated || !ANEL_TRY(target_.has(rotated_name(state_->file)))) {
            const auto copied = ANEL_TRY(copy_file(state_->file, output_name, end, state_->bytes));
            if (copied == Copied::some || copied == Copied::differs) return copied;
            if (!is_rotated) return Copied::all;
            ANEL_TRY(rotate());
        }
        // Save the new file number of output.txt. It cannot be derived from the rotated files, which may be deleted at
        // any time.
        const auto before = *state_;
        state_ = {before.cursor, std::max(before.file + 1, oldest_), 0};
        ANEL_TRY(save().transform_error([&](Error error) { return state_ = before, error; }));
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

    // Reopen the file each time, because some shared folders make writes visible to the host only on close.
    const auto copy = ANEL_TRY(target_.open_file(name, O_RDWR | O_CREAT | O_NOFOLLOW));
    const std::uint64_t size = ANEL_TRY(copy.status()).bytes;
    if (size > wanted) return Copied::differs;
    if (size < std::min(right, wanted)) {
        right = 0;                             // the file was modified, so verify it from the start
        if (name == output_name) queued_ = 0;  // other files may have been modified too
    }
    CheckedText source{reader_, erased_};
    for (right = std::min(right, size); right < wanted;) {
        if (budget_ == 0) return Copied::some;
        const auto text = ANEL_TRY(source.read({file.base + right, file.base + (right < size ? size : wanted)}));
        if (text.empty()) break;
        budget_ -= std::min<std::uint64_t>(budget_, text.size());
        if (right >= size) ANEL_TRY(copy.write({as_bytes(text)}, right, "mirror.write"));
        else if (!ANEL_TRY(has_text_at(copy, text, right))) return Copied::differs;
        right += text.size();
    }
    if (right == wanted || ANEL_TRY(output.is_removed(file))) return Copied::all;
    // A race with a checkpoint or with retention can look like damage, until the next refresh.
    if (unreadable_.insert(file.base + right).second) return Copied::some;
    if (damage_.empty()) {
        damage_ = std::format(
            "{} cannot be copied from byte {} on, because it or its index is damaged; anel verify shows how to repair "
            "that",
            output.name_of(file), right);
    }
    return Copied::damaged;
}

Result<void> Mirror::rotate() {
    const bool is_removed = ANEL_TRY(reader_.output().is_removed(reader_.manifest().file(state_->file)));
    if (is_removed) {
        ANEL_TRY(target_.remove(output_name));
        return target_.sync();
    }
    ANEL_TRY(sync_output());
    ANEL_TRY(target_.rename(output_name, rotated_name(state_->file)));
    return target_.sync();
}

Result<void> Mirror::remove_before(std::uint64_t oldest) {
    if (oldest == oldest_) return {};
    for (const auto& name : ANEL_TRY(target_.names())) {
        const auto number = rotated_number(name);
        if (!number || *number >= oldest || name != rotated_name(*number)) continue;
        ANEL_TRY(target_.remove(name));
    }
    oldest_ = oldest;
    return {};
}

}  // namespace anel

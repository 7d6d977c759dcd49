// The source of `anel send --follow`: a log file, and the files that it was before it was rotated.
#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <optional>
#include <utility>

#include "common/descriptor_limit.hpp"
#include "common/random_number.hpp"
#include "ring/command/commands.hpp"
#include "ring/command/send/line_source.hpp"
#include "ring/command/send/rotation.hpp"

namespace anel::command {
namespace {

/// So many finished files stay open, for a writer that has not noticed the rotation.
constexpr std::ptrdiff_t finished_files_max = 4;
/// How long the last line of a rotated file may take to get its end, once a newer file has text.
constexpr std::chrono::seconds half_line_timeout{2};

/// The next portion always comes from the oldest file that has one.
class LogFollower final : public LineSource {
public:
    LogFollower(const SendOptions& options, SendState& state)
        : options_{options}, state_{state}, folder_{options.follow} {}

    /// The very first look comes before the ring is asked. A file that is rotated while that takes long is not an old one.
    Result<void> begin() {
        if (state_.looked) return {};
        auto listing = ANEL_TRY(list_at_start());
        const auto old = std::ranges::count(listing.files, Kinship::rotated, &LogFile::kinship);
        if (old > 0) tell_sender(fmt::format("{} files were rotated before this first run, and are not sent", old));
        return take_in(listing);
    }

    Result<void> catch_up() override {
        for (auto& file : state_.files) file.finished = file.finished && !state_.has_batch_of(file.key);
        auto listing = ANEL_TRY(list_at_start());
        ANEL_TRY(check_unsent(listing));
        ANEL_TRY(take_in(listing));
        for (auto& file : state_.files) count_up_to(open_.at(file.key).reader, file);
        if (!state_.files.empty()) return skip_named_lines(open_.at(state_.files.front().key).reader, state_);
        if (state_.skip_lines > 0) {
            return refuse_to_guess("--restart-at has named a line, but " + options_.follow + " is not there", "",
                                   "--restart-at 1 waits for the file");
        }
        tell_sender(options_.follow + " is not there yet; waiting for it");
        return {};
    }

    Result<void> keep_up() override {
        if (open_.size() < state_.files.size()) return {};  // catch_up() has not been called
        if (folder_.wait({})) may_have_lines_ = true;
        return may_have_lines_ ? look_if_needed() : Result<void>{};
    }

    Result<ReadLines> next(std::size_t piece_bytes, std::chrono::milliseconds wait) override {
        if (signalled() && !std::exchange(stops_, true)) may_have_lines_ = true;
        if (may_have_lines_) wait = {};
        if (!folder_.wait(wait) && !may_have_lines_ && !looks_again_) return ReadLines{};
        may_have_lines_ = looks_again_ = false;
        ANEL_TRY(look_if_needed());
        ANEL_TRY(close_rotated());
        // The sizes come first. Whatever was written to an old file before a newer one had text is then read before it.
        std::size_t with_text = 0;
        for (std::size_t index = 0; index < state_.files.size(); ++index) {
            if (ANEL_TRY(open_.at(state_.files[index].key).reader.size()) > 0) with_text = index + 1;
        }
        for (std::size_t index = 0; index < with_text; ++index) {
            auto& file = state_.files[index];
            auto lines = ANEL_TRY(read(file, index + 1 < with_text, piece_bytes));
            if (!lines.messages.empty()) may_have_lines_ = true;
            const auto& open = open_.at(file.key);
            has_read_all_ = index + 1 == with_text && open.reader.at_end() && !open.reader.changed();
            if (may_have_lines_ || open.holds_up()) return lines;
        }
        has_read_all_ = true;
        ANEL_TRY(close_rotated());
        return ReadLines{};
    }

    /// After a signal the log is read to its end once more, because it may go away together with its application.
    [[nodiscard]] Result<bool> has_ended() const override {
        if (!stops_ || !has_read_all_ || !last_error_.empty()) return false;
        for (const auto& [key, open] : open_) {
            if (open.reader.rest_bytes() > 0) tell_sender(open.reader.name() + ": the last line has no end yet");
        }
        return true;
    }

    [[nodiscard]] std::uint64_t possible_losses() const override { return possible_losses_; }

private:
    struct Open {
        LineReader reader;
        std::optional<std::chrono::steady_clock::time_point> half_line_due{};
        bool has_held_up = false;
        /// Newer files wait for a half line once, so that a writer that goes on in this file cannot stop them.
        [[nodiscard]] bool holds_up() const { return half_line_due && !has_held_up; }
    };

    /// @param is_behind  a newer file has text
    Result<ReadLines> read(CountedFile& file, bool is_behind, std::size_t piece_bytes) {
        auto& open = open_.at(file.key);
        ANEL_TRY(open.reader.fill());
        if (open.reader.changed() && last_error_.empty()) may_have_lines_ = true;
        auto lines = ANEL_TRY(open.reader.take(piece_bytes));
        if (lines.messages.empty() && is_behind && open.reader.rest_bytes() > 0) {
            const auto now = std::chrono::steady_clock::now();
            if (!open.half_line_due) open.half_line_due = now + half_line_timeout;
            if (now >= *open.half_line_due) lines = ANEL_TRY(open.reader.take_rest(piece_bytes));
            looks_again_ = true;
        }
        if (!lines.messages.empty() && std::exchange(open.half_line_due, std::nullopt)) open.has_held_up = true;
        file.finished = is_behind && lines.messages.empty() && open.reader.rest_bytes() == 0;
        lines.batch.file = file.key;
        return lines;
    }

    /// A new file may be unreadable for a moment, until its maker has set its owner and mode. That is no reason to end.
    Result<void> look_if_needed() {
        bool needed = folder_.names_changed();
        for (auto& file : state_.files) {
            auto& reader = open_.at(file.key).reader;
            // A finished file that has grown must not be let go.
            if (ANEL_TRY(reader.size()) > reader.position().bytes) file.finished = false;
            needed = needed || reader.changed();
        }
        if (!needed) return {};
        auto listing = list();
        if (listing) {
            last_error_.clear();
            return take_in(*listing);
        }
        if (std::exchange(last_error_, listing.error().message()) != listing.error().message())
            tell_sender(last_error_ + "; trying again");
        looks_again_ = true;
        return {};
    }

    /// The lines of a portion that the ledger lacks are read again. If nothing before them was counted, or their file is
    /// not in the state any more, only the portion itself can tell that they are gone.
    Result<void> check_unsent(const LogListing& listing) {
        bool all_there = true;
        for (const auto& batch : state_.batches) {
            const auto file = std::ranges::find(state_.files, batch.file, &CountedFile::key);
            if (file == state_.files.end()) {
                all_there = false;
            } else if (const auto* found = listing.find(file->identity); found && is_unread(*file)) {
                if (!ANEL_TRY(reader_of_log(*found).pass(batch.end))) all_there = false;
            }
        }
        if (!all_there) doubts_.push_back("lines that were read and not sent are no longer in " + listing.live_name);
        return {};
    }

    [[nodiscard]] bool is_unread(const CountedFile& file) const {
        if (const auto open = open_.find(file.key); open != open_.end())
            return open->second.reader.position().bytes == 0;
        return file.counted.bytes == 0 && state_.begun_of(file.key) == 0;
    }

    /// While files get their next numbers, one number is missing. So a gap has a second to close.
    Result<LogListing> list_at_start() {
        auto listing = list();
        for (int turn = 0; turn < 10 && listing && !listing->begun && missing_number(state_, *listing); ++turn) {
            sleep_for(std::chrono::milliseconds{100});
            listing = list();
            if (listing) listing->begun.reset();
        }
        if (!listing) return failure(ErrorCode::bad_configuration, listing.error().message());
        return listing;
    }

    Result<LogListing> list() {
        const bool any_changed =
            std::ranges::any_of(open_, [](const auto& one) { return one.second.reader.changed(); });
        const bool searches = any_changed || open_.size() < state_.files.size();
        return folder_.list([&](const LogFile& file) {
            if (is_counted(state_, file)) return searches;
            if (file.kinship != Kinship::rotated) return file.kinship == Kinship::live;
            // A copy was passed over if it was seen before its original was truncated. It is younger than the original.
            const bool may_be_copy = searches && file.written_ns >= state_.files.back().identity.created_ns;
            return state_.looked && (!is_passed_over(state_, file) || may_be_copy);
        });
    }

    Result<void> take_in(LogListing& listing) {
        KnownFiles known;
        if (!state_.files.empty()) {
            known.newest = state_.files.back().identity;
            known.newest_is_unread = is_unread(state_.files.back());
        }
        for (auto file = state_.files.begin(); file != state_.files.end();) {
            file = ANEL_TRY(find_again(*file, listing, known)) ? file + 1 : state_.files.erase(file);
        }
        auto rotation = find_rotation(state_, known, listing);
        state_.passed_over = std::move(rotation.passed_over);
        state_.looked = true;
        for (const auto* file : rotation.to_read) {
            state_.files.push_back({.key = random_number(), .identity = file->identity});
            keep_open(state_.files.back(), reader_of_log(*file));
        }
        doubts_.insert(doubts_.end(), rotation.doubts.begin(), rotation.doubts.end());
        if (doubts_.empty()) return {};
        // The state is saved later. So a kill may have this said twice, but cannot keep it secret.
        tell_sender(fmt::format("possible loss: {}", fmt::join(std::exchange(doubts_, {}), "; ")));
        ++possible_losses_;
        return {};
    }

    /// Makes sure that a file of the state is open, and still begins with what was read of it.
    /// @return false if it is given up.
    Result<bool> find_again(CountedFile& file, const LogListing& listing, KnownFiles& known) {
        const auto* itself = listing.find(file.identity);
        const auto open = open_.find(file.key);
        const bool is_open = open != open_.end();
        if (is_open && !open->second.reader.changed()) {
            if (itself) open->second.reader.rename(itself->name);
            return true;
        }
        if (!is_open && !itself && file.finished) return false;
        const auto lines = is_open ? open->second.reader.position().lines : state_.durable_lines(file);
        auto doubt =
            itself ? fmt::format("{} was truncated or rewritten after line {}", itself->name, lines)
                   : fmt::format("a file that was {} is gone, compressed or moved away; it was read up to line {}",
                                 listing.live_name, lines);
        if (itself && ANEL_TRY(continue_in(*itself, file))) {
            if (is_open) doubts_.push_back(std::move(doubt));  // it has lost only what was not read yet
            return true;
        }
        for (const auto& other : listing.files) {
            if (is_unread(file) || !other.file.valid() || is_counted(state_, other)) continue;
            if (!ANEL_TRY(continue_in(other, file))) continue;
            doubts_.push_back(
                fmt::format("{}; the rest is read from {}, which begins with the same", doubt, other.name));
            known.copied = true;
            return true;
        }
        doubts_.push_back(itself ? doubt + ", and is read from its beginning" : doubt);
        known.copied = known.copied || itself != nullptr;
        open_.erase(file.key);
        return false;
    }

    /// @return whether `found` begins with what was read of `file`. Then it is that file from now on.
    Result<bool> continue_in(const LogFile& found, CountedFile& file) {
        auto reader = reader_of_log(found);
        if (const auto open = open_.find(file.key); open == open_.end()) {
            if (!ANEL_TRY(reader.pass_counted(state_, file))) return false;
        } else {
            if (!ANEL_TRY(reader.pass(file.head))) return false;
            if (!ANEL_TRY(reader.pass(open->second.reader.position()))) return false;
        }
        file.identity = found.identity;
        keep_open(file, std::move(reader));
        return true;
    }

    [[nodiscard]] LineReader reader_of_log(const LogFile& file) const {
        return {Descriptor{::fcntl(file.file.get(), F_DUPFD_CLOEXEC, 0)}, {file.name, options_.separator()}};
    }

    void keep_open(const CountedFile& file, LineReader reader) {
        folder_.watch(reader.descriptor());
        open_.insert_or_assign(file.key, Open{std::move(reader)});
        may_have_lines_ = true;
    }

    /// Lets go of finished files that were removed, which frees their space, and of the oldest if there are too many.
    Result<void> close_rotated() {
        auto finished = std::ranges::count(state_.files, true, &CountedFile::finished);
        for (auto file = state_.files.begin(); file != state_.files.end();) {
            const int descriptor = open_.at(file->key).reader.descriptor();
            const bool is_due = file->finished && (finished > finished_files_max ||
                                                   ANEL_TRY(status_of(descriptor, options_.follow)).names == 0);
            if (!is_due || state_.has_batch_of(file->key)) {
                looks_again_ = looks_again_ || is_due;
                ++file;
                continue;
            }
            state_.passed_over.push_back(ANEL_TRY(mark_of(descriptor, options_.follow)));
            open_.erase(file->key);
            file = state_.files.erase(file);
            --finished;
        }
        return {};
    }

    const SendOptions& options_;
    SendState& state_;
    LogFolder folder_;
    std::map<std::uint64_t, Open> open_;  ///< by the keys of the state's files
    bool may_have_lines_ = true;
    bool looks_again_ = false;  ///< after the next wait, even if the kernel reports nothing
    bool stops_ = false;        ///< a signal has come before the last next()
    bool has_read_all_ = false;
    std::string last_error_;
    std::vector<std::string> doubts_;  ///< not reported yet
    std::uint64_t possible_losses_ = 0;
};

}  // namespace

Result<std::unique_ptr<LineSource>> open_follower(const SendOptions& options, SendState& state) {
    std::error_code ignored;
    const auto status = std::filesystem::status(options.follow, ignored);
    if (!std::filesystem::path{options.follow}.has_filename() || (exists(status) && !is_regular_file(status))) {
        return failure(ErrorCode::bad_configuration,
                       fmt::format("--follow {}: allowed: a regular file; for a pipe use --resume", options.follow));
    }
    // All files that were rotated during an absence are opened at once, before another rotation can remove them.
    allow_all_descriptors();
    auto follower = std::make_unique<LogFollower>(options, state);
    ANEL_TRY(follower->begin());
    return follower;
}

}  // namespace anel::command

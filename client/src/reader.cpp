#include "anel/reader.hpp"

#include <algorithm>
#include <format>

#include "client/src/checks.hpp"
#include "client/src/clock.hpp"
#include "client/src/feed_source.hpp"
#include "client/src/fork_guard.hpp"
#include "client/src/outage_warning.hpp"
#include "client/src/received_messages.hpp"
#include "common/base/try.hpp"
#include "common/reading/named_reader.hpp"
#include "common/reading/tailer.hpp"

namespace anel::client {
namespace {

Result<Selection> selection_of(const ReaderOptions& options) {
    Selection selection{.follow = true};
    if (std::holds_alternative<from::End>(options.start)) selection.start = Selection::End{};
    if (const auto* first = std::get_if<Sequence>(&options.start)) selection.start = *first;
    if (const auto* time = std::get_if<from::Time>(&options.start)) {
        selection.search.since = std::max<WallTime>(time->wall_us, 1);
    }
    if (const auto* given = std::get_if<from::Cursor>(&options.start)) {
        const auto cursor = parse_cursor(given->text);
        if (!cursor) return bad_option(std::format("'{}' is not a valid message cursor", given->text));
        selection.start = *cursor;
    }
    return selection;
}

Truth truth_of(const ReaderOptions& options) {
    const bool is_absolute = std::holds_alternative<from::Oldest>(options.start) ||
                             std::holds_alternative<Sequence>(options.start) ||
                             std::holds_alternative<from::Cursor>(options.start);
    return is_absolute ? Truth::reader : Truth::name;
}

/// Maps a permanent read error to its public code.
Code code_of(ReadFault fault) {
    if (fault == ReadFault::other_ledger) return Code::other_ledger;
    if (fault == ReadFault::other_history) return Code::other_history;
    if (fault == ReadFault::name_refused) return Code::name_refused;
    if (fault == ReadFault::needs_key) return Code::needs_key;
    if (fault == ReadFault::removed) return Code::removed;
    return fault == ReadFault::damaged ? Code::damaged : Code::malformed;
}

}  // namespace

class Reader::Body : public ForkGuard {
public:
    Body(std::unique_ptr<FeedSource> source, const Selection& selection, const ReaderOptions& options)
        : source_{std::move(source)}, selection_{selection}, outage_{options.on_warning} {
        if (options.name.empty()) tailer_.emplace(*source_, selection_);
        else
            named_.emplace(
                *source_, options.name, truth_of(options), [this](const auto& line) { outage_.warn(line); },
                generation_after);
    }

    Body(const Body&) = delete;
    Body& operator=(const Body&) = delete;
    ~Body() {
        if (const auto text = named_ && !is_finished_ ? named_->find_takeover(std::chrono::seconds{1}) : std::nullopt)
            outage_.warn(*text);
    }

    std::expected<std::optional<ReadMessage>, Unreadable> next(std::chrono::milliseconds timeout) {
        if (is_inherited()) return std::unexpected{Unreadable{ForkGuard::error(), {}}};
        is_finished_ = false;
        if (!named_ && !received_.empty()) return received_.take();  // nothing else can be due
        const auto deadline = deadline_after(timeout);
        do {
            if (const auto stepped = step(deadline); !stepped) {
                if (is_final(stepped.error().fault)) return std::unexpected{unreadable(stepped.error())};
                last_error_ = stepped.error().text;
            }
            outage_.update(last_error_, now());
        } while (received_.empty() && time_until(deadline).count() > 0);
        if (received_.empty()) return std::nullopt;
        if (named_) given_ = received_.next_cursor();
        return received_.take();
    }

    std::expected<bool, Unreadable> done(std::chrono::milliseconds timeout) {
        if (is_inherited()) return std::unexpected{Unreadable{ForkGuard::error(), {}}};
        if (!given_) return true;
        const auto deadline = deadline_after(timeout);
        do {
            const auto committed = named_->commit_cursor(*given_, time_until(deadline));
            if (!committed && is_final(committed.error().fault)) return std::unexpected{unreadable(committed.error())};
            if (committed && !*committed) continue;
            last_error_ = committed ? "" : committed.error().text;
            if (committed) return is_finished_ = true;
        } while (time_until(deadline).count() > 0);
        return false;
    }

    [[nodiscard]] std::optional<ClientError> last_error() const {
        if (is_inherited()) return ForkGuard::error();
        const auto& text = last_error_.empty() && named_ ? named_->last_error() : last_error_;
        return text.empty() ? std::nullopt : std::optional{ClientError{Code::unreachable, text}};
    }

private:
    /// Commits a named reader's cursor when due, and fetches more messages if the buffer is empty.
    ReadResult<void> step(std::chrono::steady_clock::time_point deadline) {
        if (named_ && !given_ && !ANEL_TRY(take_name(deadline))) return {};
        if (named_) ANEL_TRY(named_->commit_if_due(*given_, now()));
        if (!received_.empty()) return {};
        if (received_.error()) return std::unexpected{*received_.error()};
        const auto rounds = ANEL_TRY(tailer_->next(time_until(deadline)));
        if (!rounds.empty() || tailer_->has_caught_up()) last_error_.clear();
        received_.start(rounds, tailer_->cursor().ledger);
        if (received_.empty() && received_.error()) return std::unexpected{*received_.error()};
        return {};
    }

    /// Finds the start of a named reader, and commits it. Returns false on timeout.
    ReadResult<bool> take_name(std::chrono::steady_clock::time_point deadline) {
        if (!ANEL_TRY(named_->fetch(time_until(deadline)))) return false;
        if (!tailer_) {
            selection_.resume(named_->start());
            tailer_.emplace(*source_, selection_);
        }
        if (!ANEL_TRY(tailer_->start(time_until(deadline)))) return false;
        if (!ANEL_TRY(named_->commit_cursor(tailer_->cursor(), time_until(deadline)))) return false;
        given_ = tailer_->cursor();
        return true;
    }

    static Unreadable unreadable(const ReadError& error) {
        return {{code_of(error.fault), error.text},
                error.resume.value != 0 ? std::optional{error.resume} : std::nullopt};
    }

    std::unique_ptr<FeedSource> source_;
    Selection selection_;
    OutageWarning outage_;
    std::optional<NamedReader> named_;
    std::optional<Tailer> tailer_;  ///< unset until the committed cursor is known
    std::optional<Cursor> given_;   ///< the position after the last message returned; only set for named readers
    ReceivedMessages received_;
    std::string last_error_;
    bool is_finished_ = false;  ///< done() was the last call, so no later reader overlaps with this one
};

Expected<Reader> Reader::open(const ReaderOptions& options) {
    const auto selection = ANEL_TRY(selection_of(options).transform_error(cannot_start));
    if (!options.name.empty()) ANEL_TRY(check_reader_name(options.name).transform_error(cannot_start));
    auto source = ANEL_TRY(FeedSource::open(options.feeds, options.key_file).transform_error(cannot_start));
    return Reader{make_process_local<Body>(std::move(source), selection, options)};
}

Reader::Reader(ProcessLocal<Body> body) : body_{std::move(body)} {}

std::expected<std::optional<ReadMessage>, Unreadable> Reader::next(std::chrono::milliseconds timeout) {
    return body_->next(timeout);
}
std::expected<bool, Unreadable> Reader::done(std::chrono::milliseconds timeout) { return body_->done(timeout); }
std::optional<ClientError> Reader::last_error() const { return body_->last_error(); }

}  // namespace anel::client

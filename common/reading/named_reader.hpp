// The client side of a named reader, for both folders and feeds. The data folder stores the reader's committed cursor,
// and retention keeps everything after it (docs/guides/retention.md). Use a Tailer to read the messages:
//
//     NamedReader named{source, "billing", Truth::name, warn, generation_after};
//     named.fetch(wait);                           // repeat until true
//     selection.resume(named.start());
//     tailer.start(wait);                          // repeat until true
//     named.commit_cursor(tailer.cursor(), wait);  // repeat until true; this registers the name
//     while (...) { tailer.next(wait); ...; named.commit_if_due(tailer.cursor(), steady_now()); }
//     named.commit_cursor(tailer.cursor(), wait);  // before exiting
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/instant.hpp"
#include "common/reading/source.hpp"

namespace anel {

/// Fails with `bad_configuration` if the name is not valid for a reader.
Result<void> check_reader_name(std::string_view name);

/// Decides whose position counts if a reader and its name disagree.
enum class Truth {
    name,    ///< the reader resumes where its name is
    reader,  ///< the reader has its own position, and its name follows it, also backward
};

/// The first commit takes the name over. All functions can fail like MessageSource::commit_cursor(), and with
/// `name_refused` once another reader has taken it over in turn.
class NamedReader {
public:
    using Warn = std::function<void(const std::string&)>;
    using GenerationAfter = std::uint64_t (*)(std::uint64_t);

    /// @param source  must outlive this object, and may be shared with a Tailer
    /// @param warn  is told whenever the name moves backward
    /// @param generation_after  chooses a higher generation than the given one, which no other reader is likely to choose
    NamedReader(MessageSource& source, std::string name, Truth truth, Warn warn, GenerationAfter generation_after)
        : source_{source},
          name_{std::move(name)},
          truth_{truth},
          warn_{std::move(warn)},
          generation_after_{generation_after} {}

    [[nodiscard]] const std::string& name() const { return name_; }
    /// Returns the last known committed cursor, or nullopt if the name does not exist or has not been fetched.
    [[nodiscard]] const std::optional<Cursor>& committed() const { return committed_; }
    /// Returns the cursor that overrides the reader's start, if any. Call fetch() first.
    [[nodiscard]] std::optional<Cursor> start() const { return truth_ == Truth::name ? committed_ : std::nullopt; }

    /// Fetches the committed cursor, unless that has already been done. Returns false on timeout.
    ReadResult<bool> fetch(std::chrono::milliseconds wait);
    /// Marks all messages up to `done` as processed. The first call registers the reader if necessary. If the reader is
    /// later deleted, further calls fail with `name_refused`.
    /// @return false on timeout. Retry after a timeout or a temporary error.
    ReadResult<bool> commit_cursor(const Cursor& done, std::chrono::milliseconds wait);
    /// A non-blocking commit for use in a read loop. It commits at most five times per second, and only returns
    /// permanent errors. Call it on every iteration, even if no messages arrived.
    ReadResult<void> commit_if_due(const Cursor& done, Instant now);
    /// Commits the last cursor once more, to find out whether another reader has taken the name over since. Returns the
    /// error text for that, unless a call has already failed with it.
    [[nodiscard]] std::optional<std::string> find_takeover(std::chrono::milliseconds wait);
    /// Returns the latest temporary error from commit_if_due(), or an empty string.
    [[nodiscard]] const std::string& last_error() const { return last_error_; }

private:
    [[nodiscard]] bool must_rewind_to(const Cursor& done) const {
        return truth_ == Truth::reader && committed_ && committed_->sequence > done.sequence;
    }
    [[nodiscard]] std::unexpected<ReadError> taken_over() const;
    ReadResult<bool> ask(CommitCursor request, std::chrono::milliseconds wait);

    MessageSource& source_;
    std::string name_;
    Truth truth_;
    Warn warn_;
    GenerationAfter generation_after_;
    bool has_fetched_ = false;
    std::uint64_t generation_ = 0;  ///< 0 until a node has named the name's own
    std::optional<Cursor> told_;    ///< the last cursor whose commit was answered
    bool is_taken_over_ = false;
    std::optional<Cursor> committed_;
    std::optional<CommitCursor> asked_;  ///< the outstanding request
    Instant pass_at_{};
    std::string last_error_;
};

}  // namespace anel

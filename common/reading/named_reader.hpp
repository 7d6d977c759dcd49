// The client side of a named reader, for both folders and feeds. The data folder stores the reader's committed cursor,
// and retention keeps everything after it (docs/guides/retention.md). Use a Tailer to read the messages:
//
//     NamedReader named{source, "billing"};
//     named.fetch(wait);                           // repeat until true; skip if you store your own cursor
//     if (named.committed()) selection.start = *named.committed();
//     tailer.start(wait);                          // repeat until true
//     named.commit_cursor(tailer.cursor(), wait);  // repeat until true; this registers the name
//     while (...) { tailer.next(wait); ...; named.commit_if_due(tailer.cursor(), steady_now()); }
//     named.commit_cursor(tailer.cursor(), wait);  // before exiting
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/instant.hpp"
#include "common/reading/source.hpp"

namespace anel {

/// Fails with `bad_configuration` if the name is not valid for a reader.
[[nodiscard]] Result<void> check_reader_name(std::string_view name);

/// All functions can fail like MessageSource::commit_cursor().
class NamedReader {
public:
    /// @param source  must outlive this object, and may be shared with a Tailer
    NamedReader(MessageSource& source, std::string name) : source_{source}, name_{std::move(name)} {}

    [[nodiscard]] const std::string& name() const { return name_; }
    /// Returns the last known committed cursor, or nullopt if the name does not exist or has not been fetched.
    [[nodiscard]] const std::optional<Cursor>& committed() const { return committed_; }

    /// Fetches the committed cursor, unless that has already been done. Returns false on timeout.
    [[nodiscard]] ReadResult<bool> fetch(std::chrono::milliseconds wait);
    /// Marks all messages up to `done` as processed. The first call registers the reader if necessary. If the reader is
    /// later deleted, further calls fail with `name_refused`. A committed cursor never moves backward.
    /// @return false on timeout. Retry after a timeout or a temporary error.
    [[nodiscard]] ReadResult<bool> commit_cursor(const Cursor& done, std::chrono::milliseconds wait);
    /// A non-blocking commit for use in a read loop. It commits at most five times per second, and only returns
    /// permanent errors. Call it on every iteration, even if no messages arrived.
    [[nodiscard]] ReadResult<void> commit_if_due(const Cursor& done, Instant now);
    /// Returns the latest temporary error from commit_if_due(), or an empty string.
    [[nodiscard]] const std::string& last_error() const { return last_error_; }

private:
    [[nodiscard]] ReadResult<bool> ask(const CommitCursor& request, std::chrono::milliseconds wait);

    MessageSource& source_;
    std::string name_;
    bool has_fetched_ = false;
    std::optional<Cursor> committed_;
    std::optional<CommitCursor> asked_;  ///< the outstanding request
    Instant pass_at_{};
    std::string last_error_;
};

}  // namespace anel

// A reader with a name. The data folder stores its committed cursor, and retention removes nothing after that cursor
// (docs/guides/RETENTION.md). This is the reader's side, for a folder and for feeds alike. A Tailer reads the messages:
//
//     NamedReader named{source, "billing"};
//     named.fetch(wait);                           // until it returns true. Leave it out if you store your own cursor
//     if (named.committed()) selection.start = *named.committed();
//     tailer.start(wait);                          // until it returns true
//     named.commit_cursor(tailer.cursor(), wait);  // until it returns true: now the name exists, and retention waits
//     while (...) { tailer.next(wait); ...; named.pass(tailer.cursor(), steady_now()); }
//     named.commit_cursor(tailer.cursor(), wait);  // before the end
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/instant.hpp"
#include "common/reading/source.hpp"

namespace anel {

/// Checks that a reader may have this name. `bad_configuration`, with what is allowed.
[[nodiscard]] Result<void> check_reader_name(std::string_view name);

class NamedReader {
public:
    /// @param source  outlives this; a Tailer may use it, too
    NamedReader(MessageSource& source, std::string name) : source_{source}, name_{std::move(name)} {}

    [[nodiscard]] const std::string& name() const { return name_; }
    /// The committed cursor that the folder last reported; none: it has no such name, or was not asked yet.
    [[nodiscard]] const std::optional<Cursor>& committed() const { return committed_; }

    /// Asks for the committed cursor, once. @return false: no answer within `wait`
    [[nodiscard]] ReadResult<bool> fetch(std::chrono::milliseconds wait);
    /// Commits `done`: all messages up to it are handled for good. The first call makes the name if there is none;
    /// after that, a name that was removed is `name_refused`. A committed cursor never goes back.
    /// @return false: no answer within `wait`. After that, or after an error that is not final, call it again
    [[nodiscard]] ReadResult<bool> commit_cursor(const Cursor& done, std::chrono::milliseconds wait);
    /// The same for a reader that goes on: it never waits, asks only five times a second, and returns only final
    /// errors. Call it after each step, also when no messages came.
    [[nodiscard]] ReadResult<void> commit_if_due(const Cursor& done, Instant now);
    /// Why commit_if_due() could not commit lately; empty: all is well.
    [[nodiscard]] const std::string& last_error() const { return last_error_; }

private:
    [[nodiscard]] ReadResult<bool> ask(const CommitCursor& request, std::chrono::milliseconds wait);

    MessageSource& source_;
    std::string name_;
    bool has_fetched_ = false;
    std::optional<Cursor> committed_;
    std::optional<CommitCursor> asked_;  ///< the request that has no answer yet
    Instant pass_at_{};
    std::string last_error_;
};

}  // namespace anel

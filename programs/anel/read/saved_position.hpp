// Keeps the position of `anel read` or `anel watch` in its cursor file and under its name, if it has either.
#pragma once

#include "common/reading/named_reader.hpp"
#include "programs/anel/read/options.hpp"

namespace anel::command {

/// All functions can fail like CursorFile::save() and those of NamedReader, or because the command must stop.
class SavedPosition {
public:
    /// @param options  must outlive this object
    SavedPosition(ReadOptions& options, NamedReader::Warn warn);

    /// Starts the selection where the name is, unless the reader has a position of its own.
    ReadResult<void> resume(Selection& selection);
    /// Saves the start. Creates the name if it is new, and checks that it can be committed.
    ReadResult<void> begin(const Cursor& start, const Bounds& bounds);
    /// Records that everything up to here has been delivered. It is saved a few times a second, so a crash repeats the
    /// most recent messages.
    ReadResult<void> advance(const Cursor& delivered);
    /// Like advance(), but saves at once, and waits for the commit.
    ReadResult<void> save_now(const Cursor& delivered);
    /// Saves the last position, even after Ctrl-C. Does not wait for the end of an outage.
    ReadResult<void> close();

private:
    ReadResult<void> take_name(const Cursor& start, const Bounds& bounds);
    ReadResult<void> await_commit(const Cursor& cursor);
    ReadResult<void> save();

    RetryingSource& source_;
    CursorFile* file_;  ///< may be null
    std::optional<NamedReader> named_;
    NamedReader::Warn warn_;
    bool only_looks_;                  ///< the position is not saved
    std::optional<Cursor> delivered_;  ///< unset until reading has begun, and after output was lost
    std::optional<Cursor> saved_;
    Instant save_at_{};
};

/// Explains that a position is past the end.
[[nodiscard]] std::string out_of_range_text(const Bounds& bounds);

}  // namespace anel::command

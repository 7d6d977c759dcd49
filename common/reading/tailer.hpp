// Iterates over selected messages from a MessageSource, and tracks the reader's cursor.
#pragma once

#include <span>
#include <variant>

#include "common/reading/source.hpp"

namespace anel {

struct Selection {
    /// Start at the first match of `search`, or at the oldest retained message if the search has no lower bound.
    struct Oldest {};
    /// Start after the last message that is currently durable.
    struct End {};
    std::variant<Oldest, End, Sequence, Cursor> start = Oldest{};
    Search search{};
    std::optional<Sequence> last{};  ///< stop after this message
    /// A wrong clock can put a round outside the time range even though the rounds around it match. Set this to return
    /// such rounds too. Otherwise, a reader that saves its cursor would never see them.
    bool without_gaps = false;
    bool follow = false;  ///< wait for new messages instead of stopping at the current end of the ledger

    /// Resumes from a saved cursor. Also clears `since` and `offset`. They select where the first run starts, and could
    /// make a later run skip messages.
    /// @param cursor  nullopt keeps the start
    void resume(const std::optional<Cursor>& cursor) {
        without_gaps = true;
        if (!cursor) return;
        start = *cursor;
        search = {.until = search.until};
    }
};

/// Continues in a restored or adopted ledger that has kept the history up to the cursor.
/// All functions can fail like MessageSource::read().
class Tailer {
public:
    /// @param source  must outlive this object, and must not be read by anything else in the meantime
    Tailer(MessageSource& source, const Selection& selection) : source_{source}, selection_{selection} {}

    /// Finds and verifies the starting cursor. Returns false on timeout. next() calls this automatically.
    ReadResult<bool> start(std::chrono::milliseconds wait);
    /// Returns the next messages, or an empty span on timeout. They are valid until the next call. The cursor does not
    /// move on error.
    ReadResult<std::span<const RoundText>> next(std::chrono::milliseconds wait);
    /// Continues at this message, after next() has reported that those before it cannot be read.
    void skip_to(Sequence resume) { cursor_ = {cursor_.ledger, {resume.value - 1}, 0}; }
    /// Returns true once all selected messages have been returned.
    [[nodiscard]] bool is_done() const { return is_started_ && last_ && cursor_.sequence >= *last_; }

    // The following accessors are valid once start() has succeeded.
    /// Returns the ledger's bounds as of start().
    [[nodiscard]] const Bounds& bounds() const { return bounds_; }
    /// Returns the position after the last message that was returned or skipped.
    [[nodiscard]] const Cursor& cursor() const { return cursor_; }
    /// Returns true if the last call reached the end of the ledger.
    [[nodiscard]] bool has_caught_up() const { return has_caught_up_; }

private:
    ReadResult<bool> find_start(std::chrono::milliseconds wait);
    /// If the error shows that the ledger has inherited the cursor, starts again there, and returns true.
    bool start_again_if_inherited(const ReadError& error, Cursor cursor);
    /// Verifies the cursor with the source and makes it the starting position. Returns false on timeout.
    ReadResult<bool> check(const Cursor& cursor, std::chrono::milliseconds wait);
    void seek_in(const Bounds& bounds);
    /// Advances the cursor past a batch, and keeps the rounds that match the selection.
    void take(const ReadBatch& batch);

    MessageSource& source_;
    Selection selection_;
    Bounds bounds_;
    bool has_bounds_ = false;
    bool is_started_ = false;
    bool wants_oldest_ = false;  ///< reading starts at the oldest message, and nothing has been read yet
    bool has_caught_up_ = false;
    /// A "message was deleted" error, saved until we know whether to report it or to skip to the oldest remaining
    /// message.
    std::optional<ReadError> removed_;
    Cursor cursor_;
    std::optional<Sequence> last_;
    std::vector<RoundText> rounds_;
};

}  // namespace anel

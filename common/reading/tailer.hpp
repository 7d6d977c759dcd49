// Goes through the messages that a reader has chosen, from any source, and tracks its cursor.
#pragma once

#include <span>
#include <variant>

#include "common/reading/source.hpp"

namespace anel {

struct Selection {
    /// The first message that `search` finds. Without a lower limit there, the oldest one that is not removed.
    struct Oldest {};
    /// After the last message that is durable at the start.
    struct End {};
    std::variant<Oldest, End, Sequence, Cursor> start = Oldest{};
    Search search{};
    std::optional<Sequence> last{};  ///< no message after this one
    /// Also give the rounds in between whose times a wrong clock has put outside the search. A reader that stores its
    /// cursor would never come back to them.
    bool without_gaps = false;
    bool follow = false;  ///< wait for new messages; else end where the ledger ends at the start

    /// Continues at a stored cursor, unless `start` is a cursor itself. The other lower limits applied only to the
    /// first run; now they would skip messages.
    /// @param cursor  none: this is the first run
    void resume(const std::optional<Cursor>& cursor) {
        without_gaps = true;
        if (!cursor || std::holds_alternative<Cursor>(start)) return;
        start = *cursor;
        search = {.until = search.until};
    }
};

class Tailer {
public:
    /// @param source  outlives this, and nobody else asks it meanwhile
    Tailer(MessageSource& source, const Selection& selection) : source_{source}, selection_{selection} {}

    /// Finds the cursor to begin at, and checks it. next() does that, too. @return false: not within `wait`.
    [[nodiscard]] ReadResult<bool> start(std::chrono::milliseconds wait);
    /// The next messages, valid until the next call; none if none came within `wait`. An error leaves the cursor as is.
    [[nodiscard]] ReadResult<std::span<const RoundText>> next(std::chrono::milliseconds wait);
    /// Whether all messages of the selection were given.
    [[nodiscard]] bool is_done() const { return is_started_ && last_ && cursor_.sequence >= *last_; }

    // After the start:
    /// What the ledger had then.
    [[nodiscard]] const Bounds& bounds() const { return *bounds_; }
    /// The cursor after the messages that were given or passed over.
    [[nodiscard]] const Cursor& cursor() const { return cursor_; }
    /// Whether the source has answered the last call, and had nothing more.
    [[nodiscard]] bool has_caught_up() const { return has_caught_up_; }

private:
    /// Asks the source, once, whether its ledger has this cursor, and begins there. @return false: not within `wait`.
    [[nodiscard]] ReadResult<bool> check(const Cursor& cursor, std::chrono::milliseconds wait);
    void seek_in(const Bounds& bounds);
    /// Moves the cursor over a batch, and keeps what belongs to the selection.
    void take(const ReadBatch& batch);

    MessageSource& source_;
    Selection selection_;
    std::optional<Bounds> bounds_;
    bool is_started_ = false;
    bool wants_oldest_ = false;  ///< the start is the oldest message, and none has been given yet
    bool has_caught_up_ = false;
    std::optional<ReadError> removed_;  ///< kept while the source is asked which message is the oldest now
    Cursor cursor_;
    std::optional<Sequence> last_;
    std::vector<RoundText> rounds_;
};

}  // namespace anel

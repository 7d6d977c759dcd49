// The requests of a reader, and their answers. A folder (ring/services/reading) and a feed (client/src/feed_source.hpp) serve the
// same requests. A feed gets its answers from a folder, so both behave alike.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "anel/ids.hpp"
#include "common/format.hpp"
#include "common/reading/cursor.hpp"
#include "common/reading/round_text.hpp"
#include "common/result.hpp"

namespace anel {

/// Which messages a reader looks for, other than by their sequences.
struct Search {
    WallTime since = 0;        ///< the earliest time of a round; 0: any
    WallTime until = 0;        ///< the latest one; 0: any
    std::uint64_t offset = 0;  ///< only messages that begin at this byte of the output, or after it
    [[nodiscard]] bool is_late(WallTime time) const { return until != 0 && time > until; }
    [[nodiscard]] bool is_early(WallTime time) const { return since != 0 && time < since; }
    friend bool operator==(const Search&, const Search&) = default;
};

/// Which messages a ledger has.
struct Bounds {
    LedgerId ledger;
    OutputFormat format = OutputFormat::classic;
    Sequence oldest;  ///< the first message of the oldest file that is there
    Sequence end;     ///< the last durable message; 0: none
    /// The first and the last message that the search found, removed or not. If there is none, `first` is where
    /// a search without `until` would begin, or `end` + 1, and `last` is the one before it. Where a clock went back,
    /// some messages between them have other times.
    Sequence first;
    Sequence last;
    std::uint64_t unnumbered_bytes = 0;  ///< text that `anel repair --adopt` accepted, and that has no sequences
    bool is_copy = false;                ///< one machine's copy of a replicated ledger: others may have more
    friend bool operator==(const Bounds&, const Bounds&) = default;
};

/// The messages after a cursor, without a gap.
struct ReadBatch {
    std::vector<RoundText> rounds;  ///< their text is valid until the source is asked again
    Cursor next;                    ///< after them
    Sequence end;                   ///< the last durable message
    /// Whether its first message is the first one of a file of the output; no other one is. None: it does not say.
    std::optional<bool> begins_file{};
    friend bool operator==(const ReadBatch&, const ReadBatch&) = default;
};

/// A named reader's request to commit or fetch its cursor (named_reader.hpp).
struct CommitCursor {
    std::string name;
    std::optional<Cursor> done{};  ///< the reader has handled all up to here; none: only fetch the cursor
    bool may_make = false;         ///< with `done`: if there is no such name, it is made
    friend bool operator==(const CommitCursor&, const CommitCursor&) = default;
};
/// The committed cursor of a name.
struct CommittedCursor {
    std::optional<Cursor> cursor;  ///< without a hash; none: there is no such name
    bool is_copy = false;          ///< as in Bounds: the other machines do not know this name
    friend bool operator==(const CommittedCursor&, const CommittedCursor&) = default;
};

enum class ReadFault {
    // Final: asking again does not help.
    malformed,      ///< the request cannot be read
    other_ledger,   ///< the cursor belongs to another ledger
    other_history,  ///< the cursor belongs to a history that was taken back
    name_refused,   ///< the reader's name was removed, belongs to another key, or cannot be made
    removed,        ///< the next message was in a file that is not there
    damaged,        ///< the next message is not as it was written
    // Another node may help, or this one later.
    no_ledger,         ///< the folder is missing, or has no ledger
    unreadable,        ///< the ledger cannot be read
    unreachable,       ///< no node answers
    too_many_readers,  ///< too many readers wait at this node, or it has no capacity for the answer
    shutting_down,     ///< this node is shutting down
};
[[nodiscard]] std::string_view name_of(ReadFault fault);
[[nodiscard]] std::optional<ReadFault> read_fault_named(std::string_view name);
[[nodiscard]] constexpr bool is_final(ReadFault fault) { return fault <= ReadFault::damaged; }

/// Why a reader cannot go on.
struct ReadError {
    ReadFault fault;
    std::string text;  ///< one line for people: which sequences are concerned, and why
    Sequence resume;   ///< after `removed` and `damaged`: the next message that can be read; else 0

    ReadError(ReadFault kind, std::string why, Sequence next = {}) : fault{kind}, text{std::move(why)}, resume{next} {}
    /// Not explicit, so that errors of the ledger can be passed on.
    ReadError(const Error& error)  // NOLINT(google-explicit-constructor)
        : ReadError{error.code == ErrorCode::folder_unusable ? ReadFault::no_ledger : ReadFault::unreadable,
                    error.message()} {}
    friend bool operator==(const ReadError&, const ReadError&) = default;
};

template <class T>
using ReadResult = tl::expected<T, ReadError>;

[[nodiscard]] inline tl::unexpected<ReadError> read_failure(ReadFault fault, std::string text, Sequence resume = {}) {
    return tl::unexpected<ReadError>{ReadError{fault, std::move(text), resume}};
}

/// "sequence 5" or "sequences 5 to 9".
[[nodiscard]] std::string sequences_text(Sequence first, Sequence last);
/// The error for a round whose text a MessageParser cannot read to its end.
[[nodiscard]] ReadError not_messages(const RoundText& round);

/// All calls return none if they have no answer within `wait`, or if a signal came. Then ask the same again.
class MessageSource {
public:
    MessageSource() = default;
    MessageSource(const MessageSource&) = delete;
    MessageSource& operator=(const MessageSource&) = delete;
    virtual ~MessageSource() = default;

    [[nodiscard]] virtual ReadResult<std::optional<Bounds>> find(const Search& search,
                                                                 std::chrono::milliseconds wait) = 0;
    /// Checks that the ledger contains the cursor, and gives durable messages after it: about `bytes` of their text,
    /// and at least one message. If there is none, it waits for one, and may return an empty batch. With `bytes` 0 it
    /// only checks the cursor, and completes it.
    [[nodiscard]] virtual ReadResult<std::optional<ReadBatch>> read(const Cursor& cursor, std::size_t bytes,
                                                                    std::chrono::milliseconds wait) = 0;
    /// Moves the committed cursor of a name forward, never back, and returns it. It does not disturb a pending read().
    [[nodiscard]] virtual ReadResult<std::optional<CommittedCursor>> commit_cursor(const CommitCursor& request,
                                                                                   std::chrono::milliseconds wait) = 0;
};

}  // namespace anel

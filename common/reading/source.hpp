// The interface for reading a ledger, either from a folder (store/read) or through a feed
// (client/src/feed_source.hpp). The node that serves a feed reads from its own folder, so the two implementations
// behave the same.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "anel/ids.hpp"
#include "common/base/result.hpp"
#include "common/protocol/format.hpp"
#include "common/reading/cursor.hpp"
#include "common/reading/round_text.hpp"

namespace anel {

struct SequenceRange {
    Sequence first;
    Sequence last;
    friend bool operator==(const SequenceRange&, const SequenceRange&) = default;
};

/// Selects messages by time or by byte offset.
struct Search {
    WallTime since = 0;                      ///< the earliest round time, or 0 for no limit
    WallTime until = 0;                      ///< the latest round time, or 0 for no limit
    std::uint64_t offset = 0;                ///< only messages that start at or after this offset in the output
    std::optional<SequenceRange> counted{};  ///< asks for Bounds::count
    [[nodiscard]] bool is_late(WallTime time) const { return until != 0 && time > until; }
    [[nodiscard]] bool is_early(WallTime time) const { return since != 0 && time < since; }
    friend bool operator==(const Search&, const Search&) = default;
};

/// The range of messages in a ledger.
struct Bounds {
    LedgerId ledger;
    OutputFormat format = OutputFormat::classic;
    Sequence oldest;  ///< the first message in the oldest remaining file
    Sequence end;     ///< the last durable message, or 0 if there is none
    /// The first and last messages that match the search, even if they have since been deleted. If nothing matches, the
    /// range is empty: `last` equals `first` - 1. In that case, `first` is the first message that satisfies `since` and
    /// `offset`, or `end` + 1 if no message does. If a clock was set back, some messages in this range may be outside
    /// the requested times.
    Sequence first;
    Sequence last;
    /// The number of output bytes that have no sequence numbers. `anel repair --adopt` can leave such text in the
    /// output.
    std::uint64_t unnumbered_bytes = 0;
    bool is_replica = false;  ///< the folder is a replica, so other machines may have more messages
    /// How many messages of Search::counted are within the search's times, and not erased. Unset if it takes reading
    /// them to find out, for example because some are missing.
    std::optional<std::uint64_t> count{};
    friend bool operator==(const Bounds&, const Bounds&) = default;
};

/// The consecutive messages that follow a cursor.
struct ReadBatch {
    std::vector<RoundText> rounds;  ///< the text is valid until the next call to the source
    Cursor next;                    ///< the position after this batch
    Sequence end;                   ///< the last durable message
    /// Whether the batch starts a new output file, if the source reports this. A batch never spans two files.
    std::optional<bool> begins_file{};
    friend bool operator==(const ReadBatch&, const ReadBatch&) = default;
};

/// A named reader's request to commit or fetch its cursor (named_reader.hpp).
struct CommitCursor {
    std::string name;
    std::optional<Cursor> done{};  ///< the cursor to commit, or nullopt to only fetch the current one
    bool may_make = false;         ///< register the reader if it is new; `done` must be set
    bool rewinds = false;          ///< move the reader back if it is ahead of `done`
    std::uint64_t generation =
        0;  ///< takes the name over from lower ones, and does nothing after a higher one; 0 for none
    friend bool operator==(const CommitCursor&, const CommitCursor&) = default;
};
/// A named reader's committed cursor.
struct CommittedCursor {
    std::optional<Cursor> cursor;  ///< nullopt if the reader is not registered; the cursor's hash is always 0
    bool is_replica = false;       ///< the folder is a replica, so the cursor is stored only on this machine
    std::optional<std::uint64_t> generation{};  ///< the highest that the name has seen; a node of 3.0 has none
    friend bool operator==(const CommittedCursor&, const CommittedCursor&) = default;
};

enum class ReadFault {
    // Permanent errors: retrying will not help.
    malformed,      ///< the request is invalid
    other_ledger,   ///< the cursor belongs to another ledger
    other_history,  ///< the cursor points into history that was rolled back
    name_refused,   ///< the reader's name was removed, belongs to another key, or cannot be created
    needs_key,      ///< the ring has no keys, and the reader is not a local user who may read output.txt
    removed,        ///< the file with the next message no longer exists
    damaged,        ///< the next message is corrupt
    // Temporary errors: retry later, or on another node.
    no_ledger,         ///< the folder is missing, or has no ledger
    unreadable,        ///< the ledger cannot be read
    unreachable,       ///< no node answers
    too_many_readers,  ///< the node has too many waiting readers, or no buffer space for the response
    shutting_down,     ///< this node is shutting down
};
[[nodiscard]] std::string_view name_of(ReadFault fault);
[[nodiscard]] std::optional<ReadFault> read_fault_named(std::string_view name);
[[nodiscard]] constexpr bool is_final(ReadFault fault) { return fault <= ReadFault::damaged; }

/// An error that prevents a reader from continuing.
struct ReadError {
    ReadFault fault;
    std::string text;               ///< a one-line description of the cause and the affected sequences
    Sequence resume;                ///< the message at which to go on if that is known, otherwise 0
    bool is_accepted_loss = false;  ///< the messages were `removed` by an adoption, so no repair can bring them back
    bool may_be_stale = false;      ///< the folder is on a share, whose cached files can look like damage

    ReadError(ReadFault kind, std::string why, Sequence next = {}) : fault{kind}, text{std::move(why)}, resume{next} {}
    /// Implicit, so that ledger errors can be propagated directly.
    ReadError(const Error& error)  // NOLINT(google-explicit-constructor)
        : ReadError{error.code == ErrorCode::folder_unusable ? ReadFault::no_ledger : ReadFault::unreadable,
                    error.message()} {}
    /// Whether only the cursor's ledger id is out of date, because a restore or an adoption has kept its history. The
    /// reader then drops that id and continues.
    [[nodiscard]] bool is_inherited(const Cursor& cursor) const {
        return fault == ReadFault::other_ledger && cursor.ledger != LedgerId{} && resume == cursor.sequence.next();
    }
    friend bool operator==(const ReadError&, const ReadError&) = default;
};

template <class T>
using ReadResult = std::expected<T, ReadError>;

[[nodiscard]] inline std::unexpected<ReadError> read_failure(ReadFault fault, std::string text, Sequence resume = {}) {
    return std::unexpected<ReadError>{ReadError{fault, std::move(text), resume}};
}

/// Formats a range as "sequence 5" or "sequences 5 to 9".
[[nodiscard]] std::string sequences_text(Sequence first, Sequence last);
/// Returns the error to report when MessageParser cannot parse a round.
[[nodiscard]] ReadError not_messages(const RoundText& round);
/// Calls `each(message)` for the messages of a round. Fails with not_messages() if the text contains anything else.
ReadResult<void> for_each_message(const RoundText& round, const auto& each, Erased erased = Erased::skip) {
    MessageParser parser{round, erased};
    while (const auto* message = parser.next()) each(*message);
    if (!parser.is_whole()) return std::unexpected{not_messages(round)};
    return {};
}

/// Every method returns nullopt if it times out or is interrupted by a signal. In that case, repeat the same call.
/// All functions can fail with `malformed`, `damaged` or any of the temporary errors in ReadFault.
class MessageSource {
public:
    MessageSource() = default;
    MessageSource(const MessageSource&) = delete;
    MessageSource& operator=(const MessageSource&) = delete;
    virtual ~MessageSource() = default;

    virtual ReadResult<std::optional<Bounds>> find(const Search& search, std::chrono::milliseconds wait) = 0;
    /// Verifies the cursor, and returns roughly `bytes` of the durable messages after it (at least one message). If
    /// none are available, waits for one and may return an empty batch. If `bytes` is 0, only verifies the cursor and
    /// fills in its missing fields.
    /// Also fails with `other_ledger` or `other_history` if the cursor does not fit, or with `removed`.
    virtual ReadResult<std::optional<ReadBatch>> read(const Cursor& cursor, std::size_t bytes,
                                                      std::chrono::milliseconds wait) = 0;
    /// Moves a named reader's committed cursor and returns it. A pending read() is not affected.
    /// Also fails with `name_refused`, or with `other_ledger` or `other_history` if the cursor does not fit.
    virtual ReadResult<std::optional<CommittedCursor>> commit_cursor(const CommitCursor& request,
                                                                     std::chrono::milliseconds wait) = 0;
};

}  // namespace anel

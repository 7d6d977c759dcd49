// Version 1 of the feed, by which readers get the durable bytes of output.txt from a node. docs/PROTOCOL.md, part 3,
// specifies it. A reader asks for the bytes from an offset on, with one request at a time. If there are none yet, the
// answer waits for them.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "common/blob.hpp"
#include "common/ids.hpp"
#include "common/result.hpp"

namespace anel {

inline constexpr std::uint64_t feed_protocol_version = 1;

namespace limits {

inline constexpr std::size_t feed_ledger_bytes_max = 64;    ///< a ledger's name
inline constexpr std::size_t feed_request_bytes_max = 256;  ///< a request
/// A frame that is too large for a request is refused. Above this size the connection is closed.
inline constexpr std::size_t feed_frame_bytes_max = 64 * 1024;
inline constexpr std::uint64_t feed_answer_bytes_max = 256 * 1024;  ///< output in one answer
inline constexpr std::size_t feed_readers_max = 1024;               ///< readers that wait at one node
/// The total output in flight to the readers of one node. A reader that does not read holds one answer, until its
/// connection is closed.
inline constexpr std::size_t feed_bytes_under_way_max = 64 * 1024 * 1024;
static_assert(feed_ledger_bytes_max < feed_request_bytes_max);
static_assert(16 * feed_answer_bytes_max <= feed_bytes_under_way_max);

}  // namespace limits

/// Every request is answered within this time, without bytes if none came. So a reader that hears nothing for longer
/// knows that the node is gone.
inline constexpr std::chrono::seconds feed_heartbeat{1};

/// The only request that a reader can make.
struct FeedRead {
    std::string ledger;           ///< the ledger that the offset refers to; empty for any
    std::uint64_t offset = 0;     ///< bytes, in output.txt
    std::uint64_t bytes_max = 0;  ///< largest answer wanted; with 0 the node answers at once and only reports the end
    friend bool operator==(const FeedRead&, const FeedRead&) = default;
};

/// Output, from the offset that the request named.
struct FeedOutput {
    std::string ledger;  ///< its name, for the next request
    /// The offset of the first byte. If the request asked for no bytes, that of the first byte that still exists.
    std::uint64_t offset = 0;
    std::uint64_t end = 0;   ///< how many bytes of output.txt are durable now. A round ends there
    Round round;             ///< the last round before `end`
    std::string_view bytes;  ///< points into the frame. Whole lines, except where a line is longer than an answer
    friend bool operator==(const FeedOutput&, const FeedOutput&) = default;
};

enum class FeedRefusal {
    malformed,         ///< the request cannot be read
    other_ledger,      ///< this node has another ledger, or its ledger was repaired since
    removed,           ///< the files that had those bytes were removed
    behind,            ///< this node does not know yet that this many bytes are durable
    too_many_readers,  ///< too many readers wait at this node, or it has no room for the answer
    shutting_down,     ///< this node is shutting down
    key_needed,        ///< readers of this ring need a key
    unreadable,        ///< this node cannot read its ledger
};
[[nodiscard]] std::string_view name_of(FeedRefusal refusal);
[[nodiscard]] std::optional<FeedRefusal> feed_refusal_named(std::string_view name);
/// Whether the reader has to stop: another node would refuse it as well, and so would this one later.
[[nodiscard]] bool is_final(FeedRefusal refusal);

struct FeedReject {
    FeedRefusal code = FeedRefusal::malformed;
    std::string text;  ///< one line for people
    friend bool operator==(const FeedReject&, const FeedReject&) = default;
};
using FeedAnswer = std::variant<FeedOutput, FeedReject>;

[[nodiscard]] Bytes encode(const FeedRead& request);
[[nodiscard]] Bytes encode(const FeedAnswer& answer);
/// Reads a request strictly: version, kind, types, sizes, and no bytes after it. Never throws. The error is a line for
/// the sender.
[[nodiscard]] Result<FeedRead> decode_feed_request(BytesView frame);
/// For readers. Checks the form of the answer, but not its content.
[[nodiscard]] Result<FeedAnswer> decode_feed_answer(BytesView frame);

}  // namespace anel

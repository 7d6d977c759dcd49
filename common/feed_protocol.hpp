// Version 1 of the feed, by which readers get durable messages from a node. docs/PROTOCOL.md, part 3, specifies it.
// It carries the requests of a MessageSource, one at a time, and their answers.
#pragma once

#include <chrono>
#include <cstdint>
#include <variant>

#include "common/blob.hpp"
#include "common/reading/source.hpp"

namespace anel {

inline constexpr std::uint64_t feed_protocol_version = 1;

namespace limits {

inline constexpr std::size_t feed_request_bytes_max = 256;  ///< a request
/// A frame that is too large for a request is refused. Above this size the connection is closed.
inline constexpr std::size_t feed_frame_bytes_max = 64 * 1024;
inline constexpr std::uint64_t feed_answer_bytes_max = 256 * 1024;  ///< text in one answer, before its last message
inline constexpr std::size_t feed_readers_max = 1024;               ///< readers that wait at one node
/// The total output in flight to the readers of one node that has enough memory. A reader that does not read holds one
/// answer, until its connection is closed.
inline constexpr std::size_t feed_bytes_under_way_max = 64 * 1024 * 1024;
static_assert(16 * feed_answer_bytes_max <= feed_bytes_under_way_max);

}  // namespace limits

/// Every request is answered within this time, without messages if none came. So a reader that hears nothing for longer
/// knows that the node is gone.
inline constexpr std::chrono::seconds feed_heartbeat{1};

/// Asks for a ReadBatch.
struct FeedRead {
    Cursor cursor;
    std::uint64_t bytes = 0;  ///< how much text is wanted; with 0 the node answers at once and only checks the cursor
    bool asks_files = false;  ///< a batch with messages must say whether it begins a file
    friend bool operator==(const FeedRead&, const FeedRead&) = default;
};
using FeedRequest = std::variant<Search, FeedRead, CommitCursor>;
using FeedAnswer = std::variant<Bounds, ReadBatch, CommittedCursor, ReadError>;

[[nodiscard]] Bytes encode(const FeedRequest& request);
[[nodiscard]] Bytes encode(const FeedAnswer& answer);
/// Reads a request strictly: version, kind, types, sizes, and no bytes after it. Never throws. The error is a line for
/// the sender.
[[nodiscard]] Result<FeedRequest> decode_feed_request(BytesView frame);
/// For readers. Checks the form of the answer, but not its content. The text of a batch points into the frame.
[[nodiscard]] Result<FeedAnswer> decode_feed_answer(BytesView frame);

}  // namespace anel

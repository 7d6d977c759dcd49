// Version 1 of the feed protocol, which readers use to fetch durable messages from a node (docs/reference/protocol.md, part 3).
// It carries MessageSource requests and their responses, one at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <variant>

#include "common/base/blob.hpp"
#include "common/reading/matches.hpp"
#include "common/reading/source.hpp"

namespace anel {

inline constexpr std::uint64_t feed_protocol_version = 1;

namespace limits {

/// The node closes the connection if a request exceeds this size.
inline constexpr std::size_t feed_frame_bytes_max = 64 * 1024;
inline constexpr std::size_t feed_request_bytes_max = 256;  ///< for every request but `search`
inline constexpr std::size_t filter_patterns_max = 32;      ///< in all lists of a filter together
inline constexpr std::size_t filter_bytes_max = 4096;       ///< the total size of those patterns
static_assert(2 * filter_bytes_max < feed_frame_bytes_max);
/// The target size of a response. Messages are never split, so a response can be larger.
inline constexpr std::uint64_t feed_answer_bytes_max = 256 * 1024;
/// The size to which responses grow for any reader that is catching up. Each response costs several context switches,
/// and larger ones no longer fit in a processor's cache.
inline constexpr std::uint64_t feed_nearby_bytes_max = 1024 * 1024;
/// The size to which they can grow for a distant reader that is catching up.
inline constexpr std::uint64_t feed_catch_up_bytes_max = 4 * 1024 * 1024;
inline constexpr std::size_t feed_readers_max = 1024;  ///< waiting readers per node
/// The maximum total size of the responses that a node has in flight. A node with little memory uses a lower limit. A
/// stalled reader ties up one response until its connection is closed.
inline constexpr std::size_t feed_bytes_in_flight_max = 64 * 1024 * 1024;
static_assert(16 * feed_answer_bytes_max <= feed_bytes_in_flight_max);

}  // namespace limits

/// A node responds to every request within this time, with an empty batch if necessary. Readers rely on this to detect
/// a dead node.
inline constexpr std::chrono::seconds feed_heartbeat{1};

/// How a response presents a ReadBatch. A `read` gets the text, and a `fetch` gets decoded messages.
enum class BatchForm { text, rows, columns };
/// Asks for a ReadBatch.
struct FeedRead {
    Cursor cursor;
    std::uint64_t bytes = 0;         ///< the requested batch size; 0 only validates the cursor and returns immediately
    bool wants_file_starts = false;  ///< requests ReadBatch::begins_file for non-empty batches
    BatchForm form = BatchForm::text;
    friend bool operator==(const FeedRead&, const FeedRead&) = default;
};
/// Asks for the Matches of the next step of a search.
struct FeedSearch {
    Cursor cursor;
    Sequence last;  ///< the search ends after this message, or at the end of the ledger
    FilterOptions filter;
    bool follows = false;  ///< wait for new messages like a FeedRead, and filter one batch without queuing for a turn
    bool wants_rows = false;  ///< respond with parsed messages, as to a `fetch`
    friend bool operator==(const FeedSearch&, const FeedSearch&) = default;
};
using FeedRequest = std::variant<Search, FeedRead, CommitCursor, FeedSearch>;
using FeedAnswer = std::variant<Bounds, ReadBatch, CommittedCursor, ReadError, Matches>;

/// Fails with `malformed` if nodes do not accept this filter. The error never quotes a pattern.
Result<void> check_filter_limits(const FilterOptions& filter);

[[nodiscard]] Bytes encode(const FeedRequest& request);
[[nodiscard]] Bytes encode(const FeedAnswer& answer);
/// Encodes the answer to a FeedRead. If the form needs decoded messages and a round cannot be parsed, only the rounds
/// before it are encoded. Fails with `damaged` if the very first round cannot be parsed.
ReadResult<Bytes> encode_batch(ReadBatch batch, BatchForm form);
/// Decodes and strictly validates a request. Never throws. The error message is meant to be sent back to the reader.
/// Fails with `malformed`, or with `unsupported` for another protocol version.
Result<FeedRequest> decode_feed_request(BytesView frame);
/// Decodes a response, and validates its structure but not its content. A batch's text points into the frame.
/// Fails like decode_feed_request().
Result<FeedAnswer> decode_feed_answer(BytesView frame);

}  // namespace anel

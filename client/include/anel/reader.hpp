// Reads a ring's durable messages in order, through the feed ports of its nodes.
#pragma once

#include <chrono>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <anel/error.hpp>
#include <anel/ids.hpp>

namespace anel::client {

/// Starting positions for a reader.
namespace from {
/// Start where the reader's name is. Without a name, or with a new one, start at the oldest retained message.
struct Committed {};
/// Start at the oldest retained message.
struct Oldest {};
/// Start after the last durable message, as reported by the first node that responds.
struct End {};
/// Start at the first message whose round was written at or after this time, in microseconds since 1970.
struct Time {
    WallTime wall_us = 0;
};
/// Start after the message with this cursor.
struct Cursor {
    std::string text;
};
}  // namespace from

/// Only `feeds` is required.
struct ReaderOptions {
    std::vector<std::string> feeds;  ///< "host:port" addresses of the feeds (ANEL_FEED_PORT), tried in order
    /// Where to start. Pass a Sequence to start at that message.
    std::variant<from::Committed, from::Oldest, from::End, Sequence, from::Time, from::Cursor> start{};
    std::optional<std::filesystem::path> key_file{};  ///< see Options::key_file
    /// A named reader commits its cursor to the ledger, and retention keeps all messages after that cursor
    /// (docs/guides/retention.md). A start at a cursor, a sequence or from::Oldest moves the name there, also backward.
    /// from::End and from::Time apply only to a new name. A message counts as processed when you request the next one.
    /// A reader that starts under the name takes it over, and the earlier one stops with `name_refused`.
    std::string name{};
    /// Called from next() or done(): once per outage, when no node has responded for five seconds, and whenever the name
    /// moves backward. By default, the warning is printed to standard error.
    std::function<void(const std::string&)> on_warning{};
};

/// A durable message.
struct ReadMessage {
    Sequence sequence;
    Round round;
    WallTime wall_us = 0;  ///< when the ring wrote the message's round, in microseconds since 1970
    NodeId node;           ///< the node that received the message
    std::string payload;   ///< the exact bytes that were pushed
    /// To process each message exactly once, save this cursor in the same transaction as your results, and resume with
    /// from::Cursor (docs/guides/reading.md).
    std::string cursor;
    // These fields are only set if the ledger's format is `jsonl`.
    std::string client_id;
    ClientSequence client_sequence;
    Timestamp timestamp = 0;
};

/// The error returned when no node can provide the next message. The reader stays at its current position. The code is
/// `removed`, `damaged`, `other_ledger`, `other_history`, `name_refused`, `needs_key`, `malformed` (docs/reference/protocol.md, section 3.3)
/// or `forked`. The text lists the affected sequences.
struct Unreadable : ClientError {
    std::optional<Sequence> resume;  ///< to go on after a loss, open a new reader at this sequence
};

/// Reads messages in order. This class is not thread-safe.
///
///     auto reader = anel::client::Reader::open({.feeds = {"127.0.0.1:7001", "127.0.0.1:7002"}}).value();
///     while (const auto message = reader.next(std::chrono::seconds{10}).value()) std::cout << message->payload;
///
/// If a node is down, unresponsive or unable to serve a request, the reader resumes at the same position on the next
/// node.
class Reader {
public:
    /// Creates a reader without connecting to a node. Returns `cannot_start` if the options are invalid.
    static Expected<Reader> open(const ReaderOptions& options);
    Reader(Reader&&) noexcept = default;
    Reader& operator=(Reader&&) noexcept = default;
    /// Unless done() was its last call, a named reader waits up to a second to find out whether another one has taken over its name, and warns if so.
    ~Reader() = default;

    /// Returns the next message, or nullopt on timeout. After a timeout, check last_error() to see if the nodes are
    /// reachable. Unreadable lists the errors.
    std::expected<std::optional<ReadMessage>, Unreadable> next(std::chrono::milliseconds timeout);
    /// Marks all messages returned so far as processed, by committing the reader's cursor. Call this before closing a
    /// named reader, or the next run will receive the last few messages again. Returns false if the commit was not
    /// confirmed within `timeout`. Unreadable lists the errors.
    std::expected<bool, Unreadable> done(std::chrono::milliseconds timeout);
    /// Returns `unreachable` after a connection or commit error, `forked`, or nullopt if the reader is healthy.
    [[nodiscard]] std::optional<ClientError> last_error() const;

private:
    class Body;
    explicit Reader(std::unique_ptr<Body, void (*)(Body*)> body);
    std::unique_ptr<Body, void (*)(Body*)> body_;
};

}  // namespace anel::client

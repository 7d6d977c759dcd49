// The reader of the client library: gets the durable messages of a ring, in order, from the feeds of its nodes.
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

/// Where a reader begins.
namespace from {
/// With the oldest message that was not removed.
struct Oldest {};
/// After the last message that is durable when the first node answers.
struct End {};
/// With the first message whose round has this time or a later one, in microseconds since 1970.
struct Time {
    WallTime wall_us = 0;
};
/// After the message that had this cursor.
struct Cursor {
    std::string text;
};
}  // namespace from

/// Only `feeds` has to be set.
struct ReaderOptions {
    std::vector<std::string> feeds;  ///< "host:port" each, with the nodes' ANEL_FEED_PORT; tried in this order
    /// A Sequence: begin with that message.
    std::variant<from::Oldest, from::End, Sequence, from::Time, from::Cursor> start = from::Oldest{};
    std::optional<std::filesystem::path> key_file{};  ///< as for a Client
    /// A named reader commits its cursor, and retention removes nothing after it (docs/guides/RETENTION.md). `start` then
    /// counts only for a new name, unless it is a cursor. A message is taken as handled when the next one is asked for.
    std::string name{};
    /// Called in next(), once in each outage, when no node has answered for five seconds. Without this function the reader
    /// prints the line on standard error.
    std::function<void(const std::string&)> on_warning{};
};

/// A durable message.
struct ReadMessage {
    Sequence sequence;
    Round round;
    WallTime wall_us = 0;  ///< the time of its round by the ring's clock, in microseconds since 1970
    NodeId node;           ///< the node that took it
    std::string payload;   ///< byte for byte as it was pushed
    /// Store it together with the message's effect, and begin at from::Cursor the next time: then each message has its
    /// effect exactly once (docs/guides/READING.md).
    std::string cursor;
    // Only in the format `jsonl`; else empty or 0.
    std::string client_id;
    ClientSequence client_sequence;
    Timestamp timestamp = 0;
};

/// No node can give the next message. The reader stays where it is. The code is `removed`, `damaged`, `other_ledger`,
/// `other_history` or `name_refused` (docs/PROTOCOL.md, section 3.3), and the text names the sequences.
struct Unreadable : ClientError {
    std::optional<Sequence> resume;  ///< to go on without the lost messages, begin a new reader with this one
};

/// For one thread at a time.
///
///     auto reader = anel::client::Reader::open({.feeds = {"127.0.0.1:7000", "127.0.0.1:7001"}}).value();
///     while (const auto message = reader.next(std::chrono::seconds{10}).value()) std::cout << message->payload;
///
/// When a node is silent, gone, or cannot help, the reader goes to the next one, and continues with the same message.
class Reader {
public:
    /// The error says what is wrong with the options. No node is asked yet.
    [[nodiscard]] static Expected<Reader> open(const ReaderOptions& options);
    Reader(Reader&&) noexcept;
    Reader& operator=(Reader&&) noexcept;
    ~Reader();

    /// The next message; none if there was none within `timeout`. Then last_error() says whether nodes answered.
    [[nodiscard]] tl::expected<std::optional<ReadMessage>, Unreadable> next(std::chrono::milliseconds timeout);
    /// For a reader with a name, before it ends: all messages that were given are handled. Without this call the next
    /// start repeats the last ones. @return false: the folder has not confirmed it within `timeout`
    [[nodiscard]] tl::expected<bool, Unreadable> done(std::chrono::milliseconds timeout);
    /// Why no node has answered lately; none if all is well.
    [[nodiscard]] std::optional<ClientError> last_error() const;

private:
    class Body;
    explicit Reader(std::unique_ptr<Body> body);
    std::unique_ptr<Body> body_;
};

}  // namespace anel::client

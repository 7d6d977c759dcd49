// Version 1 of the protocol between clients and nodes, as specified in docs/reference/protocol.md, part 1.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "anel/error.hpp"
#include "anel/ids.hpp"
#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/protocol/limits.hpp"
#include "common/protocol/msgpack/field_reader.hpp"
#include "common/protocol/sequence_runs.hpp"
#include "common/reading/cursor.hpp"

namespace anel {

inline constexpr std::uint64_t client_protocol_version = 1;

// --- from a client -------------------------------------------------------------------------------

struct HelloRequest {
    std::string client_id;
    Instance instance;
    ClientSequence sent;  ///< the highest client sequence that this instance ever pushed, or 0
    /// The session to resume, copied from the node's Welcome reply. The value 0 matches any session.
    Round session_epoch{};
    Cursor cursor{};         ///< the position after the client's last acked message; omitted if its ledger id is 0
    bool ephemeral = false;  ///< no later process will resume the session, so a full table may evict it early
    friend bool operator==(const HelloRequest&, const HelloRequest&) = default;
};

/// A batch of messages. The views point into the frame that it was decoded from.
struct PushRequest {
    std::string_view client_id;
    Instance instance;
    ClientSequence first;
    std::uint32_t count = 0;  ///< at least 1
    BytesView messages;       ///< `count` encoded [timestamp, payload] pairs; see MessageReader
    [[nodiscard]] ClientSequence last() const { return {first.value + count - 1}; }
};

/// Identifies a request, so that its repeats are not stored again (docs/reference/protocol.md, "Push with a key").
struct IdempotencyKey {
    std::string_view scope;  ///< separates the keys of a client's users; may be empty
    std::string_view name;
    std::uint64_t part = 0;  ///< numbers the pushes of a request that is too large for one
    /// A hash of the whole request. A single message may leave it empty, which stands for the SHA-256 of its payload.
    std::string_view fingerprint;
};

/// A batch of messages that needs no session. The views point into the frame that it was decoded from.
struct KeyedPush {
    std::string_view client_id;
    std::uint64_t request = 0;  ///< a nonzero number of the client's choice, which the reply repeats
    IdempotencyKey key;
    std::uint32_t count = 0;  ///< at least 1
    BytesView messages;       ///< see PushRequest
};

/// Several keyed pushes of one client id in one frame. The views point into that frame.
struct KeyedBatch {
    std::string_view client_id;
    std::uint32_t count = 0;  ///< at least 1
    BytesView pushes;         ///< `count` frames of keyed pushes, one after the other

    /// Returns the frame of each push. The batch must already have been validated.
    [[nodiscard]] std::vector<BytesView> frames() const;
};

/// Asks whether the log has these messages of a client. It needs no session. The views point into the frame.
struct CompareRequest {
    std::string_view client_id;
    Round round;            ///< the messages are in later rounds,
    Sequence after;         ///< and after this sequence
    Sequence last;          ///< the sequence of message `stored`, or 0 for the end of the log
    ClientSequence first;   ///< 0 if the messages may have any client sequences
    ClientSequence stored;  ///< the session's last message
    std::uint32_t count = 0;
    BytesView messages{};  ///< see PushRequest; the timestamps are ignored
};

struct ByeRequest {
    std::string client_id;
    Instance instance;
    friend bool operator==(const ByeRequest&, const ByeRequest&) = default;
};

struct StatusRequest {
    friend bool operator==(const StatusRequest&, const StatusRequest&) = default;
};

/// Subscribes to the list of nodes. The node sends a NodesReply immediately and after each change. A REQ socket only
/// receives the first reply.
struct NodesRequest {
    friend bool operator==(const NodesRequest&, const NodesRequest&) = default;
};

using ClientRequest = std::variant<HelloRequest, PushRequest, KeyedPush, KeyedBatch, ByeRequest, StatusRequest,
                                   NodesRequest, CompareRequest>;

/// One message of a batch. The payload points into the frame.
struct Message {
    Timestamp timestamp = 0;
    std::string_view payload;
    friend bool operator==(const Message&, const Message&) = default;
};

/// Iterates over the messages of a push.
class MessageReader {
public:
    explicit MessageReader(const PushRequest& push) : reader_{push.messages}, left_{push.count} {}
    explicit MessageReader(const KeyedPush& push) : reader_{push.messages}, left_{push.count} {}
    explicit MessageReader(const CompareRequest& request) : reader_{request.messages}, left_{request.count} {}
    [[nodiscard]] bool more() const { return left_ > 0; }
    /// Returns the next message. The push must already have been validated.
    Message next();
    /// Returns the next message, or nullopt if there are no more or the data is malformed.
    std::optional<Message> try_next();
    /// Returns true if all messages have been read and there are no trailing bytes.
    [[nodiscard]] bool done() const { return left_ == 0 && reader_.done(); }

private:
    FieldReader reader_;
    std::uint32_t left_;
};

/// Describes an invalid request. It includes any identifying fields that could be decoded, so that the client can match
/// the rejection to its batch.
struct BadRequest {
    ErrorCode code = ErrorCode::malformed;  ///< malformed, too_large or unsupported
    std::string text;
    std::string client_id;    ///< empty if it could not be read
    Instance instance;        ///< 0 if it could not be read
    ClientSequence sequence;  ///< the first client sequence of the batch, 0 if it could not be read
};

/// Decodes a client's frame, and validates its version, kind, field types and sizes. Trailing bytes are an error. This
/// function never throws, and never allocates memory based on an untrusted length.
std::expected<ClientRequest, BadRequest> decode_request(BytesView frame, const limits::ClientLimits& limits);

/// Decodes a frame that a node has already validated. The messages inside a push are checked later, by
/// MessageReader::try_next().
[[nodiscard]] std::optional<ClientRequest> decode_taken(BytesView frame);

/// Decodes the frame only if it is a hello with a cursor. Returns nullopt for any other request.
[[nodiscard]] std::optional<HelloRequest> decode_hello_with_cursor(BytesView frame);
/// Whether the frame begins like a CompareRequest.
[[nodiscard]] bool is_compare_request(BytesView frame);

[[nodiscard]] Bytes encode(const HelloRequest& request);
[[nodiscard]] Bytes encode(const ByeRequest& request);
[[nodiscard]] Bytes encode(const StatusRequest& request);
[[nodiscard]] Bytes encode(const NodesRequest& request);
[[nodiscard]] Bytes encode_push(std::string_view client_id, Instance instance, ClientSequence first,
                                const std::vector<Message>& messages);
[[nodiscard]] Bytes encode_keyed_push(std::string_view client_id, std::uint64_t request, const IdempotencyKey& key,
                                      const std::vector<Message>& messages);
/// Ignores the `count` and the `messages` of the request.
[[nodiscard]] Bytes encode_compare(const CompareRequest& request, const std::vector<Message>& messages);
/// @param pushes  frames from encode_keyed_push(), with this client id
[[nodiscard]] Bytes encode_keyed_batch(std::string_view client_id, std::span<const Blob> pushes);

/// Whether a frame is handled, and answered, as text. That is every frame except one that starts like a request: with a
/// msgpack array, a version and a kind. Valid UTF-8 never does.
[[nodiscard]] bool is_plain_text(BytesView frame);
/// This client id prefix is reserved: each node stores plain text under an id that begins with it.
inline constexpr std::string_view anonymous_prefix = "anon:";
/// Starting a session whose client id has this prefix rotates the output file. This is how `anel rotate` works.
inline constexpr std::string_view rotate_prefix = "rotate/";
/// `anel erase` stores its records under this client id prefix if it has no key. All such records begin alike.
inline constexpr std::string_view erase_prefix = "erase/";
inline constexpr std::string_view erasure_record_prefix = R"({"anel_erased)";

// --- from a node ---------------------------------------------------------------------------------

/// Nodes send only the codes up to `unknown`.
using RejectCode = client::Code;
/// Returns nullopt unless a node can send this code.
[[nodiscard]] std::optional<RejectCode> reject_code_named(std::string_view name);
[[nodiscard]] constexpr bool is_final(RejectCode code) { return code <= RejectCode::other_history; }

struct Welcome {
    std::string client_id;
    ClientSequence last;  ///< the last client sequence that has been written
    NodeId node;
    limits::ClientLimits limits;
    /// Identifies the session. After its first push, the client must include this value in every hello.
    Round session_epoch{};
    /// The ledger sequence of `last`. A node that omits it cannot compare messages.
    std::optional<Sequence> sequence{};
    friend bool operator==(const Welcome&, const Welcome&) = default;
};
/// Confirms that all of the client's messages up to and including `last` are durable.
struct Ack {
    std::string client_id;
    ClientSequence last;
    Sequence sequence;  ///< ledger sequence of `last`
    Round round;
    /// The ledger sequences assigned to the acknowledged messages. Empty if the node knows only the last message's
    /// sequence.
    SequenceRuns runs{};
    /// The round's hash. The client builds its cursor from the ledger id, `sequence` and this hash.
    std::uint64_t hash = 0;
    std::string holder{};  ///< the token holder's address if the client should switch to it, otherwise empty
    friend bool operator==(const Ack&, const Ack&) = default;
};
struct Busy {
    std::string client_id;
    ClientSequence first;  ///< the first client sequence of the rejected batch
    std::uint64_t retry_after_ms = 0;
    friend bool operator==(const Busy&, const Busy&) = default;
};
struct Reject {
    std::string client_id;
    ClientSequence sequence;  ///< for `other_history`, this is the first lost ledger sequence, if known
    RejectCode code = RejectCode::malformed;
    std::string text;
    friend bool operator==(const Reject&, const Reject&) = default;
};
/// Answers a CompareRequest.
struct Compared {
    std::string client_id{};
    std::uint64_t passed = 0;   ///< how many of the first messages are in the log, or were deleted from it
    std::uint64_t checked = 0;  ///< how many of those there are up to the last one that was found
    Sequence after{};           ///< where the next request goes on
    bool differs = false;       ///< the log does not have the next message
    friend bool operator==(const Compared&, const Compared&) = default;
};
struct ByeReply {
    std::string client_id;
    friend bool operator==(const ByeReply&, const ByeReply&) = default;
};
/// Confirms that a keyed push, or an earlier one that it repeats, is durable.
struct KeyedAck {
    std::string client_id;
    std::uint64_t request = 0;
    Sequence first;  ///< the messages have consecutive sequences
    std::uint64_t count = 0;
    Round round;
    std::uint64_t hash = 0;  ///< see Ack
    struct Push {
        std::uint64_t request = 0;
        Sequence first;
        std::uint64_t count = 0;
        friend bool operator==(const Push&, const Push&) = default;
    };
    std::vector<Push> others{};  ///< pushes from a KeyedBatch that are in the same round
    friend bool operator==(const KeyedAck&, const KeyedAck&) = default;
};
struct KeyedReject {
    std::string client_id;
    std::uint64_t request = 0;
    RejectCode code = RejectCode::malformed;
    std::string text;
    friend bool operator==(const KeyedReject&, const KeyedReject&) = default;
};
/// Replies to plain text messages: `OK <sequence>` or `ERR <code> <text>`.
struct TextOk {
    Sequence sequence;
    friend bool operator==(const TextOk&, const TextOk&) = default;
};
struct TextError {
    RejectCode code = RejectCode::malformed;
    std::string text;
    friend bool operator==(const TextError&, const TextError&) = default;
};
struct NodesReply {
    LedgerId ledger{};                 ///< the ledger that the node writes
    std::vector<std::string> nodes{};  ///< the client addresses of the live nodes, such as "172.18.0.3:5001"
    friend bool operator==(const NodesReply&, const NodesReply&) = default;
};
/// The status of a node and its ring as a JSON document. See docs/reference/json.md.
struct StatusReply {
    std::string json;
    friend bool operator==(const StatusReply&, const StatusReply&) = default;
};

using ClientReply = std::variant<Welcome, Ack, Busy, Reject, ByeReply, TextOk, TextError, StatusReply, NodesReply,
                                 KeyedAck, KeyedReject, Compared>;

[[nodiscard]] Bytes encode(const ClientReply& reply);
/// Decodes a msgpack reply. Returns nullopt for an unknown kind of reply, which the client must ignore.
/// Fails with `malformed`, or with `unsupported` for an unknown protocol version or reject code.
Result<std::optional<ClientReply>> decode_reply(BytesView frame);

}  // namespace anel

// Version 1 of the client protocol: what clients and nodes say to each other. docs/PROTOCOL.md, part 1, specifies it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "anel/ids.hpp"
#include "common/blob.hpp"
#include "common/limits.hpp"
#include "common/msgpack/field_reader.hpp"
#include "common/reading/cursor.hpp"
#include "common/result.hpp"
#include "common/sequence_runs.hpp"

namespace anel {

inline constexpr std::uint64_t client_protocol_version = 1;

// --- from a client -------------------------------------------------------------------------------

struct HelloRequest {
    std::string client_id;
    Instance instance;
    ClientSequence sent;    ///< the highest client sequence that this instance ever pushed, or 0
    Round session_epoch{};  ///< of the session to continue, as its welcome said; 0 if any session will do
    Cursor cursor{};        ///< after the last message that was acked to this client; not sent if it has no ledger
    friend bool operator==(const HelloRequest&, const HelloRequest&) = default;
};

/// A batch. It points into the frame that it was read from.
struct PushRequest {
    std::string_view client_id;
    Instance instance;
    ClientSequence first;
    std::uint32_t count = 0;  ///< at least 1
    BytesView messages;       ///< `count` times [timestamp, payload], for MessageReader
    [[nodiscard]] ClientSequence last() const { return {first.value + count - 1}; }
};

struct ByeRequest {
    std::string client_id;
    Instance instance;
    friend bool operator==(const ByeRequest&, const ByeRequest&) = default;
};

struct StatusRequest {
    friend bool operator==(const StatusRequest&, const StatusRequest&) = default;
};

/// Asks for a NodesReply now, and for another one whenever that changes. A REQ socket gets only the first.
struct NodesRequest {
    friend bool operator==(const NodesRequest&, const NodesRequest&) = default;
};

using ClientRequest = std::variant<HelloRequest, PushRequest, ByeRequest, StatusRequest, NodesRequest>;

/// One message of a batch. The payload points into the frame.
struct Message {
    Timestamp timestamp = 0;
    std::string_view payload;
    friend bool operator==(const Message&, const Message&) = default;
};

/// Reads the messages of a PushRequest one after the other.
class MessageReader {
public:
    explicit MessageReader(const PushRequest& push) : reader_{push.messages}, left_{push.count} {}
    [[nodiscard]] bool more() const { return left_ > 0; }
    /// The next message. Only for a push that is known to be well formed.
    Message next();
    /// The next message of any push. Returns none at the end, or if what follows is not [timestamp, payload].
    std::optional<Message> try_next();
    /// Whether all messages were read, and no bytes follow them.
    [[nodiscard]] bool done() const { return left_ == 0 && reader_.done(); }

private:
    FieldReader reader_;
    std::uint32_t left_;
};

/// A request that cannot be read: why, and what could be read of its sender, so that the refusal reaches the right
/// batch.
struct BadRequest {
    ErrorCode code = ErrorCode::malformed;  ///< malformed, too_large or unsupported
    std::string text;
    std::string client_id;    ///< empty if it could not be read
    Instance instance;        ///< 0 if it could not be read
    ClientSequence sequence;  ///< the first client sequence of the batch, 0 if it could not be read
};

/// Reads and checks one frame of a client: version, kind, types, sizes against `limits`, and that no bytes follow.
/// Never throws, and never allocates a size that the sender merely states.
[[nodiscard]] tl::expected<ClientRequest, BadRequest> decode_request(BytesView frame,
                                                                     const limits::ClientLimits& limits);

/// Reads a frame that a node has already accepted, so its sizes were checked. The messages of a push are not checked
/// here; MessageReader::try_next() does that.
[[nodiscard]] std::optional<ClientRequest> decode_taken(BytesView frame);

/// The request, if it is a hello that carries a cursor. For any other frame this reads only the first bytes.
[[nodiscard]] std::optional<HelloRequest> decode_hello_with_cursor(BytesView frame);

[[nodiscard]] Bytes encode(const HelloRequest& request);
[[nodiscard]] Bytes encode(const ByeRequest& request);
[[nodiscard]] Bytes encode(const StatusRequest& request);
[[nodiscard]] Bytes encode(const NodesRequest& request);
[[nodiscard]] Bytes encode_push(std::string_view client_id, Instance instance, ClientSequence first,
                                const std::vector<Message>& messages);

/// Whether a frame is plain text and not msgpack. A msgpack array, map or string begins with a byte from 0x80 to 0xbf,
/// or with one from 0xdc to 0xdf that no byte from 0x80 to 0xbf follows. No UTF-8 text begins that way.
[[nodiscard]] inline bool is_plain_text(BytesView frame) {
    const auto continues = [&](std::size_t at) {
        return at < frame.size() && (std::to_integer<unsigned>(frame[at]) & 0xc0U) == 0x80U;
    };
    const bool wide_head = !frame.empty() && frame.front() >= std::byte{0xdc} && frame.front() <= std::byte{0xdf};
    return !continues(0) && (!wide_head || continues(1));
}
/// Client ids with this prefix belong to the nodes themselves: each has a client for the plain text that it is given.
inline constexpr std::string_view anonymous_prefix = "anon:";
/// The round that begins a session of a client id with this prefix rotates the output file. This is how `anel rotate`
/// asks for that.
inline constexpr std::string_view rotate_prefix = "rotate/";

// --- from a node ---------------------------------------------------------------------------------

enum class RejectCode {
    // final: the same request will never be accepted
    too_large,
    malformed,
    conflict,
    session_retired,
    wrong_name,     ///< the client's key does not allow this client id
    other_ledger,   ///< the hello's cursor is in the ledger of another ring
    other_history,  ///< this ledger does not contain that cursor: an older state was restored
    // try again, or another node
    gap,
    hello_first,
    no_ring,
    too_many_sessions,
    shutting_down,
    disk_full,
    ledger_away,  ///< the servers that store the ledger of a ring on several machines do not answer
    busy,         ///< for plain text only. A push is answered by a Busy, which says when to try again
    unknown,      ///< for plain text only, and not a refusal: the text may be written, now or later
};
[[nodiscard]] std::string_view name_of(RejectCode code);
[[nodiscard]] std::optional<RejectCode> reject_code_named(std::string_view name);
[[nodiscard]] bool is_final(RejectCode code);

struct Welcome {
    std::string client_id;
    ClientSequence last;  ///< the last client sequence that is written
    NodeId node;
    limits::ClientLimits limits;
    Round session_epoch{};  ///< a client that has pushed anything names it in each later hello
    friend bool operator==(const Welcome&, const Welcome&) = default;
};
/// An ack covers every client sequence up to `last`. It is sent only when all of them are durable.
struct Ack {
    std::string client_id;
    ClientSequence last;
    Sequence sequence;  ///< ledger sequence of `last`
    Round round;
    SequenceRuns runs{};     ///< of the last messages up to `last`; none if the node knows only the sequence of `last`
    std::uint64_t hash = 0;  ///< of `round`. With the ledger and `sequence` it is the cursor after `last`
    std::string holder{};    ///< the node that a busy client may go to, as a NodesReply has it; empty: none
    friend bool operator==(const Ack&, const Ack&) = default;
};
struct Busy {
    std::string client_id;
    ClientSequence first;  ///< of the refused batch
    std::uint64_t retry_after_ms = 0;
    friend bool operator==(const Busy&, const Busy&) = default;
};
struct Reject {
    std::string client_id;
    ClientSequence sequence;  ///< with `other_history` a ledger sequence: the first that is gone, if that is known
    RejectCode code = RejectCode::malformed;
    std::string text;
    friend bool operator==(const Reject&, const Reject&) = default;
};
struct Byed {
    std::string client_id;
    friend bool operator==(const Byed&, const Byed&) = default;
};
/// The answers to plain text: `OK <sequence>` and `ERR <code> <text>`.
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
    std::vector<std::string> nodes{};  ///< where clients reach the live nodes, "172.18.0.3:5000"
    friend bool operator==(const NodesReply&, const NodesReply&) = default;
};
/// What a node reports about itself and the ring, as one JSON document. docs/reference/JSON.md lists its fields.
struct StatusReply {
    std::string json;
    friend bool operator==(const StatusReply&, const StatusReply&) = default;
};

using ClientReply = std::variant<Welcome, Ack, Busy, Reject, Byed, TextOk, TextError, StatusReply, NodesReply>;

[[nodiscard]] Bytes encode(const ClientReply& reply);
/// For clients: reads a msgpack reply (not the answers to plain text). Returns none for an unknown kind, which the
/// client must ignore.
[[nodiscard]] Result<std::optional<ClientReply>> decode_reply(BytesView frame);

}  // namespace anel

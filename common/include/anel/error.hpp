// The errors of the client library, which include the nodes' rejections. Each has a machine-readable code and a
// human-readable message.
#pragma once

#if __cplusplus < 202302L
#error "Anel's headers need C++23: compile with -std=c++23, or link the CMake target anel::client"
#include <anel/needs-c++23>  // does not exist, which spares you the errors that would follow
#endif

#include <expected>
#include <string>
#include <string_view>

namespace anel::client {

/// The kind of a ClientError. Later versions may add more.
enum class Code {
    // Permanent rejections from a node: retrying will not help. See docs/reference/protocol.md, section 1.8.
    too_large,
    malformed,
    conflict,
    session_retired,
    wrong_name,     ///< the client's key does not allow this client id
    other_ledger,   ///< the hello's cursor belongs to a different ring's ledger
    other_history,  ///< the cursor is no longer in the ledger, because an older state was restored
    // Temporary rejections: retry later, or on another node.
    gap,
    hello_first,
    no_ring,
    too_many_sessions,
    shutting_down,
    disk_full,
    ledger_away,  ///< the servers that store the replicated ledger are not responding
    needs_key,    ///< the ring has no keys, and the client is not a local user who may read output.txt
    busy,         ///< the node cannot take more messages right now
    unknown,      ///< the node cannot tell whether a message will be stored; this library reports `no_ring` instead

    unsupported,   ///< the node is newer than this client; the text contains its reply
    unreachable,   ///< a node cannot be reached, or does not answer
    handshake,     ///< the ring requires a key and this client has none, or vice versa
    would_block,   ///< too many messages are queued or in flight (see Options::window_messages)
    timeout,       ///< the call timed out, but the client keeps retrying
    closed,        ///< the client was closed, or has given up
    cannot_start,  ///< the options or the key cannot be used, or the process has run out of threads or descriptors
    forked,        ///< a forked child has inherited the object; it may destroy it, and must open its own

    idempotency_conflict,  ///< the idempotency key was already used for a different message

    // Reader errors.
    removed,       ///< the file with the next message was deleted by retention or by an operator
    damaged,       ///< the next message is corrupt
    name_refused,  ///< the reader's name was removed, belongs to another key, or cannot be created

    // Producer errors.
    out_of_order,     ///< the message number is not the next in sequence
    state_damaged,    ///< the saved state is corrupt, or was not created by a Producer
    state_newer,      ///< the state was saved by a newer version of the library
    state_stale,      ///< the ring has more than `max_count` messages, so the program's data is out of date
    state_not_saved,  ///< `save_state` failed
};

/// Returns the name of the enumerator. The Python library uses the same names.
[[nodiscard]] std::string_view name_of(Code code);

/// Check `code` to handle an error. The text may change in any release.
struct ClientError {
    Code code = Code::closed;
    std::string text;  ///< a one-line, human-readable description
    friend bool operator==(const ClientError&, const ClientError&) = default;
};

/// Holds either a value or an error, like std::expected.
template <class T>
using Expected = std::expected<T, ClientError>;

/// Formats the error as "code: text". The generic codes `closed`, `unreachable` and `timeout` are omitted.
[[nodiscard]] std::string to_text(const ClientError& error);

}  // namespace anel::client

// Why a client could not do something: a code for programs, and a line for people.
#pragma once

#include <string>
#include <string_view>
#include <tl/expected.hpp>

namespace anel::client {

/// The kind of a ClientError. Later versions may add more.
enum class Code {
    // The reject codes of a node. docs/PROTOCOL.md, section 1.8, explains them.
    too_large,
    malformed,
    conflict,
    session_retired,
    wrong_name,
    other_ledger,
    other_history,
    gap,
    hello_first,
    no_ring,
    too_many_sessions,
    shutting_down,
    disk_full,
    ledger_away,
    busy,

    unsupported,   ///< a node is newer than this client; the text has what it said
    unreachable,   ///< a node cannot be reached, or does not answer
    handshake,     ///< the ring needs a key and this client has none, or the other way round
    would_block,   ///< the window is full
    timeout,       ///< the call has waited long enough; the client keeps trying
    closed,        ///< the client was closed, or has given up
    cannot_start,  ///< the options or the key cannot be used, or the process has run out of threads or descriptors

    // Only from a Reader.
    removed,       ///< the next message was in a file that retention or an operator has removed
    damaged,       ///< the next message is not as it was written
    name_refused,  ///< the reader's name was removed, belongs to another key, or cannot be made

    // Only from a Producer.
    out_of_order,     ///< the number of the message is not the next one
    state_damaged,    ///< this is not a state that a producer has made
    state_newer,      ///< a newer version of the library has made the state
    state_stale,      ///< the ring has more messages than `max_count`: the program's data is an old copy
    state_not_saved,  ///< `save_state` has failed
};

/// The name of a code, as it is written above. The Python library has the same names.
[[nodiscard]] std::string_view name_of(Code code);

/// Programs decide by the code. The text may change with any version.
struct ClientError {
    Code code = Code::closed;
    std::string text;  ///< one line for people
    friend bool operator==(const ClientError&, const ClientError&) = default;
};

/// A value, or why there is none. It has the interface of std::expected.
template <class T>
using Expected = tl::expected<T, ClientError>;

/// "code: text", or only the text where the code adds nothing.
[[nodiscard]] std::string to_text(const ClientError& error);

}  // namespace anel::client

// What became of a message.
#pragma once

#include <string>
#include <variant>

#include "common/ids.hpp"

namespace anel::client {

/// The message is in the ledger and survives a power cut. Acks are cumulative: one ack covers many messages, and names
/// the ledger sequence and the round of the last one only.
///
/// For example, messages 1 to 100 are pushed at once. All of them may get `acked_sequence` 5100, which is the ledger
/// sequence of message 100.
struct Durable {
    Sequence acked_sequence;  ///< ledger sequence of the last message that the ack covers, not of each
    Round acked_round;        ///< the round of that message; this message's own round may be an earlier one
    friend bool operator==(const Durable&, const Durable&) = default;
};

/// The message is not in the ledger, and will not be unless it is pushed again.
struct Refused {
    /// A reject code of the protocol (docs/PROTOCOL.md), `would_block` or `closed`. If the client gave up, this is the
    /// last code that a node sent.
    std::string code;
    std::string text;  ///< one line for people
    friend bool operator==(const Refused&, const Refused&) = default;
};

/// Nobody can say whether the message is in the ledger: it was sent, and no node has reported its outcome. This is also
/// the outcome of a message that an outbox file keeps: the next client that starts with the file sends it, exactly
/// once, and nobody else should send it.
struct Unknown {
    std::string why;    ///< one line for people
    bool kept = false;  ///< the outbox file has the message; with `sync_outbox`, on the disk
    friend bool operator==(const Unknown&, const Unknown&) = default;
};

/// The outcome of a message. It is reported exactly once.
using Outcome = std::variant<Durable, Refused, Unknown>;

/// The number of a message in one Client object, in the order of its pushes, from 1. It is not the client sequence of
/// the protocol, which is known only after a node has reported the state of the session.
using Ordinal = Strong<struct OrdinalTag>;

/// The messages of one call that were accepted.
struct Taken {
    Ordinal first;
    Ordinal last;
    [[nodiscard]] std::size_t count() const { return last.value - first.value + 1; }
};

/// The outcome of the messages from `first` to `last`. Each message is in one such run.
struct Settled {
    Ordinal first;
    Ordinal last;
    Outcome outcome;
};

}  // namespace anel::client

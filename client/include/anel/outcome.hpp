// The possible outcomes of sending a message.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <anel/error.hpp>
#include <anel/ids.hpp>

namespace anel::client {

/// The message is stored in the ledger and will survive power loss.
struct Durable {
    /// The message's sequence number in the ledger. It may be missing if the message was resent or an ack was lost,
    /// because the ring only remembers the sequence of each client's last message. If present, it is always correct.
    std::optional<Sequence> sequence;
    Round acked_round;  ///< the round reported by the ack; the message may have been written earlier
    friend bool operator==(const Durable&, const Durable&) = default;
};

/// The message was not stored, and the client will not retry it. If the client gave up, `code` is the last error code
/// received from a node, or `closed` if there was none.
struct Refused : ClientError {};

/// The message may or may not be stored: it was sent, but no node has reported its outcome.
struct Unknown : ClientError {};

/// The outcome of a message. It is reported exactly once.
using Outcome = std::variant<Durable, Refused, Unknown>;

/// Messages that were acked to this client are no longer in the ledger, because a backup or a snapshot was restored.
/// Their sequence numbers will be reused for other messages.
struct Lost {
    std::optional<Sequence> first;  ///< the sequence number of the first message known to be lost, if available
    /// The sequence of the last acked message. If there was an earlier loss, this is only an upper bound.
    Sequence last;
    std::string text;  ///< a one-line, human-readable description
    friend bool operator==(const Lost&, const Lost&) = default;
};

/// A message's position among all messages pushed to one Client object, starting at 1. This is different from the
/// protocol's client sequence, which can only be assigned after a node has reported the state of the session.
using Ordinal = Strong<struct OrdinalTag>;

/// The range of messages that one call accepted.
struct Taken {
    Ordinal first;
    Ordinal last;
    [[nodiscard]] std::size_t count() const { return last.value - first.value + 1; }
};

/// The outcome of the messages from `first` to `last`, inclusive. Every message is reported in exactly one such range.
struct Settled {
    Ordinal first;
    Ordinal last;
    Outcome outcome;  ///< the outcome of `first`; the others differ only in their sequence numbers
    /// The ledger sequence of each message. Empty unless the messages are Durable and their sequences are known.
    std::vector<Sequence> sequences{};

    /// Returns the outcome of one message in the range, including its sequence number.
    [[nodiscard]] Outcome outcome_of(Ordinal message) const {
        if (sequences.empty()) return outcome;
        return Durable{sequences.at(message.value - first.value), std::get<Durable>(outcome).acked_round};
    }
};

}  // namespace anel::client

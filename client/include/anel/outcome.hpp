// What became of a message.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <anel/error.hpp>
#include <anel/ids.hpp>

namespace anel::client {

/// The message is in the ledger and survives a power cut.
struct Durable {
    /// The ledger sequence of this message. It may be unknown if the message had to be sent again, or if an ack was
    /// lost: the ring remembers only the sequence of a client's last message. It is never a wrong number.
    std::optional<Sequence> sequence;
    Round acked_round;  ///< the round that the ack named; this message's own round may be an earlier one
    friend bool operator==(const Durable&, const Durable&) = default;
};

/// The message is not in the ledger, and will not be unless it is pushed again. If the client gave up, the code is the
/// last one that a node sent, or `closed`.
struct Refused : ClientError {};

/// Nobody can say whether the message is in the ledger: it was sent, and no node has reported its outcome.
struct Unknown : ClientError {};

/// The outcome of a message. It is reported exactly once.
using Outcome = std::variant<Durable, Refused, Unknown>;

/// Messages that were acked to this client are no longer in the ledger, because a backup or a snapshot was restored.
/// Their sequences will be given to other messages.
struct Lost {
    std::optional<Sequence> first;  ///< at least the messages from here on are gone; none: the ring cannot tell
    Sequence last;                  ///< of the last message that was acked; after an earlier loss, at most this
    std::string text;               ///< one line for people
    friend bool operator==(const Lost&, const Lost&) = default;
};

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
    Outcome outcome;  ///< of the first one. The others differ only in their sequences
    /// The ledger sequence of each of them, if they are Durable and that is known; else empty.
    std::vector<Sequence> sequences{};

    /// The outcome of one of its messages, with the sequence of that message.
    [[nodiscard]] Outcome outcome_of(Ordinal message) const {
        if (sequences.empty()) return outcome;
        return Durable{sequences.at(message.value - first.value), std::get<Durable>(outcome).acked_round};
    }
};

}  // namespace anel::client

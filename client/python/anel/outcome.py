"""The outcomes of sending a message, and the exceptions that clients and readers raise."""

from __future__ import annotations

from itertools import repeat
from typing import Iterable, Iterator, NamedTuple, Union


class Durable(NamedTuple):
    """The message is stored in the ledger and will survive power loss.

    `sequence` may be None if the message was resent or an ack was lost, because the ring only remembers the sequence of
    each client's last message. If present, it is always correct.
    """

    sequence: int | None  # the ledger sequence of this message
    acked_round: int  # the round in the ack; the message itself may be in an earlier round


def durables(sequences: Iterable[int | None], acked_round: int) -> Iterator[Durable]:
    """Yields a Durable for each sequence, bypassing the slow NamedTuple constructor."""
    return map(tuple.__new__, repeat(Durable), zip(sequences, repeat(acked_round)))


class CodedError(Exception):
    """The base class of this package's exceptions. `code` is machine-readable, and `text` is human-readable."""

    def __init__(self, code: str, text: str) -> None:
        super().__init__(code, text)
        self.code = code
        self.text = text

    def __str__(self) -> str:
        return f"{self.code}: {self.text}"


class Unreadable(CodedError):
    """No node can provide the next message. The reader does not advance, so the read can be retried.

    `code` is `removed`, `damaged`, `other_ledger`, `other_history`, `name_refused`, `needs_key` or `malformed`, and `text` describes the problem.
    To skip lost messages, start a new reader at the sequence `resume`. If skipping would not help, `resume` is None.
    """

    def __init__(self, code: str, text: str, resume: int | None = None) -> None:
        super().__init__(code, text)
        self.resume = resume


class Error(CodedError):
    """The base class for errors that occur while sending messages."""

    def again(self) -> Error:
        """Returns a fresh exception, because raising the same object repeatedly would accumulate tracebacks."""
        return type(self)(self.code, self.text)


class Refused(Error):
    """The message was not stored, and will not be unless you push it again.

    `code` is a reject code from docs/reference/protocol.md, `would_block` (the window is full) or `closed`. If the client gave
    up, it is the last code received from a node.
    """


class Closed(Refused):
    """The message was never sent, because the client was closed or its session has ended."""


class IdempotencyConflict(Refused):
    """The idempotency key was already used for a different message. `code` is `idempotency_conflict`.

    Only `send` raises this. The client continues, and `flush` and `close` do not raise it again.
    """


class Unknown(Error):
    """The message was sent, but the client cannot determine whether it has been or will be stored."""


class ResumeError(Error):
    """A Producer cannot determine where to resume. See `Producer.resume` for the codes."""


class Lost(Error):
    """Messages that were acked to this client are no longer in the ledger, because a backup or snapshot was restored.

    `first` is the first sequence known to be lost, or None if the ring cannot determine it. `last` is the sequence of
    the last acked message, or an upper bound if there was an earlier loss. The lost sequence numbers will be reused.
    """

    def __init__(self, code: str, text: str, first: int | None = None, last: int = 0) -> None:
        super().__init__(code, text)
        self.first = first
        self.last = last

    def again(self) -> Error:
        return Lost(self.code, self.text, self.first, self.last)


Outcome = Union[Durable, Error]

"""What became of a message: a Durable, or one of the errors. A reader has one error, Unreadable."""

from __future__ import annotations

from itertools import repeat
from typing import Iterable, Iterator, NamedTuple, Union


class Durable(NamedTuple):
    """The message is in the ledger and survives a power cut.

    `sequence` may be None if the message had to be sent again, or if an ack was lost: the ring remembers only the
    sequence of a client's last message. It is never a wrong number.
    """

    sequence: int | None  # the ledger sequence of this message
    acked_round: int  # the round that the ack named; this message's own round may be an earlier one


def durables(sequences: Iterable[int | None], acked_round: int) -> Iterator[Durable]:
    """A Durable for each sequence. It avoids their constructor, which is written in Python and much slower."""
    return map(tuple.__new__, repeat(Durable), zip(sequences, repeat(acked_round)))


class CodedError(Exception):
    """Every exception of this package has a `code` for programs and a `text` for people."""

    def __init__(self, code: str, text: str) -> None:
        super().__init__(code, text)
        self.code = code
        self.text = text

    def __str__(self) -> str:
        return f"{self.code}: {self.text}"


class Unreadable(CodedError):
    """No node can give the next message. The reader stays where it is, and may be asked again.

    `code` is `removed`, `damaged`, `other_ledger` or `other_history`, and `text` names the sequences. To go on without
    the lost messages, start a new reader at the sequence `resume`; it is None if the cursor is of no use here.
    """

    def __init__(self, code: str, text: str, resume: int | None = None) -> None:
        super().__init__(code, text)
        self.resume = resume


class Error(CodedError):
    """A message that is not known to be durable."""

    def again(self) -> Error:
        """A copy of this exception. One that is raised in several places would gather all their tracebacks."""
        return type(self)(self.code, self.text)


class Refused(Error):
    """The message is not in the ledger and will not be unless it is pushed again.

    `code` is a reject code of docs/PROTOCOL.md, `would_block` (the window is full) or `closed`. If the client gave up,
    it is the last code that a node sent.
    """


class Closed(Refused):
    """The message was never sent, because the client was closed or its session has ended."""


class Unknown(Error):
    """The message was sent, and nobody can say whether it is in the ledger or will be."""


class ResumeError(Error):
    """A Producer cannot tell how many of its messages the ring has. `Producer.resume` lists the codes."""


class Lost(Error):
    """Messages that were acked to this client are no longer in the ledger: a backup or a snapshot was restored.

    `last` is the sequence of the last message that was acked; after an earlier loss, at most this. At least those from
    `first` on are gone; it is None if the ring cannot tell. The lost sequences will be given to other messages.
    """

    def __init__(self, code: str, text: str, first: int | None = None, last: int = 0) -> None:
        super().__init__(code, text)
        self.first = first
        self.last = last

    def again(self) -> Error:
        return Lost(self.code, self.text, self.first, self.last)


Outcome = Union[Durable, Error]

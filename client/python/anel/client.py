"""The thread-safe client, which talks to the ring from a background thread."""

from __future__ import annotations

import threading
from concurrent.futures import Future
from operator import attrgetter
from time import monotonic
from types import TracebackType
from typing import Iterable

from .exit_hook import CLOSE_TIMEOUT, INTERRUPTED_CLOSE_TIMEOUT
from .key import KeyFile
from .options import Options, check_process, checked_timeout, nodes_and_key
from .outcome import Durable, Error
from .plural import plural
from .shell import Text, packed, with_key
from .threaded import Threaded


class _Condition(threading.Condition):
    """A condition variable that acquires and releases its lock without running Python code."""

    def __init__(self) -> None:
        self.lock = threading.RLock()
        super().__init__(self.lock)

    __enter__ = property(attrgetter("lock.__enter__"))  # type: ignore[assignment]
    __exit__ = property(attrgetter("lock.__exit__"))  # type: ignore[assignment]


class _Future(Future[Durable]):
    """A running future that Ctrl-C cannot leave locked.

    A signal handler can raise an exception in any Python code, including in the middle of `Condition.__enter__`. The
    client's thread would then block on that lock forever. `Future` has no public way to replace its condition, so we
    set a private attribute. If a later Python version renames it, this class behaves like an ordinary future.
    """

    def __init__(self) -> None:
        super().__init__()
        self._condition = _Condition()
        self.set_running_or_notify_cancel()


class Client(Threaded):
    """Sends messages to a ring and reports the outcome of each. All methods are thread-safe.

        with Client("127.0.0.1:5001..5005") as client:
            future = client.push("hello")    # sent immediately, or batched under load
            future.result()                  # returns a Durable, or raises Refused, Closed or Unknown
            client.post("hello")             # much faster; errors are raised by `flush` or on leaving the block

    Messages are stored in the order in which they were pushed. The client retries forever, failing over between nodes.
    To give up, use the timeout of `flush` or `close`. After a fork, the child must create its own client.

    If the program ends without closing the client, it waits up to 10 s for the pending acks, and warns of the rest.

    A Client does not persist anything. For exactly-once delivery across restarts of your program, use a Producer,
    or pass an idempotency key to `send`.
    """

    def __init__(
        self,
        nodes: str | Iterable[str] | None = None,
        client_id: str | None = None,
        *,
        key_file: KeyFile | None = None,
        options: Options = Options(),
    ) -> None:
        """Starts connecting in the background.

        nodes: "host:port" addresses, as a list or a comma-separated string. "host:5001..5005" is a port range.
            Defaults to the environment variable ANEL_NODES, in which case `key_file` defaults to ANEL_KEY.
        client_id: 1 to 64 bytes, unique among running clients. The first message claims it. Defaults to a random id.
        key_file: the path of the client's key file, created by `anel key new`.
        @raise ValueError: an argument is invalid.
        """
        nodes, key_file = nodes_and_key(nodes, key_file)
        super().__init__(nodes, client_id, key_file, options)

    def push(self, text: Text, time: int | None = None, *, timeout: float | None = None) -> Future[Durable]:
        """Queues a message. If the window is full, waits up to `timeout` seconds for room.

        time: the sort key within a round. Defaults to the current time in microseconds since 1970.
        @return a future for the outcome, which cannot be cancelled.
            Its callbacks run on the client's thread, where `push` never blocks.
        @raise Refused: the message is `too_large`, the window is still full (`would_block`), or the session has ended.
        """
        check_process(self._process)
        future = _Future()
        self._accept(packed(text, time), future, timeout)
        return future

    def post(self, text: Text, time: int | None = None, *, timeout: float | None = None) -> None:
        """Like `push`, but much faster because it does not create a future.

        If the message fails, the `anel` logger emits a warning, `failed` is incremented, and the next `flush` or
        `close` raises the error.
        @raise Refused: the message is `too_large`, the window is still full (`would_block`), or the session has ended.
        """
        check_process(self._process)
        self._accept(packed(text, time), None, timeout)

    def send(
        self, text: Text, time: int | None = None, *, timeout: float | None = None,
        idempotency_key: str | bytes | None = None,
    ) -> Durable:
        """Pushes a message and waits until it is durable.

        idempotency_key: 1 to 255 bytes that name the event, such as "order-17". The message is stored only once for
            its key, even if another process repeats the call, and a repeat returns the original sequence. The ring
            remembers each key for at least two minutes, and always the last 100,000. It shares them with plain text's
            `key=`. The message is stored after all messages that were durable before the call, and before all that are
            pushed after it returns. It is not ordered with messages that are pending at the same time.
        @raise IdempotencyConflict: the key was already used for a different text.
        @raise Refused, Closed: the message was not stored. The code is `would_block` if the window stayed full.
        @raise Unknown: the message may or may not have been stored.
        @raise TimeoutError: there is no outcome after `timeout` seconds. The client keeps retrying, so do not resend
            the message unless it has an idempotency key.
        """
        self._refuse_own_thread()
        outcome = self._outcome_of(with_key(packed(text, time), idempotency_key), timeout)
        if isinstance(outcome, Error):
            raise outcome.again()
        return outcome

    def flush(self, timeout: float | None = None) -> None:
        """Waits until the outcome of every message is known.

        @raise Error: the first failure since the last flush, or Lost if acked messages were lost.
        @raise TimeoutError: messages are still pending after `timeout` seconds. The client keeps retrying.
        """
        check_process(self._process)
        self._refuse_own_thread()
        errors = self._errors
        if not self._wait_for(lambda: self.unsettled == 0, checked_timeout(timeout)):
            raise TimeoutError(f"{plural(self.unsettled, 'message')} without an ack; {self._why_no_ack()}")
        self._raise_first_error(errors)

    def close(self, timeout: float | None = CLOSE_TIMEOUT, *, bye: bool = True) -> None:
        """Flushes and closes the client. Unless `bye` is false, also ends the session. Calling it again has no effect.

        After `timeout` seconds, pending messages fail with Unknown if they were sent, and with Closed otherwise.
        @raise Error: the first failure since the last flush, or Lost if acked messages were lost.
        """
        check_process(self._process)
        self._refuse_own_thread()
        begin, timeout = monotonic(), checked_timeout(timeout)
        errors = self._errors
        if self._wait_for(lambda: self.unsettled == 0, timeout) and bye:
            self._leaving = True
            self._wait_for(lambda: self._finished, None if timeout is None else begin + timeout - monotonic())
        self._stopping = True
        self._wait_for(lambda: self._finished, None)
        self._raise_first_error(errors)

    def __enter__(self) -> Client:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._is_inherited():
            return  # we are in a forked child, and the client belongs to the parent
        try:
            self.close(INTERRUPTED_CLOSE_TIMEOUT if isinstance(error, KeyboardInterrupt) else CLOSE_TIMEOUT)
        except Error as lost:
            if error is None:
                raise
            error.add_note(f"In addition, a message was not acked: {lost}")

"""A throw-away ring for an application's tests (docs/guides/test-your-application.md)."""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
import tempfile
import time
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Iterator

from .reader import Reader

START_TIMEOUT = 60.0  # seconds
START_ATTEMPTS = 3  # another program may take a free port before the node binds it


@dataclass(frozen=True)
class Ring:
    nodes: str  # the addresses for a Client or a Producer
    feeds: str  # the addresses for a Reader
    folder: Path  # the data folder
    processes: tuple[subprocess.Popen[bytes], ...]  # send them SIGSTOP and SIGCONT to test an outage

    def messages(self) -> list[str]:
        """Returns the stored messages in order. Bytes that are not UTF-8 become surrogates, as in `os.fsdecode`."""
        with Reader(self.feeds, follow=False) as reader:
            found = [message.payload.decode(errors="surrogateescape") for message in iter(lambda: reader.read(START_TIMEOUT), None)]
            if not reader.at_end:
                raise TimeoutError(f"the test's ring does not answer: {reader.last_error}")
        return found


@contextmanager
def ring(nodes: int = 1, **settings: object) -> Iterator[Ring]:
    """Runs a ring on free ports and in a temporary folder, and removes it afterwards. It ignores the `ANEL_` variables.

    settings: for `aneld`, such as `format="jsonl"` or `message_bytes=4096`.
    @raise RuntimeError: `aneld` or `anel` is not on the PATH, or a node does not start.
    """
    if not 1 <= nodes <= 64:
        raise ValueError(f"a ring has 1 to 64 nodes, not {nodes}")
    for program in "aneld", "anel":
        if not shutil.which(program):
            raise RuntimeError(f"{program} is not on the PATH; the Python package does not contain it, so install Anel's programs")
    settings.setdefault("log", "error")
    flags = [f"--{name.replace('_', '-')}={value}" for name, value in settings.items()]
    for _ in range(START_ATTEMPTS):
        with ExitStack() as cleanup:
            top = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="anel-")))
            started = _start(top, nodes, flags, cleanup)
            if _await_health(started):
                yield started
                return
            said = (top / "log").read_text(errors="replace").strip()
    raise RuntimeError(f"the test's ring did not start: {said or 'its nodes do not answer'}")


def _environment() -> dict[str, str]:
    return {name: value for name, value in os.environ.items() if not name.startswith("ANEL_") and name != "NOTIFY_SOCKET"}


def _start(top: Path, count: int, flags: list[str], cleanup: ExitStack) -> Ring:
    with ExitStack() as probes:
        ports = [probes.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(2 * count)]
    folder = top / "data"
    folder.mkdir()
    processes = []
    with open(top / "log", "wb") as log:
        for port, feed in zip(ports[:count], ports[count:]):
            command = ["aneld", f"--data={folder}", f"--port={port}", f"--feed-port={feed}", f"--nodes-expected={count}"]
            processes.append(cleanup.enter_context(
                subprocess.Popen([*command, *flags], env=_environment(), stdin=subprocess.DEVNULL, stdout=log, stderr=log)))
            cleanup.callback(processes[-1].kill)
    nodes, feeds = (",".join(f"127.0.0.1:{port}" for port in part) for part in (ports[:count], ports[count:]))
    return Ring(nodes, feeds, folder, tuple(processes))


def _await_health(started: Ring) -> bool:
    until = time.monotonic() + START_TIMEOUT
    while time.monotonic() < until and all(process.poll() is None for process in started.processes):
        command = ["anel", "status", "--healthy", "--nodes", started.nodes, "--timeout", "0.2"]
        if subprocess.run(command, env=_environment(), cwd=started.folder, capture_output=True, check=False).returncode == 0:
            return True
    return False

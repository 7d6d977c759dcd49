"""The command line of `anel-relay`."""

from __future__ import annotations

import argparse
import math
import os
import re
import shlex
import sys
import time
from typing import NoReturn

from . import __version__, outbox
from .key import read_key
from .options import check_client_id, parse_nodes
from .outcome import Error
from .relay import POLL_INTERVAL, InDoubt, Relay, Settings

EXIT_FAILED, EXIT_USAGE, EXIT_DECIDE, EXIT_INTERRUPTED = 1, 2, 3, 130
DESCRIPTION = """Moves the rows of the table `outbox` to a ring, each exactly once. It creates its tables if they are missing.
Your application only runs: INSERT INTO outbox (body) VALUES (...)"""
FOOTER = """Relayed rows stay in outbox_sent, and are sent again if a restore of the ring loses them.
A second relay waits as a standby.
Exit codes: 0 success, 1 the database or the ring failed, 2 usage error, 3 run the command that it names, or messages are lost.

Examples:
  anel-relay 127.0.0.1:5001..5003 postgresql:///shop --id orders
  anel-relay 127.0.0.1:5001..5003 shop.db --id orders --once"""


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        self.exit(EXIT_USAGE, f"anel-relay: {message}; see anel-relay --help\n")


def say(text: str) -> None:
    print(f"anel-relay: {text}", file=sys.stderr, flush=True)


def amount(text: str) -> float:
    try:
        number = float(text)
    except ValueError:
        number = math.nan
    if not number >= 0:
        raise argparse.ArgumentTypeError(f"{text!r} must be a number, 0 or more")
    return min(number, 3e8)  # longer times would overflow a timer


def parse(words: list[str]) -> argparse.Namespace:
    parser = Parser("anel-relay", description=DESCRIPTION, epilog=FOOTER, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("nodes", metavar="NODES", help="comma-separated host:port list; host:5001..5003 is a port range")
    parser.add_argument("database", metavar="DATABASE", help="a postgresql:// URL, or the path of a SQLite file")
    parser.add_argument("--id", required=True, help="the client id, which nothing else may use")
    parser.add_argument("--key", metavar="FILE", default=os.environ.get("ANEL_KEY") or None,
                        help="client key file, created by anel key new (default: $ANEL_KEY)")
    parser.add_argument("--keep-days", metavar="N", type=amount, default=7, help="how long to keep relayed rows (default: 7)")
    parser.add_argument("--once", action="store_true", help="relay the rows that are there, and exit")
    parser.add_argument("--timeout", metavar="SECONDS", type=amount, default=30,
                        help="with --once, give up after waiting this long for the ring or another relay (default: 30)")
    parser.add_argument("--after-restore", action="store_true",
                        help="like --once, but first look for the unrelayed rows in the log, and skip those that it has")
    parser.add_argument("--version", action="version", version=f"anel-relay {__version__}")
    flags = parser.parse_args(words)
    flags.once = flags.once or flags.after_restore
    if not flags.database or flags.database == ":memory:" or "://" in flags.database and not outbox.is_postgresql(flags.database):
        parser.error("DATABASE must be a postgresql:// URL, or the path of a SQLite file")
    try:
        parse_nodes(flags.nodes)
        check_client_id(flags.id)
        if flags.key:
            read_key(flags.key)
    except (ValueError, OSError) as error:
        parser.error(str(error))
    return flags


def command_after_restore(flags: argparse.Namespace) -> str:
    if (flags.key or "").startswith("/run/credentials/anel-relay@"):  # only the unit has that file, and the right user
        return f"the unit, with --after-restore among the OPTIONS of /etc/anel-relay/{flags.id}.env. Remove that afterwards"
    has_password = outbox.is_postgresql(flags.database) and re.search(r"://[^/]*:[^/]*@|password=", flags.database)
    key = ["--key", flags.key] if flags.key else []
    return shlex.join(["anel-relay", flags.nodes, "DATABASE" if has_password else flags.database, f"--id={flags.id}", *key,
                       *(["--keep-days", f"{flags.keep_days:g}"] if flags.keep_days != 7 else []), "--after-restore"])


def take_lock(table: outbox.Outbox, flags: argparse.Namespace) -> bool:
    """Returns False if `--once` has nothing left to do, because another relay has done it."""
    until = time.monotonic() + flags.timeout
    while not table.lock(wait=False):
        if not flags.once:
            say("another relay is running, so this one waits as a standby")
            return table.lock(wait=True)
        if table.is_empty() and not flags.after_restore:
            return False
        if time.monotonic() >= until:
            raise TimeoutError("another relay is running, and the outbox is not empty" if not flags.after_restore
                               else "another relay is running; stop it first")
        time.sleep(POLL_INTERVAL)
    return True


def relay(flags: argparse.Namespace) -> int:
    timeout = flags.timeout if flags.once else None
    settings = Settings(flags.nodes, flags.id, flags.key, flags.keep_days * 86_400, timeout, flags.once, say)
    with outbox.connect(flags.database) as table:
        if created := table.create_tables():
            say(f"created {', '.join(created)}")
        if not take_lock(table, flags):
            return 0
        running = Relay(table, settings)
        if flags.after_restore:
            running.settle_doubt()
        running.run()
        return EXIT_DECIDE if running.missing else 0


def main() -> int:
    flags = parse(sys.argv[1:])
    while True:
        try:
            return relay(flags)
        except outbox.Replaced:
            say("the database has changed, as in a restore; connecting again")
        except InDoubt as error:
            say(f"stopped, because {error}. To go on without a loss, run this once, and then start the relay again: "
                f"{command_after_restore(flags)}")
            return EXIT_DECIDE
        except outbox.DatabaseError as error:
            say(f"the database failed: {error}")
            return EXIT_FAILED
        except (Error, TimeoutError) as error:
            say(str(error))
            return EXIT_FAILED
        except KeyboardInterrupt:
            return EXIT_INTERRUPTED


if __name__ == "__main__":
    sys.exit(main())

"""Searching, compressing and reading a realistic audit log: JSON events in the `jsonl` format, with one file per day.

The events come from bench_events. All files are in the page cache, and a time includes the start of the process.
"""

import collections
import glob
import os
import re
import shlex
import shutil
import statistics
import subprocess
import time

import anel
from tests.bench import idle, measure, peers, reading, rings
from tests.bench.measure import script
from tests.bench.rings import Ring, feed_of, ports_of
from tests.bench.rows import Limit, Row
from tests.support.harness import wait_until

SETTINGS = {"ANEL_FORMAT": "jsonl", "ANEL_OUTPUT_SECONDS_MIN": "0"}
EVENTS_OF_A_DAY = 5_900  # 365 such days make 2 GB of text


def events_of(place, day, count=EVENTS_OF_A_DAY):
    return subprocess.check_output([place.program("bench_events"), str(count), str(day)])


def send(place, ring, lines, client):
    """@return the seconds that it took"""
    begun = time.monotonic()
    subprocess.run([place.program("anel"), "send", "--quiet", "--nodes", ring.addresses(), "--id", client, "-"],
                   input=lines, check=True)  # waiting with a timeout would poll
    return time.monotonic() - begun


def rotate(place, ring):
    measure.run([place.program("anel"), "rotate", "--nodes", ring.addresses()], reading.TIMEOUT)


def word_indexes(ring):
    return glob.glob(os.path.join(ring.data, ".anel", "words2", "*"))


def wait_for_indexes(ring, files):
    """The timeout applies to each index, because nodes make them at a low priority."""
    while (made := len(word_indexes(ring))) < files:
        wait_until(lambda: len(word_indexes(ring)) > made, "a node makes the next word index", step=0.2)


def write_year(place, ring, days):
    """Waits until each day is an archive with its index. @return a user with about ten events, and how many"""
    users = collections.Counter()
    for day in range(days):
        events = events_of(place, day)
        users.update(re.findall(rb'"user", ?"id": ?"(u\d+)"', events))
        send(place, ring, events, f"service-{day % 5}")
        rotate(place, ring)
    wait_for_indexes(ring, days)
    user = min(users, key=lambda one: (abs(users[one] - 10), one))
    return user.decode(), users[user]


def archive_bytes(ring):
    return sum(map(os.path.getsize, glob.glob(os.path.join(ring.data, "*.zst"))))


def index_bytes(ring):
    folder = os.path.join(ring.data, ".anel", "words2")
    return int(measure.run(["du", "--summarize", "--block-size=1", folder], reading.TIMEOUT).split()[0])


def command(*words):
    return lambda: reading.seconds_of(words)


def shell(line):
    return command("sh", "-c", line)


def search(place, days, turns):
    """The same events in one plain file and in archives. Each task has two commands: Anel's, and the usual tool."""
    with rings.shared(place, 1, SETTINGS) as ring, rings.shared(place, 1, SETTINGS | {"ANEL_COMPRESS": "zstd"}) as packed:
        for day in range(days):
            send(place, ring, events_of(place, day), f"service-{day % 5}")
        user, _ = write_year(place, packed, days)
        os.sync()
        read, output = (place.program("anel"), "read"), f"{ring.data}/output.txt"
        unpack, near_end = f"zstdcat {shlex.quote(packed.data)}/*.zst", days * EVENTS_OF_A_DAY * 99 // 100
        tasks = {"all": (command(*read, ring.data), command("cat", output)),
                 "sequence": (command(*read, ring.data, "--sequence", str(near_end)),
                              command("grep", "-m1", "-F", f'"sequence":{near_end},', output)),
                 "field": (command(*read, ring.data, "--grep", '"outcome":"denied"'),
                           command("rg", "-F", '"outcome":"denied"', output)),
                 "word": (command(*read, packed.data, "-w", "--grep", user), shell(f"{unpack} | grep -Fw {user}")),
                 "part": (command(*read, packed.data, "--grep", user), shell(f"{unpack} | grep -F {user}"))}
        sizes = {"events": days * EVENTS_OF_A_DAY, "text_bytes": os.path.getsize(output), "archive_bytes": archive_bytes(packed),
                 "index_bytes": index_bytes(packed)}
        sizes["compression"] = sizes["text_bytes"] / (sizes["archive_bytes"] + sizes["index_bytes"])

        def turn():
            ours, theirs = zip(*((one(), other()) for one, other in tasks.values()))
            return sizes | {"ours": dict(zip(tasks, ours)), "theirs": dict(zip(tasks, theirs))}
        turn()  # fills the page cache
        return [turn() for _ in range(turns)]


def searches(place, ring, user, events):
    read = [place.program("anel"), "read", ring.data, "--grep"]
    found = measure.run([*read, user, "-w"], reading.TIMEOUT)
    if found.count("\n") != events:
        raise measure.Failed(f"{user} has {events} events, and the search found others")
    address, archives = re.search(r"10(\.\d+){3}", found)[0], f"zstdcat {shlex.quote(ring.data)}/*.zst"
    seconds = reading.in_turn(1, {"word": lambda: reading.seconds_of([*read, user, "-w"], len(found.encode())),
                                  "part": lambda: reading.seconds_of([*read, user], len(found.encode())),
                                  "address": command(*read, address, "-w"),
                                  "verify": command(place.program("anel"), "verify", ring.data), "unpack": shell(archives),
                                  "zstdcat": shell(f"{archives} | grep -F {user}")})
    return {"verify": seconds["verify"] / seconds["unpack"],
            **{name: seconds[name] / seconds["zstdcat"] for name in ("word", "part", "address")}}


def ack_beside_indexing(place, ring, days):
    """The median ack of a lone message while the node makes all indexes again, against that afterwards."""
    def ack():
        return measure.load(place, "library", 1, ports_of(ring), clients=1, rate=200, warm_up=0.2)["latency"]["p50_us"]
    shutil.rmtree(os.path.join(ring.data, ".anel", "words2"))
    wait_until(lambda: word_indexes(ring), "the node makes indexes")
    beside = ack()
    wait_for_indexes(ring, days)
    return beside / ack()


def year(place, days, count):
    with place.folder() as folder, \
            Ring(place.binaries, nodes=1, folder=folder, settings=SETTINGS | {"ANEL_COMPRESS": "zstd"}) as ring:
        ring.wait_healthy()
        user, events = write_year(place, ring, days)
        disk = 1 + index_bytes(ring) / archive_bytes(ring)
        return [{**searches(place, ring, user, events), "disk": disk, "ack": ack_beside_indexing(place, ring, days)}
                for _ in range(count)]


def signing_seconds(place, ring):
    program, key, heads = place.program("anel"), os.path.join(ring.folder, "signing.key"), os.path.join(ring.folder, "heads")
    if not os.path.exists(key):
        measure.run([program, "sign", "--new-key", "bench", "--signing-key", key], reading.TIMEOUT)
    shutil.rmtree(heads, ignore_errors=True)
    begun = time.monotonic()
    measure.run([program, "sign", ring.data, "--signing-key", key, "--heads", heads, "--until-end"], reading.TIMEOUT)
    return time.monotonic() - begun


def plain(place, days, count):
    """The second ring has the same text, with two apostrophes for each escaped quotation mark."""
    with place.folder() as one, place.folder() as other, \
            Ring(place.binaries, nodes=1, folder=one, settings=SETTINGS) as ring, \
            Ring(place.binaries, nodes=1, folder=other, settings=SETTINGS) as unquoted:
        writes = []
        for each in ring, unquoted:
            each.wait_healthy()
        for day in range(days + 1):
            events = events_of(place, day, EVENTS_OF_A_DAY if day < days else 10)
            client = f"service-{day % 5}" if day < days else "rare-sender"
            writes.append(send(place, ring, events, client) / send(place, unquoted, events.replace(b'"', b"''"), client))
        read, output, user = (place.program("anel"), "read"), f"{ring.data}/output.txt", re.search(r"u\d{7}", events.decode())[0]
        pairs = {
            "client": (command(*read, ring.data, "--client", "rare-sender"), command("grep", "-F", '"client":"rare-sender"', output)),
            "field": (command(*read, ring.data, "--grep", '"outcome":"denied"'), command("rg", "-F", '"outcome":"denied"', output)),
            "part": (command(*read, ring.data, "--grep", user), command("rg", "-F", user, output)),
            "any_case": (command(*read, ring.data, "-i", "--grep", user), command("rg", "-iF", user, output)),
            "parse_json": (command(*read, ring.data, "--parse-json"), command("cat", output)),
            "raw": (command(*read, ring.data, "--raw"), command(*read, unquoted.data, "--raw")),
            "sign": (lambda: signing_seconds(place, ring), lambda: signing_seconds(place, unquoted))}
        return [{"write": statistics.median(writes)} |
                {name: statistics.median(ours() / theirs() for _ in range(reading.TURNS)) for name, (ours, theirs) in pairs.items()}
                for _ in range(count)]


def python(place, days, count, one_by_one=False):
    import redis
    events = b"".join(events_of(place, day) for day in range(days))
    payloads = events.splitlines()
    with rings.shared(place, 3, SETTINGS, feeds=True) as ring, peers.Redis(place) as server:
        if one_by_one:
            with anel.Client(ring.addresses(), "service") as client:
                for payload in payloads:
                    client.send(payload)
        else:
            send(place, ring, events, "service")
        with redis.Redis(port=server.ports[0]).pipeline(transaction=False) as pipeline:
            for payload in payloads:
                pipeline.xadd("log", {"m": payload})
            pipeline.execute()

        def rate(system, address):
            return script("python_reading.py", system, address, len(payloads), sum(map(len, payloads)))["messages_per_second"]
        rates = [(rate("anel", feed_of(ring)), rate("redis", server.address)) for _ in range(count)]
        return [{"ratio": ours / theirs} for ours, theirs in rates]


def idle_with_archives(place, files, count, seconds):
    """Three nodes with both limits, which remove nothing. Each message fills a file."""
    settings = SETTINGS | {"ANEL_OUTPUT_BYTES": "65536"}
    with place.folder() as folder, Ring(place.binaries, nodes=3, folder=folder, settings=settings) as ring:
        ring.wait_healthy()
        with anel.Client(ring.addresses(), "service") as client:
            while not os.path.exists(os.path.join(ring.data, f"output.{files:06}.txt")):
                client.send(b"x" * 65536)
        measure.run([place.program("anel"), "settings", ring.data, "--retention-bytes", "1000GiB", "--retention-days",
                     "3650", "--compress", "zstd", "--yes"], reading.TIMEOUT)
        wait_for_indexes(ring, files)
        time.sleep(5)  # the last change is confirmed, and the token comes to rest
        return [idle.usage(rings.pids_of(ring), seconds) for _ in range(count)]


def days_of(place, days):
    return max(2, days // 100) if place.quick else days


def at_most(*limits):
    return [Limit(what, key, at_most=most) for what, key, most in limits]


def rows():
    reader = [Limit("rate, against redis-py", "ratio", at_least=0.8)]
    return [Row("search", "reading, searching and compressing 50 days of JSON events",
                lambda place, turns, _: search(place, days_of(place, 50), turns), turns=5),
            Row("events-year", "a year of JSON events in archives", lambda place, turns, _: year(place, days_of(place, 365), turns),
                at_most(("one user with `-w`, against `zstdcat` and `grep`", "word", 0.05), ("the same without `-w`", "part", 1),
                        ("an IPv4 address with `-w`, against the same", "address", 0.08),
                        ("`anel verify`, against `zstdcat`", "verify", 1.4),
                        ("size of the archives with their indexes, against without", "disk", 1.12),
                        ("p50 of an ack during indexing, against afterwards", "ack", 1.15))),
            Row("events-plain", "JSON events in a plain file", lambda place, turns, _: plain(place, days_of(place, 90), turns),
                at_most(("`--client`, against `grep`", "client", 1.2), ("a JSON field, against ripgrep", "field", 1.4),
                        ("a substring, against ripgrep", "part", 2.1), ("the same with `-i`", "any_case", 2.1),
                        ("`--parse-json`, against `cat`", "parse_json", 7), ("`--raw`, against text without escapes", "raw", 1.4),
                        ("writing, against the same", "write", 1.2), ("signing, against the same", "sign", 1.2))),
            Row("events-python", "Python's reader with JSON events",
                lambda place, turns, _: python(place, days_of(place, 10), turns), reader, turns=9),
            Row("events-python-singles", "the same with one event per round",
                lambda place, turns, _: python(place, days_of(place, 5), turns, one_by_one=True), reader, turns=9),
            Row("events-idle", "an idle ring with retention limits and seven years of files",
                lambda place, turns, seconds: idle_with_archives(place, days_of(place, 2555), turns, seconds),
                at_most(("% of a core", "percent_of_a_core", 1)), seconds=10)]

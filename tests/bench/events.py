"""An audit log as people have it: events of JSON in the format `jsonl`, a year of archives, and years of files.

The events come from bench_events. All files are in the page cache, and a time includes the start of the process.
"""

import collections
import contextlib
import glob
import os
import re
import shlex
import shutil
import statistics
import subprocess
import time

import anel
from tests.bench import measure, reading, servers
from tests.bench.common import Ring, free_ports, wait_until
from tests.bench.rows import Row
from tests.bench.waiting import script
from tests.bench.watching import feed_of, ports_of, processor_seconds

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
        users.update(re.findall(rb'"user","id":"(u\d+)"', events))
        send(place, ring, events, f"service-{day % 5}")
        rotate(place, ring)
    wait_for_indexes(ring, days)
    user = min(users, key=lambda one: (abs(users[one] - 10), one))
    return user.decode(), users[user]


def disk_bytes(folder):
    return int(measure.run(["du", "--summarize", "--block-size=1", folder], reading.TIMEOUT).split()[0])


def command(*words):
    return lambda: reading.seconds_of(words)


def shell(line):
    return command("sh", "-c", line)


def searches(place, ring, user, events):
    read = [place.program("anel"), "read", ring.data, "--grep"]
    found = measure.run([*read, user, "-w"], reading.TIMEOUT)
    if found.count("\n") != events:
        raise measure.Failed(f"{user} has {events} events, and the search found others")
    address, archives = re.search(r"10(\.\d+){3}", found)[0], f"zstdcat {shlex.quote(ring.data)}/*.zst"
    seconds = reading.in_turn(1, {"word": lambda: reading.seconds_of([*read, user, "-w"], len(found.encode())),
                                  "part": lambda: reading.seconds_of([*read, user], len(found.encode())),
                                  "address": command(*read, address, "-w"), "bare_address": command(*read, address),
                                  "verify": command(place.program("anel"), "verify", ring.data), "unpack": shell(archives),
                                  "zstdcat": shell(f"{archives} | grep -F {user}")})
    return {"word_ms": 1000 * seconds["word"], "verify": seconds["verify"] / seconds["unpack"],
            **{name: seconds[name] / seconds["zstdcat"] for name in ("word", "part", "address", "bare_address")}}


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
        return measure_year(place, ring, days, count, user, events)


def measure_year(place, ring, days, count, user, events):
    words = disk_bytes(os.path.join(ring.data, ".anel", "words2"))
    archives = sum(map(os.path.getsize, glob.glob(os.path.join(ring.data, "*.zst"))))
    return [{**searches(place, ring, user, events), "disk": 1 + words / archives,
             "ack": ack_beside_indexing(place, ring, days)} for _ in range(count)]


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
            "field": (command(*read, ring.data, "--grep", '"outcome":"denied"'), command("rg", "-F", r'\"outcome\":\"denied\"', output)),
            "part": (command(*read, ring.data, "--grep", user), command("rg", "-F", user, output)),
            "any_case": (command(*read, ring.data, "-i", "--grep", user), command("rg", "-iF", user, output)),
            "parse_json": (command(*read, ring.data, "--parse-json"), command("cat", output)),
            "raw": (command(*read, ring.data, "--raw"), command(*read, unquoted.data, "--raw")),
            "sign": (lambda: signing_seconds(place, ring), lambda: signing_seconds(place, unquoted))}
        return [{"write": statistics.median(writes)} |
                {name: statistics.median(ours() / theirs() for _ in range(reading.TURNS)) for name, (ours, theirs) in pairs.items()}
                for _ in range(count)]


def python(bench, days, count, one_by_one=False):
    import redis
    place = bench.place
    events = b"".join(events_of(place, day) for day in range(days))
    payloads = events.splitlines()
    with place.folder() as folder, contextlib.ExitStack() as stack, servers.Redis(place.work, bench.unpacked) as server:
        ring = Ring(place.binaries, nodes=3, folder=folder, settings=SETTINGS)
        ring.nodes[0].environment["ANEL_FEED_PORT"] = str(free_ports(1)[0])
        stack.enter_context(ring).wait_healthy()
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
        rates = [(rate("anel", feed_of(ring)), rate("redis", f"127.0.0.1:{server.ports[0]}")) for _ in range(count)]
        return [{"messages_per_second": ours, "ratio": ours / theirs} for ours, theirs in rates]


def idle(place, files, count, seconds):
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
        runs, pids = [], [node.pid for node in ring.nodes]
        for _ in range(count):
            before, begun = processor_seconds(pids), time.monotonic()
            time.sleep(seconds)
            runs.append({"percent_of_a_core": 100 * (processor_seconds(pids) - before) / (time.monotonic() - begun)})
        return runs


def rows(quick):
    def few(full):
        return max(2, full // 100) if quick else full
    return [Row("events-year", "anel", "searching a year of JSON events",
                lambda bench, count, _: year(bench.place, few(365), count)),
            Row("events-plain", "anel", "filtering and signing JSON events in a plain file",
                lambda bench, count, _: plain(bench.place, few(90), count)),
            Row("events-python", "pair", "Python's reader with JSON events, beside redis-py",
                lambda bench, count, _: python(bench, few(10), count)),
            Row("events-python-singles", "pair", "the same with one event a round",
                lambda bench, count, _: python(bench, few(5), count, one_by_one=True)),
            Row("events-idle", "anel", "an idle ring with limits and seven years of files",
                lambda bench, count, seconds: idle(bench.place, few(2555), count, seconds))]

"""Measures the overhead of a ring on three machines, by comparing it with direct writes to the same NATS servers.

    ./dev bench --nats [TURNS]

A lone message is one append of NATS, and large rounds are appends of 512 KiB. Both the ring and NATS
compress what they get, so both get the same texts: orders in JSON, and random letters. Zeros show what NATS does at
best. It is also measured as clients without a ring would use it: five of them, and each waits for the ack of its message.
At the end the leader of the servers is killed in each turn, to see how soon after the election acks resume.
"""

import json
import os
import random
import statistics
import string
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from tests.nats.cluster import NatsRing
from tests.support.process import BINARIES, push_text, wait_until

TURNS = int(sys.argv[1]) if len(sys.argv) > 1 else 5
MESSAGE_BYTES = 100
TEXT_BYTES = 124  # what a message of 100 bytes takes in output.txt
CLIENTS = 5
LINES = 100_000
TIMES = 4  # that each client sends these lines


def run(*command, reads="/dev/zero"):
    os.sync()  # nobody pays for what the one before has written
    with open(reads, "rb") as stdin:
        done = subprocess.run([os.path.join(BINARIES, command[0]), *map(str, command[1:])], stdin=stdin,
                              stdout=subprocess.PIPE, text=True, check=True, timeout=120)
    return json.loads(done.stdout)


def letters(chance):
    return "".join(chance.choices(string.ascii_letters, k=MESSAGE_BYTES))


def order(chance):
    text = json.dumps({"order": chance.randrange(10**9), "customer": f"c{chance.randrange(10**6)}",
                       "item": chance.choice(["apple", "pear", "table", "lamp", "chair"]),
                       "count": chance.randrange(1, 20), "price": chance.randrange(10**4) / 100, "ref": ""})
    missing = MESSAGE_BYTES - len(text)
    return f'{text[:-2]}{chance.getrandbits(4 * missing):0{missing}x}"}}' if missing > 0 else text


def write_lines(path, message):
    chance = random.Random(1)
    with open(path, "w", encoding="ascii") as file:
        file.writelines(message(chance) + "\n" for _ in range(LINES))
    return path


def send(ring, path):
    """All clients send the lines of this file. @return messages a second"""
    os.sync()
    begin = time.monotonic()
    clients = [subprocess.Popen([os.path.join(BINARIES, "anel"), "send", "--quiet", "--file", path, "--repeat", str(TIMES),
                                 "--first-node", str(client % len(ring.nodes)), "--nodes", ring.addresses()])
               for client in range(CLIENTS)]
    for client in clients:
        if client.wait(120) != 0:
            sys.exit(f"anel send ended with {client.returncode}")
    return CLIENTS * TIMES * LINES / (time.monotonic() - begin)


def one_turn(ring, texts):
    """Each is measured at the server that leads its stream: elsewhere an append has one more hop."""
    own = ring.nats.address_at(ring.nats.wait_leader("ANEL_speed").id) + "/speed"
    node = ring.nodes[ring.nats.wait_leader("ANEL_orders").id]
    append = run("nats_append", own, 1024, 2)["p50_us"]
    lone = run("bench_ring", "latency", "--seconds", 2, "--json", "--nodes", 1, "--to", f"127.0.0.1:{node.port}")
    lone = lone["result"]["client_at_node_0"]["p50_us"]
    direct = run("nats_append", own, MESSAGE_BYTES, 1, "clients", CLIENTS)["appends_per_second"]
    figures = {"NATS, append of 1 KiB, p50 us": append, "ring, lone message, p50 us": lone,
               "... % of that append": 100 * lone / append, "NATS, 5 clients, messages/s": direct,
               "NATS, zeros, MB/s": run("nats_append", own, 512 * 1024, 1)["megabytes_per_second"]}
    for name, path in texts.items():
        bare = run("nats_append", own, 512 * 1024, 4, reads=path)["megabytes_per_second"]
        rate = send(ring, path)
        figures |= {f"NATS, {name}, MB/s": bare, f"ring, {name}, messages/s": rate,
                    f"... {name}, % of NATS's MB/s": rate * TEXT_BYTES / 1e4 / bare,
                    f"... {name}, times its 5 clients": rate / direct}
    return figures


def election(ring):
    leader = ring.nats.wait_leader("ANEL_orders")
    leader.kill()
    begin = time.monotonic()
    with ThreadPoolExecutor(1) as pool:
        acked = pool.submit(lambda: push_text(ring, 0, "during the election") and time.monotonic())
        wait_until(lambda: ring.nats.wait_leader("ANEL_orders") is not leader, "another server leads", 0.05)
        elected = time.monotonic()
    leader.start()
    ring.wait_healthy()
    time.sleep(5)  # for the server to catch up
    return {"NATS, election, ms": 1000 * (elected - begin), "... then to the next ack, ms": 1000 * (acked.result() - elected)}


def main():
    with NatsRing(BINARIES) as ring:
        ring.wait_healthy()
        texts = {"orders": write_lines(os.path.join(ring.folder, "orders"), order),
                 "letters": write_lines(os.path.join(ring.folder, "letters"), letters)}
        run("nats_append", ring.nats.address + "/speed", 1024, 1)  # makes the stream
        turns = [one_turn(ring, texts) for _ in range(TURNS)]
        for turn in turns:
            turn |= election(ring)
    for name in turns[0]:
        values = [turn[name] for turn in turns]
        print(f"{name:40} {statistics.median(values):8.0f}   {' '.join(f'{value:.0f}' for value in values)}")


main()

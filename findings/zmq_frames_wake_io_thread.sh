#!/usr/bin/env bash
# Reading a message of several frames is far more work if it is the first message of its connection: libzmq then tells
# its I/O thread after each frame that there is room again, and wakes it with a system call whenever it sleeps. It means
# to do so after every (high-water mark / 2) whole messages, and the count of those stands still within a message. So
# the same happens to the message after each such number, and to none in between.
# Needs Debian's python3-zmq.
set -euo pipefail
/usr/bin/python3 -c 'import zmq' 2>/dev/null || { echo "needs: apt-get install python3-zmq"; exit 2; }

seen=$(/usr/bin/python3 - <<'PY'
import time

import zmq

FRAMES = 100


def writes():
    with open("/proc/thread-self/io", encoding="ascii") as file:
        return int(dict(line.split(": ") for line in file)["syscw"])


context = zmq.Context()
server = context.socket(zmq.PULL)
server.rcvhwm, server.rcvtimeo = 8, 10_000
client = context.socket(zmq.PUSH)
client.connect(f"tcp://127.0.0.1:{server.bind_to_random_port('tcp://127.0.0.1')}")
for number in range(1, 7):
    client.send_multipart([b"x"] * FRAMES)
    before = writes()
    for _ in range(FRAMES):
        server.recv()
        time.sleep(0.001)  # the I/O thread goes back to sleep
    print(f"message {number}:", "for most frames" if writes() - before > FRAMES / 2 else "hardly ever")
PY
)
expected='message 1: for most frames
message 2: hardly ever
message 3: hardly ever
message 4: hardly ever
message 5: for most frames
message 6: hardly ever'

echo "libzmq $(/usr/bin/python3 -c 'import zmq; print(zmq.zmq_version())')"
echo "How often the thread that reads a message of 100 frames calls write(), with a high-water mark of 8:"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "CHANGED. It was:"; echo "$expected"; exit 1; }

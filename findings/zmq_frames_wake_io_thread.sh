#!/usr/bin/env bash
# Reading a message of several frames is far more work if it is the first message of its connection: libzmq then tells
# its I/O thread after each frame that there is room again, and wakes it with a system call whenever it sleeps. It means
# to do so after every (high-water mark / 2) whole messages, and the count of those stands still within a message. So
# the same happens to the message after each such number, and to none in between.
# Needs Debian's apt-get; what it fetches is unpacked into a temporary folder.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
mkdir -p lists/partial archives/partial
touch status
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Origin: Debian' | grep -v security | sed -n 1p)
echo "deb $mirror bookworm main" >sources.list
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$folder/sources.list" -o Dir::Etc::sourceparts=/dev/null
     -o "Dir::State::lists=$folder/lists" -o "Dir::State::status=$folder/status" -o "Dir::Cache=$folder"
     -o APT::Sandbox::User=root -o Debug::NoLocking=true)
"${apt[@]}" update
"${apt[@]}" install --download-only --no-install-recommends 'libzmq5=4.3.4-*' 'python3-zmq=24.0.1-*' ||
    { echo "these packages of Debian 12 cannot be had"; exit 2; }
for package in archives/*.deb; do dpkg-deb -x "$package" root; done
libraries=$(echo "$folder"/root/usr/lib/*-linux-gnu*)
python() { LD_LIBRARY_PATH=$libraries root/usr/bin/python3 -I "$@"; }

seen=$(python - <<'PY'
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

echo "libzmq $(python -c 'import zmq; print(zmq.zmq_version())')"
echo "How often the thread that reads a message of 100 frames calls write(), with a high-water mark of 8:"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "CHANGED. It was:"; echo "$expected"; exit 1; }

#!/usr/bin/env bash
# The first frame of a ROUTER's message is the name of the peer. It has the properties of the connection (its address, the user
# of a ZAP handler), like all other frames, but only if nobody polled the socket: zmq_poll, or a question for ZMQ_EVENTS, that
# finds the message first leaves the first frame without any. So read properties from the second frame.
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
import zmq

context = zmq.Context()


def address_of(frame):
    try:
        return frame["Peer-Address"]
    except (KeyError, zmq.ZMQError):
        return "none"


def receive(polls):
    server = context.socket(zmq.ROUTER)
    server.rcvtimeo = 10_000
    port = server.bind_to_random_port("tcp://127.0.0.1")
    client = context.socket(zmq.DEALER)
    client.connect(f"tcp://127.0.0.1:{port}")
    client.send(b"hello")
    if polls:
        server.poll(10_000)
    frames = server.recv_multipart(copy=False)
    client.close(linger=0)
    server.close()
    return ", ".join(address_of(frame) for frame in frames)


print("received at once:   ", receive(polls=False))
print("polled, then received:", receive(polls=True))
PY
)
expected='received at once:    127.0.0.1, 127.0.0.1
polled, then received: none, 127.0.0.1'

echo "libzmq $(python -c 'import zmq; print(zmq.zmq_version())')"
echo "Peer-Address of the two frames of a message:"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "CHANGED. It was:"; echo "$expected"; exit 1; }

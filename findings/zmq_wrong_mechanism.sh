#!/usr/bin/env bash
# A libzmq client that meets a server with another mechanism (it has none, the server has CURVE) gives up for good: when
# the server comes back without CURVE, the client does not. One that was refused for a wrong CURVE key keeps trying, and
# is served as soon as the key is right.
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
import random
import time
import zmq

context = zmq.Context()
one, another, own = (zmq.curve_keypair() for _ in range(3))


def serve(endpoint, keys):
    server = context.socket(zmq.PULL)
    server.rcvtimeo = 3000
    if keys:
        server.curve_server = True
        server.curve_publickey, server.curve_secretkey = keys
    while True:
        try:
            server.bind(endpoint)
            return server
        except zmq.ZMQError:  # the one before has not let go of the address yet
            time.sleep(0.05)


def meet(name, first, second, client_expects):
    """A client meets a server that refuses it, and then, at the same address, one that would not."""
    endpoint = f"tcp://127.0.0.1:{random.randrange(20000, 30000)}"
    server = serve(endpoint, first)
    client = context.socket(zmq.PUSH)
    client.linger = 0
    client.sndtimeo = 3000
    if client_expects:
        client.curve_publickey, client.curve_secretkey = own
        client.curve_serverkey = client_expects[0]
    monitor = client.get_monitor_socket(zmq.EVENT_DISCONNECTED)
    client.connect(endpoint)
    monitor.poll(10000)
    server.close()
    server = serve(endpoint, second)
    try:
        client.send(b"hello")
        print(f"{name}: the client comes back and says {server.recv().decode()}")
    except zmq.Again:
        print(f"{name}: the client does not come back")
    client.disable_monitor()
    client.close()
    server.close()


meet("other mechanism", one, None, None)
meet("wrong key      ", one, another, another)
PY
)
expected='other mechanism: the client does not come back
wrong key      : the client comes back and says hello'

echo "libzmq $(python -c 'import zmq; print(zmq.zmq_version())')"
echo "a server refuses a client, ends, and starts again with settings that suit the client:"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "CHANGED. It was:"; echo "$expected"; exit 1; }

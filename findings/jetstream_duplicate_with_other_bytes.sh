#!/usr/bin/env bash
# NATS JetStream compares the message id (Nats-Msg-Id) of a publish before its expected sequence, and never the bytes.
# Another message under an id that was used before is acked as a duplicate and thrown away, although the sequence that it
# expects is right. So whoever writes by expected sequences should send no ids.
# Needs python3 and Debian's apt-get; the server is unpacked into a temporary folder and listens on loopback.
set -euo pipefail
folder=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$folder"' EXIT
cd "$folder"
mkdir -p lists/partial archives/partial
touch status
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Origin: Debian' | grep -v security | sed -n 1p)
echo "deb $mirror bookworm main" >sources.list
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$folder/sources.list" -o Dir::Etc::sourceparts=/dev/null
     -o "Dir::State::lists=$folder/lists" -o "Dir::State::status=$folder/status" -o "Dir::Cache=$folder"
     -o APT::Sandbox::User=root -o Debug::NoLocking=true)
"${apt[@]}" update
"${apt[@]}" download 'nats-server=2.9.10-*' ||
    { echo "these packages of Debian 12 cannot be had"; exit 2; }
dpkg-deb -x ./*.deb root
port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
"$folder/root/usr/sbin/nats-server" -a 127.0.0.1 -p "$port" -js -sd "$folder/data" >"$folder/log" 2>&1 &
server=$!

cat >"$folder/publish.py" <<'PYTHON'
import json, socket, sys, time

for _ in range(100):  # until the server listens
    try:
        connection = socket.create_connection(("127.0.0.1", int(sys.argv[1])))
        break
    except ConnectionRefusedError:
        time.sleep(0.05)
lines = connection.makefile("rwb")
lines.readline()  # INFO
lines.write(b'CONNECT {"verbose":false,"headers":true,"no_responders":true}\r\nSUB answer 1\r\n')

def ask(subject, body, **headers):
    head = b"NATS/1.0\r\n" + b"".join(f"{key.replace('_', '-')}: {value}\r\n".encode() for key, value in headers.items())
    head += b"\r\n"
    lines.write(f"HPUB {subject} answer {len(head)} {len(head) + len(body)}\r\n".encode() + head + body + b"\r\n")
    lines.flush()
    while True:
        words = lines.readline().split()
        if words[0] == b"PING":
            lines.write(b"PONG\r\n")
        elif words[0] == b"MSG":
            return json.loads(lines.read(int(words[-1]) + 2))

made = ask("$JS.API.STREAM.CREATE.S", b'{"name":"S","subjects":["s"],"storage":"file"}')
assert "error" not in made, made
for body, expected in ((b"first", 0), (b"other", 1)):
    answer = ask("s", body, Nats_Msg_Id="7", Nats_Expected_Last_Sequence=expected)
    print(body.decode(), "after", expected, "->", json.dumps(answer))
print("messages in the stream:", ask("$JS.API.STREAM.INFO.S", b"")["state"]["messages"])
PYTHON
seen=$(timeout 30 python3 "$folder/publish.py" "$port")
expected='first after 0 -> {"stream": "S", "seq": 1}
other after 1 -> {"stream": "S", "seq": 1, "duplicate": true}
messages in the stream: 1'

"$folder/root/usr/sbin/nats-server" --version
echo "the second message has other bytes and the right expected sequence, and is gone:"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "CHANGED. It was:"; echo "$expected"; exit 1; }

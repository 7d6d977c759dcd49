#!/usr/bin/env bash
# NATS JetStream compresses a large message before it sends it to the other replicas, although neither the stream nor the
# routes were told to compress. The stream still counts the full size. So a benchmark that publishes zeros or one letter
# measures hardly any replication.
# Needs python3 and Debian's apt-get; the server is unpacked into a temporary folder and listens on loopback.
set -euo pipefail
version=2.15.1
folder=$(mktemp -d)
servers=()
trap 'kill "${servers[@]}" 2>/dev/null || true; wait; rm -rf "$folder"' EXIT
cd "$folder"
mkdir -p lists/partial
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' | grep -v security | sed -n 1p)
echo "deb $mirror sid main" >sources.list
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$folder/sources.list" -o Dir::Etc::sourceparts=/dev/null
     -o "Dir::State::lists=$folder/lists" -o "Dir::Cache=$folder" -o APT::Sandbox::User=root)
"${apt[@]}" update
"${apt[@]}" download "nats-server=$version-*" || { echo "Debian unstable no longer has nats-server $version"; exit 2; }
dpkg-deb -x nats-server_*.deb .
for number in 1 2 3; do
    cat >"$number.conf" <<CONF
server_name: s$number
listen: "127.91.0.$number:4222"
http: "127.91.0.$number:8222"
jetstream { store_dir: "$folder/$number" }
cluster { name: c, listen: "127.91.0.$number:6222", compression: off, routes: ["nats://127.91.0.1:6222"] }
CONF
    usr/sbin/nats-server -c "$number.conf" >"$number.log" 2>&1 &
    servers+=($!)
done

cat >publish.py <<'PYTHON'
import json, random, socket, time, urllib.request

def ask(server, subject, body):
    with socket.create_connection((f"127.91.0.{server}", 4222), 2) as connection, connection.makefile("rb") as lines:
        connection.sendall(b'CONNECT {"verbose":false}\r\nSUB answer 1\r\nPUB %s answer %d\r\n%s\r\n' % (subject, len(body), body))
        while not (line := lines.readline()).startswith(b"MSG"):
            assert line
        return json.loads(lines.read(int(line.split()[-1])))

def sent_to_replicas():
    with urllib.request.urlopen(f"http://127.91.0.{leader}:8222/routez") as page:
        return sum(route["out_bytes"] for route in json.load(page)["routes"])

def stored():
    return ask(leader, b"$JS.API.STREAM.INFO.S", b"")["state"]["bytes"]

leader = None
while not leader:  # until the servers have found each other
    try:
        leader = ask(1, b"$JS.API.STREAM.CREATE.S", b'{"name":"S","subjects":["s"],"num_replicas":3}')["cluster"]["leader"][1:]
    except (OSError, KeyError):
        time.sleep(0.2)
for name, body in (("8000 zeros", bytes(8000)), ("8300 zeros", bytes(8300)), ("8300 random", random.Random(1).randbytes(8300))):
    before = sent_to_replicas(), stored()
    for _ in range(100):
        assert "error" not in ask(leader, b"s", body)
    parts = ((now - then) / 100 / len(body) for now, then in zip((sent_to_replicas(), stored()), before))
    sent, kept = ("all" if part >= 1 else "less than a fifth" if part < 0.2 else "some" for part in parts)
    print(f"{name}: {sent} of the bytes sent to other servers, {kept} counted by the stream")
PYTHON
seen=$(timeout 60 python3 publish.py)
expected='8000 zeros: all of the bytes sent to other servers, all counted by the stream
8300 zeros: less than a fifth of the bytes sent to other servers, all counted by the stream
8300 random: all of the bytes sent to other servers, all counted by the stream'

usr/sbin/nats-server --version
echo "above 8 KiB, zeros shrink to almost nothing between the servers, with compression off:"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "CHANGED. It was:"; echo "$expected"; exit 1; }

#!/usr/bin/env bash
# Runs compose/three-machines.yml in Docker, and kills one of the three NATS servers and one of the three nodes. All data
# folders must end up with the same output.
#
#   three_machines_test.sh BIN_DIR    the programs of BIN_DIR put into the image
#
# Exit code 77: no Docker engine answers and we may not start one, or no new NATS server can be had.
set -euo pipefail

[ $# -eq 1 ] || { echo "usage: three_machines_test.sh BIN_DIR" >&2; exit 2; }
server=$("$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../nats/fetch.sh")
# shellcheck source=common.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/common.sh"

files=(-f "$stage/compose/three-machines.yml")
build_image "$1"
# The published image of the servers has this entry point, too.
export ANEL_NATS_IMAGE=nats:$project
mkdir "$stage/nats"
cp "$server" "$stage/nats/nats-server"
printf 'FROM debian:%s-slim\nCOPY nats-server /\nENTRYPOINT ["/nats-server"]\n' "$ANEL_DEBIAN" >"$stage/nats/Dockerfile"
docker build -q -t "$ANEL_NATS_IMAGE" "$stage/nats" >"$stage/nats.log" 2>&1 || { cat "$stage/nats.log"; fail "image of NATS"; }

text_of() { inside "$1" cat /shared_data/output.txt; }
same() { local first; first=$(text_of node_1) && [ "$first" = "$(text_of node_2)" ] && [ "$first" = "$(text_of node_3)" ]; }
send() { inside "$1" anel send --nodes "node_1:5001,node_2:5001,node_3:5001" "${@:2}" >/dev/null || fail "anel send"; }

up
wait_until "$healthy_within" "not all nodes are healthy" healthy node_1 node_2 node_3
send node_1 one two
address=$(state '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' nats_1)
for port in 4222 6222; do
    said=$(timeout 60 bash -c "exec 3<>/dev/tcp/$address/$port; printf 'CONNECT {}\r\nPING\r\n' >&3; grep -m 1 -a '^-ERR\|^PONG' <&3")
    [[ $said == *"Authorization Violation"* ]] || fail "port $port of a server answers a stranger with: $said"
done
inside node_3 anel status >/dev/null || fail "anel status"
[[ $(inside node_3 anel doctor || true) == *"the servers accept this node"* ]] || fail "anel doctor cannot log in"
ring kill nats_1 node_2 >/dev/null 2>&1 || fail "kill"
send node_3 three
ring start nats_1 node_2 >/dev/null 2>&1 || fail "start"
wait_until "$healthy_within" "not all nodes are healthy again" healthy node_1 node_2 node_3
send node_2 four
has_four() { [[ "$(text_of node_1)" == *'"message":"four"'* ]]; }
wait_until 30 "the last message is not in the output" has_four
wait_until 30 "the machines have different outputs" same
[ "$(text_of node_1 | grep -c '^{"sequence":')" -eq 4 ] || { text_of node_1; fail "output"; }
down
docker rmi -f "$ANEL_NATS_IMAGE" >/dev/null
say "three machines: the same output on each"

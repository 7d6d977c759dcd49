#!/usr/bin/env bash
# Tests compose/docker-compose.secure.yml in Docker. Clients with keys can write, unauthorized clients are rejected, counted
# and logged, and no container has more privileges than it needs.
#
#   secure_test.sh BIN_DIR    the programs of BIN_DIR put into the image, and used by the strangers
#
# Exit code 77: no Docker engine answers and we may not start one.
set -euo pipefail

[ $# -eq 1 ] || { echo "usage: secure_test.sh BIN_DIR" >&2; exit 2; }
anel=$1/anel
# shellcheck source=common.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/common.sh"

build_image "$1"
files+=(-f "$stage/compose/docker-compose.secure.yml")
export ANEL_KEYS=$stage/keys
mkdir "$ANEL_KEYS"
ring run --rm keys >"$stage/keys.log" 2>&1 || { cat "$stage/keys.log"; fail "keys"; }
# The public half of carol's key is a secret of the first node, and not in the data folder.
(cd "$ANEL_KEYS" && "$anel" key new carol "$ANEL_SHARED_DATA" >/dev/null)
mv "$ANEL_SHARED_DATA/.anel/clients/carol.key" "$ANEL_KEYS"
cat >"$stage/carol.yml" <<END
services:
  cluster_sync_1: {secrets: [{source: carol, target: anel_clients/carol.key}]}
secrets:
  carol: {file: "$ANEL_KEYS/carol.key"}
END
files+=(-f "$stage/carol.yml")
up
# shellcheck disable=SC2154  # of common.sh
wait_until "$healthy_within" "not all nodes are healthy" healthy cluster_sync_{1,2,3,4,5}

output=$ANEL_SHARED_DATA/output.txt
all_clients_write() { [ "$(awk '/^Mensagem: client/ { all[$3] } END { print length(all) }' "$output" || true)" = 5 ]; }
wait_until 60 "not all clients with keys are served" all_clients_write
[ -z "$(containers pull)" ] || fail "a ring with keys has a PULL port"
! grep -E "token=|Mensagem" <(terminal) || fail "the terminal shows a token or a message"
say "all five clients with keys are served"

# ---- strangers, from the host: the engine's network is open to it ---------------------------------------------

# A node logs an address only once a minute, so each kind of stranger goes to a node of its own.
for number in 1 2 3 4 5; do
    node[number]=$(state '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "cluster_sync_$number")
done
# refused "WHO" WORDS ARGS: this stranger sends, and is told WORDS.
refused() {
    local who=$1 words=$2 told
    shift 2
    if told=$("$anel" send --timeout 3 "$@" "from a stranger" 2>&1); then fail "$who was served: $told"; fi
    grep -qF -- "$words" <<<"$told" || fail "$who was not told '$words': $told"
    say "refused: $who"
}
key=$ANEL_KEYS/client_1.key_secret
refused "a client without a key" "this ring needs a key" --nodes "${node[2]}:5002"
refused "a client with the id of another" wrong_name --nodes "${node[4]}:5004" --key "$key" --id client_2

(cd "$stage" && mkdir other && "$anel" key new client_1 other >/dev/null)
refused "a client with the key of another ring" "ended the handshake" --nodes "${node[3]}:5003" --key "$stage/client_1.key_secret"

"$anel" key remove client_5 "$ANEL_SHARED_DATA"
refused "a client whose key was taken away" "this key is not authorized" --nodes "${node[1]}:5001" --key "$ANEL_KEYS/client_5.key_secret"

carol=(--nodes "${node[1]}:5001" --key "$ANEL_KEYS/carol.key_secret")
"$anel" send "${carol[@]}" "from carol" >/dev/null || fail "a client whose public key is a secret is not served"
rm "$ANEL_KEYS/carol.key"
refused "a client whose secret was deleted on the host" "this key is not authorized" "${carol[@]}"

# With everything that it could find out: the address and the public key by which nodes know each other.
public=$(sed -n 's/^key //p' "$ANEL_SHARED_DATA/.anel/nodes/4")
/usr/bin/python3 - "$key" "$public" "$stage/spy.key_secret" <<'END'
import re, sys
client, public, spy = sys.argv[1:]
with open(client, encoding="ascii") as file, open(spy, "w", encoding="ascii") as changed:
    changed.write(re.sub(r'server = ".*"', lambda _: f'server = "{public.strip()}"', file.read()))
END
refused "a client at a port for nodes" "" --nodes "${node[5]}:5104" --key "$stage/spy.key_secret"

# ---- what the ring says of them ---------------------------------------------------------------------------------

# noticed NUMBER COUNTER WORDS: this node has counted a stranger, and its log says WORDS.
noticed() {
    local metrics
    metrics=$(/usr/bin/python3 - "http://${node[$1]}:8080/metrics" "$(cat "$ANEL_SHARED_DATA/.anel/page.token")" <<'END'
import sys, urllib.request
print(urllib.request.urlopen(urllib.request.Request(sys.argv[1], headers={"Authorization": f"Bearer {sys.argv[2]}"})).read().decode())
END
    )
    grep -qE "^anel_$2_total(\{.*\})? [1-9]" <<<"$metrics" || fail "anel_$2_total counts nobody"
    grep -qF "$3" <(docker logs "$(containers "cluster_sync_$1")" 2>&1) || fail "the log does not say '$3'"
}
noticed 1 client_unknown_key "the key is unknown"
noticed 2 bad_handshakes "this ring needs a key"
noticed 3 bad_handshakes "a key for another ring"
noticed 4 client_wrong_name "the key of client_1 does not allow this client id"
noticed 5 control_refused "only nodes of this ring"
! grep -q stranger "$output" || fail "a stranger wrote to the output"
wait_until 1 "a node is not healthy any more" healthy cluster_sync_{1,2,3,4,5}
"$anel" verify "$ANEL_SHARED_DATA" || fail "anel verify finds a difference"

# ---- what the containers may do ---------------------------------------------------------------------------------

for service in cluster_sync_1 client_1; do
    limits=$(inside "$service" cat /proc/1/status)
    for limit in "CapBnd:[[:space:]]*0+$" "NoNewPrivs:[[:space:]]*1$" "Seccomp:[[:space:]]*2$"; do
        grep -qE "^$limit" <<<"$limits" || fail "$service may do more than it needs: no $limit"
    done
    if inside "$service" sh -c ': >/opt/anel/new' 2>/dev/null; then fail "$service can write to its image"; fi
done
down
say "passed"

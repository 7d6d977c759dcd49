#!/usr/bin/env bash
# Starts, stops and restarts the Compose demo. The nodes must become healthy, write a correct output.txt with the right
# owner, stop within seconds with exit code 0, and append to the same file after the restart. Then the
# demo must survive accidents with that file.
#
#   demo_test.sh BIN_DIR               the programs of BIN_DIR put into the image (target `prebuilt`)
#   demo_test.sh BIN_DIR --chaos ARGS  chaos alone, with these arguments of tests/chaos/chaos.py
#
# Exit code 77: no Docker engine answers and we may not start one. Takes down whatever it started, and only that.
set -euo pipefail

[ $# -eq 1 ] || [ "${2:-}" = --chaos ] || { echo "usage: demo_test.sh BIN_DIR [--chaos ARGS]" >&2; exit 2; }
# shellcheck source=common.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/common.sh"

rounds_within=60
full_rounds=4 # in the first run, and half of them in the second
nodes=(cluster_sync_1 cluster_sync_2 cluster_sync_3 cluster_sync_4 cluster_sync_5)
clients=(client_1 client_2 client_3 client_4 client_5)

output=$ANEL_SHARED_DATA/output.txt

# Rounds with the same message number from each client. A busy machine may split some rounds.
count_full_rounds() {
    awk -v clients=${#clients[@]} '/^Mensagem/ { messages++; speaks[$3]; numbers[$NF] }
        /^#+$/ { full += messages == clients && length(speaks) == clients && length(numbers) == 1
                 messages = 0; delete speaks; delete numbers }
        END { print full + 0 }' "$output" 2>/dev/null || true
}
has_full_rounds() { local now; now=$(count_full_rounds); [ "${now:-0}" -ge "$1" ]; }

is_whole() { inside cluster_sync_1 anel status --healthy --nodes "$(echo cluster_sync_{1:5001,2:5002,3:5003,4:5004,5:5005} | tr ' ' ,)" &>/dev/null; }
start() {
    up
    wait_until "$healthy_within" "not all nodes accept messages" is_whole
    say "all nodes accept messages"
}

# Stops the ring as people do; each container must leave by itself, in time, with exit code 0, at its first attempt.
# Docker kills a container that exceeds its stop_grace_period, and the exit code is then 137.
stop() {
    local before=$EPOCHREALTIME spent wrong
    ring stop >"$stage/stop.log" 2>&1 || { cat "$stage/stop.log"; fail "stop"; }
    spent=$(((${EPOCHREALTIME/[.,]/} - ${before/[.,]/}) / 1000))
    say "stopped in $spent ms"
    wrong=$(state '{{.Name}} {{.State.ExitCode}} restarts={{.RestartCount}}' setup mirror rounds pull "${nodes[@]}" "${clients[@]}" |
        grep -v ' 0 restarts=0$' || true)
    [ -z "$wrong" ] || fail "exit codes: $wrong"
}

check_output() { "$here/check_output.py" "$output" --nodes ${#nodes[@]} --clients ${#clients[@]} "$@" || fail "output"; }

owner() {
    local found
    found=$(stat -c %u:%g "$output")
    [ "$found" = "$ANEL_UID:$ANEL_GID" ] || fail "$output belongs to $found, not to $ANEL_UID:$ANEL_GID"
}

# For a node in a container, a browser on the host is one from elsewhere: it needs the token, which the link has.
page() {
    local link address
    wait_until "$rounds_within" "the terminal shows no round" has_said rounds "^Mensagem: client"
    link=$(terminal rounds | sed -n 's/^Status page: //p')
    address=http://$(host_address cluster_sync_1 8080)
    /usr/bin/python3 - "$address/" "$address/${link##*/}" <<'END' || fail "the status page is not as told: $link"
import sys, urllib.error, urllib.request
page, link = sys.argv[1:]
try:
    sys.exit(f"{urllib.request.urlopen(page).status} without a token")
except urllib.error.HTTPError as error:
    assert error.code == 401, error
browser = urllib.request.build_opener(urllib.request.HTTPCookieProcessor())
assert b"<html" in browser.open(link).read()
END
}

# chaos ARGS: faults from a seed on a new ring, without the demo's clients. A failing run keeps its folder.
chaos() {
    rm -rf --one-file-system "$ANEL_SHARED_DATA"
    mkdir "$ANEL_SHARED_DATA"
    # Known ones: with "any free port" each start of a container would get another.
    read -r ANEL_HOST_PORT_{1,2,3,4,5} < <(
        /usr/bin/python3 -c 'from tests.support.ports import free_ports; print(*free_ports(5))')
    files+=(-f "$here/chaos.yml")
    up "${nodes[@]}"
    ANEL_BIN=$programs /usr/bin/python3 "$root/tests/chaos/chaos.py" --project "$project" --folder "$stage" "$@" || {
        touch "$stage/keep"
        ring logs --no-color -t >"$stage/nodes.log" 2>&1 || true
        fail "chaos; the run's folder is kept: $stage"
    }
    down
}

# ---- the image ---------------------------------------------------------------------------------------------

programs=$1
shift
build_image "$programs"

if [ "${1:-}" = --chaos ]; then
    shift
    chaos "$@"
    exit
fi

# ---- the ring ----------------------------------------------------------------------------------------------

# As people type it in the root of a clone: without -f.
files=()
start
wait_until "$healthy_within" "not all nodes are healthy" healthy "${nodes[@]}"
page
wait_until "$rounds_within" "less than $full_rounds full rounds in output.txt" has_full_rounds "$full_rounds"
owner
[ "$(terminal | grep -c "anyone who can reach")" = 1 ] || fail "the warning about keys is not shown exactly once"
! grep "not part of a ring" <(terminal) || fail "a normal start is reported as a fault"
stop
check_output --min-full-rounds "$full_rounds"
down

cp "$output" "$stage/first-run.txt"
start
full_rounds=$(($(count_full_rounds) + full_rounds / 2))
wait_until "$rounds_within" "less than $full_rounds full rounds after the second run" has_full_rounds "$full_rounds"
stop
check_output --runs 2 --min-full-rounds "$full_rounds" --begins-with "$stage/first-run.txt"
owner

# ---- accidents ---------------------------------------------------------------------------------------------

# pushes TEXT: through the PULL port.
pushes() {
    timeout 120 /usr/bin/python3 - "$(host_address pull 5555)" "$1" <<'END' || fail "the PULL port does not take a message"
import sys, zmq
with zmq.Context() as context, context.socket(zmq.PUSH) as socket:
    socket.connect("tcp://" + sys.argv[1])
    socket.send_string(sys.argv[2])
END
    wait_until "$rounds_within" "'$1' is not in output.txt" grep -qx "Mensagem: $1" "$output"
}
# nodes_have_stopped [CODE]: the default is the exit code for a changed output.txt.
nodes_have_stopped() { [ "$(state '{{.State.Running}} {{.State.ExitCode}}' "${nodes[@]}" | sort -u)" = "false ${1:-12}" ]; }
# ends_with SERVICE WORDS: they are in the last two lines of its log.
ends_with() { grep -q "$2" <(docker logs --tail 2 "$(containers "$1")" 2>&1) || fail "$1 does not say '$2'"; }

# Like an editor that saves a new file, which belongs to whoever ran it.
edit_output() { sed "1i my note" "$output" >"$output.new" && mv "$output.new" "$output"; }

advice() { terminal | grep -E "anel repair [-/]|the demo repairs it" || true; }

# survives WORDS COMMAND...: the command stops the nodes, and the next `up` repairs the file and says WORDS.
survives() {
    local before
    before=$(advice | wc -l)
    cp "$output" "$stage/before.txt"
    "${@:2}"
    wait_until "$healthy_within" "the nodes go on although $1" nodes_have_stopped
    [ "$(advice | wc -l)" = $((before + 1)) ] && ! grep "anel repair" <(advice) || fail "not one piece of advice: $(advice)"
    start
    ends_with setup "$1.*no message was lost"
    ends_with setup "To start over: .*anel reset --yes"
    pushes "after $1"
    cmp -n "$(stat -c %s "$stage/before.txt")" "$stage/before.txt" "$output" || fail "text is lost after $1"
}

may_exit=12
start
pushes "before the accidents"

# Docker does not restart a container after `docker kill`, so kill the command from inside, as its own user.
inside pull as-owner /demo/owner sh -c 'for p in /proc/[0-9]*; do [ "$(cat "$p/comm")" != anel ] || kill -9 "${p#/proc/}"; done' || true
pull_is_back() { [ "$(state '{{.RestartCount}}' pull)" = 1 ] && inside pull grep -qs ':15B3 .* 0A ' /proc/net/tcp /proc/net/tcp6; }
wait_until "$healthy_within" "the PULL command does not listen again" pull_is_back
pushes "after a crash of the PULL command"

survives "output.txt was replaced" edit_output
grep -rq "my note" "$ANEL_SHARED_DATA/.anel.discarded" || fail "the note is not saved"

# Missing text needs no restart: the nodes write it again, and warn.
cp "$output" "$stage/before.txt"
rm "$output"
wait_until "$healthy_within" "the nodes do not write a deleted output.txt again" \
    cmp -s -n "$(stat -c %s "$stage/before.txt")" "$stage/before.txt" "$output"
pushes "after output.txt was deleted"
wait_until "$healthy_within" "not all nodes accept messages after healing" is_whole
grep -q "written again from the journal" <(inside cluster_sync_1 anel status 2>&1) || fail "the status does not warn of the healing"
[ "$(state '{{.State.Running}} {{.RestartCount}}' "${nodes[@]}" | sort -u)" = "true 0" ] || fail "a node has exited to heal"

# A copy is adopted, which begins a new journal. So an emptied file then needs a decision, and gets one command.
down
mv "$ANEL_SHARED_DATA" "$stage/original"
cp -r "$stage/original" "$ANEL_SHARED_DATA"
start
ends_with setup "the folder was copied.*no message was lost"
[ -z "$(advice)" ] || fail "a repaired accident gets advice: $(advice)"
# Whether a node warns before it exits depends on timing, so imitate two that do.
said=$(ring run --rm --no-deps -T cluster_sync_1 /opt/demo/quietly.sh sh -c \
    'printf "time W node 4: /ring/shared_data/output.txt %s: run anel repair --adopt\n" "is missing" "was replaced" >&2' 2>&1 </dev/null)
[[ $said == *"output.txt is missing. Run "*"the demo repairs it"* && $said != *"anel repair"* ]] || fail "a warning's advice: $said"
down
: >"$output"
up
wait_until "$healthy_within" "the nodes go on with an empty file" nodes_have_stopped
[ "$(advice | wc -l)" = 1 ] || fail "not one piece of advice"
eval "$(advice | sed 's/.* run \(docker compose stop[^,;(]*\).*/\1/; s/docker compose/ring/g')" </dev/null >"$stage/repair.log" 2>&1 ||
    { cat "$stage/repair.log"; fail "the advice does not work"; }
start
pushes "after following the advice"

# A folder of an earlier format: the demo refuses it once, and says how to open it.
down
may_exit="11 12"
find "$ANEL_SHARED_DATA" -mindepth 1 -delete
tar -xzf "$root/tests/compatibility/early/3-classic.tar.gz" \
    -C "$ANEL_SHARED_DATA" --strip-components=2 ./data
up
wait_until "$healthy_within" "the nodes go on with an old ledger" nodes_have_stopped 11
refusal=$(terminal | grep "older version of Anel.*repair --adopt") || fail "an old ledger is not explained"
[ "$(wc -l <<<"$refusal")" = 1 ] || fail "an old ledger is explained more than once: $refusal"
eval "$(sed 's/.* run \(docker compose stop\)/\1/; s/docker compose/ring/g' <<<"$refusal")" </dev/null >"$stage/reset.log" 2>&1 ||
    { cat "$stage/reset.log"; fail "the advice for an old ledger does not work"; }
start
pushes "after the rebuild"

# ---- the gateway, backups and NATS -------------------------------------------------------------------------

adds_the_gateway
inside cluster_sync_1 anel backup /ring/shared_data /dev/shm/backup >/dev/null || fail "anel backup in the demo's image"
has_nats cluster_sync_1 # prebuilt and released programs always have it
stop

# By the program in the image: it runs as the owner of the files, and where no host can see them as well.
docker run --rm -v "$ANEL_SHARED_DATA:/shared_data:ro" -u "$ANEL_UID:$ANEL_GID" "$ANEL_DEMO_IMAGE" anel verify /shared_data ||
    fail "anel verify finds a difference"

# The image's node refuses a folder that would vanish with its container, and each way out leads out.
code=0
said=$(timeout 60 docker run --rm --network none "$ANEL_DEMO_IMAGE" 2>&1) || code=$?
if [ "$code" -ne 12 ] || ! grep -qF -- "-v NAME:/shared_data" <<<"$said"; then fail "without a volume: exit code $code: $said"; fi
for mount in "-v /shared_data" "$(grep -o -- '--tmpfs [^ ]*' <<<"$said")" "-v /shared_data -e ANEL_DATA=/shared_data/below"; do
    # shellcheck disable=SC2086,SC2016  # several options; the container's shell expands the rest
    timeout 120 docker run --rm --network none $mount "$ANEL_DEMO_IMAGE" sh -c \
        'mkdir -p "$ANEL_DATA"; aneld & anel send --timeout 100 stored' >/dev/null || fail "a node with $mount stores nothing"
done
say "passed"

#!/usr/bin/env bash
# Runs the README's first command with default settings and an empty image store, first in a local clone and then in a
# folder shared as Docker Desktop shares it. In between, it follows docs/start/assignment.md. The image contains the
# programs from the Debian package. Run this script through latest_docker.sh.
#
#   quick_start_test.sh BIN_DIR | --from-sources
set -euo pipefail

[ $# -eq 1 ] || { echo "usage: latest_docker.sh quick_start_test.sh BIN_DIR | --from-sources" >&2; exit 2; }
# shellcheck source=common.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/common.sh"

unset ANEL_IMAGE ANEL_DEMO_IMAGE ANEL_SHARED_DATA ANEL_UID ANEL_GID "${!ANEL_HOST_@}"
project=anel
files=()
nodes=(cluster_sync_{1,2,3,4,5})
log=$stage/first.log
programs=$1
if [ "$1" != --from-sources ]; then
    (cd "$1/.." && cpack -B "$stage/cpack") >"$log" 2>&1 || { cat "$log"; fail "cpack"; }
    dpkg-deb -x "$stage"/cpack/anel_*.deb "$stage/package"
    programs=$stage/package/usr/bin
fi
stage_clone "$programs"
engine_start
[ "$1" != --from-sources ] || engine_micromamba_image
watch_exits

is_attached() { kill -0 "$attached" || { tail -n 40 "$log"; fail "docker compose up has ended"; }; }
has_containers() { is_attached && [ -n "$(containers)" ]; }
has_started() {
    is_attached
    grep -q "Mensagem: client" "$log" && [ "$(state '{{.State.Running}}' client_{1,2,3,4,5} | grep -c true)" -eq 5 ] && healthy "${nodes[@]}"
}
opens() { /usr/bin/python3 -c 'import sys, urllib.request as web; web.build_opener(web.HTTPCookieProcessor).open(sys.argv[1])' "$1"; }
first_command() {
    set -m  # or the shell would let it ignore Ctrl-C
    docker compose up --build >"$log" 2>&1 </dev/null &
    attached=$!
    set +m
    # The image comes first, and its packages or its compilers take minutes on a busy machine.
    (wait_until 1800 "the image is not built" has_containers &&
        wait_until "$healthy_within" "the ring does not start" has_started) || { tail -n 60 "$log"; exit 1; }
    opens "$(grep -om 1 'http://127.0.0.1:[0-9]*/?token=[0-9a-f]*' "$log")" || fail "the terminal has no working link"
}
press_ctrl_c() {
    # Only to docker, which tells Compose. If Compose gets the signal itself it may count it twice, and kills everything.
    kill -INT "$attached"
    wait "$attached" || true
    [ "$(state '{{.State.Running}} {{.State.ExitCode}}' | sort -u)" = "false 0" ] ||
        { tail -n 60 "$log"; fail "not all have ended well: $(state '{{.Name}} {{.State.Status}} {{.State.ExitCode}}' | xargs)"; }
}

# ring_answers TEXT: runs the assignment's client, and sets `answer`. A ring that is forming refuses, and writes nothing.
ring_answers() {
    answer=$(sed -n '/^```python/,/^```$/ { /^```/d; s/hello, ring/'"$1"'/; p }' "$root/docs/start/assignment.md" |
        timeout 60 /usr/bin/python3 -)
    [[ $answer != "ERR no_ring "* ]]
}

# pushes_and_sees FOLDER TEXT: the assignment's client, and tail -F of the folder's output.txt.
pushes_and_sees() {
    local answer tail
    tail -n +1 -F "$1/output.txt" >"$stage/seen" 2>/dev/null &
    tail=$!
    wait_until "$healthy_within" "the node is in no ring" ring_answers "$2"
    [[ $answer == "OK "* ]] || fail "the assignment's client was told: $answer"
    wait_until 60 "tail -F does not show '$2'" grep -qx "Mensagem: $2" "$stage/seen"
    kill "$tail"
}

shows_a_healthy_ring() { docker compose exec -T cluster_sync_1 anel status >"$stage/status" 2>&1; }

stays_as_it_is() {
    local before
    before=$(containers | sort)
    for words in "up -d" "up -d --build --wait"; do
        # shellcheck disable=SC2086  # several words
        docker compose $words >"$stage/again.log" 2>&1 || { cat "$stage/again.log"; fail "$words"; }
        [ "$(containers | sort)" = "$before" ] || fail "$words has made containers anew"
    done
    [ "$(docker compose run --rm -T cluster_sync_1 echo only this 2>"$stage/again.log")" = "only this" ] &&
        ! grep -i build "$stage/again.log" || fail "run builds"
    # On a busy machine a node may be dropped at any moment, and the ring is degraded until it has rejoined.
    (wait_until "$healthy_within" "anel status in a node" shows_a_healthy_ring) || { cat "$stage/status"; exit 1; }
}

page_of_node_1_goes_on_without_node_0() {
    local link
    link=$(inside cluster_sync_1 anel status --page | sed -n 1p)
    docker kill "$(containers cluster_sync_1)" >/dev/null
    opens "${link/:8080/:8081}" || fail "there is no status page at 8081"
    docker start "$(containers cluster_sync_1)" >/dev/null
    wait_until "$healthy_within" "node 0 does not come back" healthy cluster_sync_1
}

# The page's numbers are not compared, so the order is checked here. A busy machine may spread its messages over several rounds.
follows_the_assignment() {
    tail -n +1 -F shared_data/output.txt >"$stage/seen" 2>/dev/null &
    local tail=$!
    timeout 400 /usr/bin/python3 "$root/tests/docs/tutorial.py" assignment.md bash >"$log" 2>&1 ||
        { tail -n 60 "$log"; fail "docs/start/assignment.md"; }
    wait_until 60 "the last message of the assignment is missing" grep -q "while one sleeps" "$stage/seen"
    kill "$tail"
    awk '/^####/ { last = 0 } / stamped / { if ($3 < last) wrong = 1; last = $3 } END { exit wrong }' "$stage/seen" ||
        fail "a round is not in the order of its timestamps"
    [ ! -e shared_data/output.txt ] || fail "the assignment does not start afresh"
}

# ---- on this machine's disk ----------------------------------------------------------------------------------------

cd "$stage"
first_command
[ -f shared_data/.anel/ledger ] || fail "the ledger is not in shared_data"
! grep "cannot hold a ledger" "$log" || fail "it speaks of a volume"
version=$(inside cluster_sync_1 aneld --version)
[ "$1" != --from-sources ] || [[ $version == *"commit $(git rev-parse --short=8 HEAD)"* ]] ||
    fail "the image does not name the commit of its sources: $version"
[ "$1" != --from-sources ] || lacks_nats cluster_sync_1
stays_as_it_is
adds_the_gateway
page_of_node_1_goes_on_without_node_0
press_ctrl_c
if [ "$1" = --from-sources ]; then # the hint of a node without NATS
    ANEL_BUILD_PROGRAMS=all docker compose build >"$log" 2>&1 || { tail -n 40 "$log"; fail "the build with NATS"; }
    docker compose run --rm --no-deps -T cluster_sync_1 ldd /opt/anel/aneld >"$log" 2>&1
    grep -q 'libnats.* => /' "$log" || { cat "$log"; fail "ANEL_BUILD_PROGRAMS=all adds no NATS"; }
fi
say "on a disk: the first command works, and the ledger is in shared_data"

chown -R 0:0 shared_data
docker compose run --rm -T setup >"$log" 2>&1 || { cat "$log"; fail "setup"; }
[ -z "$(find shared_data ! -uid 1000)" ] || fail "the nodes cannot continue a ledger that root has made with ./dev up"

may_exit=12
rm -r shared_data/.anel
docker compose up "${nodes[@]}" >"$log" 2>&1 </dev/null || true
[ "$(tail -n 20 "$log" | grep -c "and the folder has no ledger")" = 1 ] || { cat "$log"; fail "the last lines do not give the reason once"; }
docker compose stop >/dev/null 2>&1
docker compose run --rm --no-deps -T cluster_sync_1 anel reset --yes /ring/shared_data >"$log" 2>&1 || { cat "$log"; fail "anel reset"; }
[ ! -e shared_data/output.txt ] || fail "anel reset has left the output"
follows_the_assignment
say "the assignment goes as its page shows"
docker compose down -v >/dev/null 2>&1

# ---- on a share whose owner nobody may change ----------------------------------------------------------------------

output=$stage/shared_data/output.txt
rm -r shared_data && mkdir shared_data && chown -R 501:20 .
share=$(mktemp -d)
bindfs --chown-deny "$stage" "$share"
cd "$share"
first_command
pushes_and_sees "$stage/shared_data" "on a share"
[ "$(grep -c "cannot hold a ledger" "$log")" -eq 1 ] || fail "not one line tells where the ledger is"
stays_as_it_is
docker compose kill mirror >/dev/null 2>&1
inside cluster_sync_1 anel send "while the mirror was dead" >/dev/null
docker compose start mirror >/dev/null 2>&1
pushes_and_sees "$stage/shared_data" "after a kill"
press_ctrl_c
docker compose run --rm -T --no-deps cluster_sync_1 cat /ring/shared_data/output.txt 2>/dev/null | cmp - "$output" ||
    fail "the host's output.txt is not the ledger's"
[ "$(stat -c %u "$output")" = 501 ] || fail "the copy does not belong to the owner of the folder"

cp "$output" "$stage/before.txt"
docker compose down -v >/dev/null 2>&1
# Other programs have taken two ports, so follow the README's advice.
for port in 8080 5555; do (cd / && /usr/bin/python3 -m http.server -b 127.0.0.1 -d "$stage/compose" $port &>/dev/null 8>&- 9>&- &); done
eval "$(grep -o 'export ANEL_HOST_[^`]*' "$root/README.md")"
first_command
pushes_and_sees "$stage/shared_data" "on a new volume"
cmp "$stage/before.txt" "$stage/shared_data/earlier.1/output.txt" || fail "the old volume's text is not kept"
! grep -q "on a share" "$output" || fail "two ledgers are in one file"
press_ctrl_c
say "on a share: the host has the ledger's text, also after a kill and with a new volume"

# shellcheck shell=bash
# Helpers for the Compose tests. They build an image from this tree, start isolated Compose projects, and clean up
# afterwards.
#
# Sets $stage (a folder, removed at the end), $project, and the variables of the compose files, so that several tests
# fit on one machine: no fixed ports, a user that nobody is.

here=$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")" && pwd)
root=$(cd "$here/../.." && pwd)
# shellcheck source=engine.sh
. "$here/engine.sh"

# ctest kills what takes too long, and then nobody cleans up: so nothing here may hang.
# shellcheck disable=SC2034  # read by compose() of engine.sh
compose_limit=240
healthy_within=240 # seconds; the ring needs a few of them, so this only ends a hang

project=anel_test_$$_$RANDOM
stage=$(mktemp -d "${TMPDIR:-/tmp}/anel-compose.XXXXXX")
export ANEL_IMAGE=anel:$project ANEL_DEMO_IMAGE=anel-demo:$project
export ANEL_SHARED_DATA=$stage/shared_data ANEL_EXPORTS=$stage/exports
# Several rings fit on one machine when none of them asks for a certain port.
export ANEL_HOST_PORT_1=0 ANEL_HOST_PORT_2=0 ANEL_HOST_PORT_3=0 ANEL_HOST_PORT_4=0 ANEL_HOST_PORT_5=0
export ANEL_HOST_HTTP_PORT=0 ANEL_HOST_HTTP_PORT_2=0 ANEL_HOST_FEED_PORT=0 ANEL_HOST_GATEWAY_PORT=0
export ANEL_HOST_FEED_PORT_{2,3,4,5}=0 ANEL_HOST_PULL_PORT=0
export COMPOSE_HTTP_TIMEOUT=180
# Numbers that nobody has, to see that they are obeyed; who is not root can only clean up what is their own.
if [ "$(id -u)" -eq 0 ]; then export ANEL_UID=${ANEL_TEST_USER:-12345} ANEL_GID=${ANEL_TEST_USER:-12346}; else
    ANEL_UID=$(id -u) ANEL_GID=$(id -g)
    export ANEL_UID ANEL_GID
fi
mkdir "$ANEL_SHARED_DATA"

say() { printf 'compose test: %s\n' "$*"; }
fail() { say "FAILED: $*"; exit 1; }

# ring ARGS: compose, on the project of $project with the files of $files.
files=(-f "$stage/compose/docker-compose.yml")
ring() { (cd "$stage" && compose -p "$project" "${files[@]}" "$@"); }
# up SERVICE...: starts them (all, if none is named), and remembers to take them down.
up() {
    touch "$stage/up"
    ring up -d "$@" >"$stage/up.log" 2>&1 || { cat "$stage/up.log"; fail "up"; }
}
down() {
    ring down -v -t 5 >"$stage/down.log" 2>&1 || { cat "$stage/down.log"; fail "down"; }
    rm -f "$stage/up"
}

# A container that crashes is restarted, and the ring fails over. So each exit is recorded, and judged at the end.
watch_exits() {
    local field format=
    for field in com.docker.compose.service exitCode com.docker.compose.oneoff; do format+="{{index .Actor.Attributes \"$field\"}} "; done
    docker events -f event=die -f "label=com.docker.compose.project=$project" --format "$format" >"$stage/exits" 8>&- 9>&- &
    exit_watcher=$!
    disown  # or a plain `wait` would wait for it
}
# No container may crash, which gives it 128 plus the signal. A node or a gateway may only be stopped or killed, or exit with a
# code that the test has put in $may_exit.
may_exit=
check_exits() {
    [ -n "${exit_watcher:-}" ] || return 0
    kill "$exit_watcher" 2>/dev/null || true
    awk -v allowed=" 0 130 137 143 $may_exit " '
        !index(allowed, " " $2 " ") && ($2 ~ /^(13[2-69]|159)$/ || $1 ~ /^(cluster_sync|node|gateway)/ && $3 != "True") {
            print "compose test: FAILED: " $1 " exited with " $2 ", which the test did not ask for"; failed = 1
        }
        END { exit failed }' "$stage/exits"
}

# On every way out, also that of a timeout's SIGTERM.
clean_up() {
    local result=$?
    trap - EXIT
    trap '' INT TERM
    check_exits || result=1
    if [ -f "$stage/up" ]; then
        if [ "$result" -ne 0 ]; then
            tail -n 24 "${ANEL_SHARED_DATA:-$stage/shared_data}/output.txt" 2>/dev/null | cut -c1-120 || true
            ring ps -a || true
            ring logs --no-color --tail 40 || true
            say "the last health checks:"
            state '{{.Name}} {{with .State.Health}}{{range .Log}}{{.ExitCode}} {{.Output}}{{end}}{{end}}' |
                cut -c1-300 || true
        fi
        ring down -v -t 5 >/dev/null 2>&1 || true
    fi
    # A container of the engine alone has this name.
    docker rm -f "$project" >/dev/null 2>&1 || true
    # --no-prune: the layer with the libraries stays, for the next time.
    docker rmi --no-prune -f "anel:$project" "anel-demo:$project" >/dev/null 2>&1 || true
    engine_stop || true
    [ -f "$stage/keep" ] || rm -rf --one-file-system "$stage"
    exit "$result"
}
trap clean_up EXIT
trap 'exit 143' TERM
trap 'exit 130' INT

# wait_until SECONDS "WHAT" COMMAND...: asks again and again, and fails with WHAT.
wait_until() {
    local deadline=$((SECONDS + $1)) what=$2
    shift 2
    until "$@"; do
        [ "$SECONDS" -lt "$deadline" ] || fail "$what"
        sleep 0.3
    done
}

# The next functions ask the engine and not compose, because docker-compose 1.29 needs a second to start.

# containers SERVICE...: their ids, the oldest first (all, if none is named).
containers() {
    docker ps -a -f "label=com.docker.compose.project=$project" --format '{{.Label "com.docker.compose.service"}} {{.ID}}' |
        tac | awk -v wanted=" $* " 'wanted == "  " || index(wanted, " " $1 " ") { print $2 }'
}

# inside SERVICE COMMAND...: in the oldest container of the service.
inside() { docker exec -i "$(containers "$1" | sed -n 1p)" "${@:2}"; }

# terminal SERVICE...: what an attached `up` would have shown of them (of all, if none is named).
terminal() { containers "$@" | xargs -n 1 docker logs 2>&1; }
# has_said SERVICE PATTERN
has_said() { grep -q "$2" <(terminal "$1"); }

# host_address SERVICE PORT: where the host reaches that port.
host_address() { docker port "$(containers "$1")" "$2"; }

# state FORMAT SERVICE...: one line for each container of the services (of all, if none is named).
state() {
    local format=$1 ids
    shift
    ids=$(containers "$@")
    # shellcheck disable=SC2086  # a list of ids
    [ -z "$ids" ] || docker inspect -f "$format" $ids
}

# healthy SERVICE...: all of them are; one that ended by itself fails the test.
healthy() {
    local found
    found=$(state '{{if .State.Running}}{{.State.Health.Status}}{{else}}stopped{{end}}' "$@")
    if grep -qx stopped <<<"$found"; then fail "a node stopped by itself"; fi
    [ "$(grep -cx healthy <<<"$found")" -eq $# ]
}

# stage_clone FOLDER_OF_PROGRAMS | --from-sources: makes $stage what a clone is to compose: the repository's files beside
# the given programs, and nothing that a developer left there.
stage_clone() {
    cp -r "$root"/{compose,.env,.dockerignore,LICENSE} "$stage/"
    if [ "$1" = --from-sources ]; then
        cp -r "$root"/{CMakeLists.txt,CMakePresets.json,.gitattributes,common,ring,store,programs,client} "$stage/"
        git -C "$stage" init -q
        git -C "$stage" -c user.name=test -c user.email=test@example.org commit -q --no-gpg-sign --allow-empty -m sources
    else
        export ANEL_BUILD_TARGET=prebuilt
        engine_own
        mkdir -p "$stage/build/release/bin"
        cp "$1"/{aneld,anel} "$stage/build/release/bin/"
        [ ! -d "$1/../lib" ] || cp -r "$1/../lib" "$stage/build/release/"
    fi
}

# Loads $ANEL_IMAGE_FILE, and gives the image our names instead of its own. The engine may be somebody's, who keeps theirs.
load_image() {
    local name names
    local -A own
    for name in localhost/anel{,-demo,-gateway,-audit,-exporter,-sidecars}:local; do
        own[$name]=$(docker image inspect -f '{{.Id}}' "$name" 2>/dev/null) || own[$name]=
    done
    names=$(docker load -i "$ANEL_IMAGE_FILE" | sed -n 's/^Loaded image: //p')
    docker tag localhost/anel:local "$ANEL_IMAGE" && docker tag localhost/anel-demo:local "$ANEL_DEMO_IMAGE" || return
    # shellcheck disable=SC2086  # a list of names
    docker rmi $names
    for name in "${!own[@]}"; do [ -z "${own[$name]}" ] || docker tag "${own[$name]}" "$name"; done
}

# Builds the images of $files, unless $ANEL_IMAGE_FILE provides them.
build() {
    local compose_limit=1800 # installing the packages takes minutes on a busy machine
    [ -n "${ANEL_IMAGE_FILE:-}" ] || ring build >"$stage/build.log" 2>&1 ||
        { tail -n 40 "$stage/build.log"; fail "build of the image"; }
}

# build_image FOLDER_OF_PROGRAMS: the stage, a Docker engine, and the images of $files; that of $ANEL_IMAGE_FILE if it is set.
build_image() {
    stage_clone "$1"
    engine_start
    watch_exits
    if [ -n "${ANEL_IMAGE_FILE:-}" ]; then
        rm -rf "$stage/build"
        load_image >"$stage/build.log" 2>&1 || { tail -n 40 "$stage/build.log"; fail "loading the image"; }
    fi
    build
    say "the image is ready"
}

# answer_to_nats SERVICE: checks that its image has exactly two programs, and prints what its doctor says about a ledger on NATS.
answer_to_nats() {
    local said
    said=$(inside "$1" ls /opt/anel | LC_ALL=C sort | xargs)
    [ "$said" = "LICENSE anel aneld" ] || fail "the image of $1 has $said"
    inside "$1" env ANEL_LEDGER=nats://127.0.0.1:1/orders anel doctor /dev/shm 2>&1 | grep 127.0.0.1:1 -A1 || true
}

# lacks_nats SERVICE: its image has no libnats, and its node says how to get that.
lacks_nats() {
    local said code=0
    said=$(answer_to_nats "$1")
    [[ $said == *"built without NATS"* ]] || fail "the doctor of the demo's image says: $said"
    said=$(inside "$1" find /usr/lib -name 'libnats*')
    [ -z "$said" ] || fail "the demo's image has $said"
    said=$(inside "$1" env ANEL_LEDGER=nats://127.0.0.1:1/orders aneld 2>&1) || code=$?
    [[ $code = 2 && $said == *"built without NATS"*"ANEL_BUILD_PROGRAMS=all"* ]] ||
        fail "aneld exits with $code in the demo's image, and says: $said"
}

# has_nats SERVICE: the programs of its image try to reach the servers.
has_nats() {
    local said
    said=$(answer_to_nats "$1")
    [[ $said == *127.0.0.1:1* && $said != *"built without NATS"* ]] || fail "the doctor of $1 says: $said"
}

gateway_is_ready() { curl -fs -o /dev/null "http://$(host_address gateway 8090)/readyz"; }

# Adds the gateway to a running demo, as docs/guides/http.md does, and sends a message through it.
adds_the_gateway() {
    local -x COMPOSE_PROFILES=gateway
    local token=0123456789abcdef0123456789abcdef
    echo "billing $token" >"$stage/compose/gateway/tokens"
    build
    up gateway
    wait_until "$healthy_within" "the gateway is not ready" gateway_is_ready
    curl -fsS -o /dev/null -H "Authorization: Bearer $token" --data-binary "over HTTP" \
        "http://$(host_address gateway 8090)/message" || fail "the gateway does not accept a message"
    wait_until 60 "the gateway's message is not in output.txt" grep -qx "Mensagem: over HTTP" "$stage/shared_data/output.txt"
    has_nats gateway
    ring rm -fs gateway >/dev/null 2>&1
}

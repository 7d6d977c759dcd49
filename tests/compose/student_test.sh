#!/usr/bin/env bash
# A student whose uid is not 1000 uses both demos and the overlays without any setting, follows the assignment with this
# machine's Compose (1.29 on Debian 12), and then deletes the files.
#
#   student_test.sh BIN_DIR    the programs of BIN_DIR put into the image
#
# Exit code 77: we are not root.
set -euo pipefail

[ $# -eq 1 ] || { echo "usage: student_test.sh BIN_DIR" >&2; exit 2; }
[ "$(id -u)" -eq 0 ] || { echo "skipped: only root can act as another user"; exit 77; }
# shellcheck source=common.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/common.sh"

unset ANEL_UID ANEL_GID
student=4321
read -r ANEL_HOST_PORT_{1,3} own_port < <(/usr/bin/python3 -c 'from tests.support.ports import free_ports; print(*free_ports(3))')
export COMPOSE_PROJECT_NAME=$project
build_image "$1"
chown -R $student:$student "$stage"
cd "$stage"

as_student() { setpriv --reuid $student --regid $student --clear-groups "$@"; }
all_is_hers() { [ -z "$(find "$@" ! -uid $student)" ] || fail "not the student's: $(find "$@" ! -uid $student)"; }
sends() { inside cluster_sync_1 anel send --quiet --timeout "$healthy_within" "$1" || fail "anel send"; }
runs_without_docker() {
    TMPDIR=$stage as_student build/release/bin/anel up --nodes 1 --clients 0 --seconds 0.1 --base-port "$own_port" \
        --http-base-port 0 --pull-port 0 2>"$stage/local.log" || { cat "$stage/local.log"; fail "anel up"; }
}

runs_without_docker
up cluster_sync_1 rounds
sends "in a container"
[ "$(docker top "$(containers cluster_sync_1)" -o pid,ruid,comm | awk '$3 == "aneld" { print $2 }')" = $student ] ||
    fail "aneld does not run as the student"
inside cluster_sync_1 sh -c 'anel read --cursor-file /shared_data/cursor >/dev/null' || fail "anel cannot create a file"
! inside cluster_sync_1 touch /shared_data/of_root 2>/dev/null || fail "root can create a file"

wait_until "$healthy_within" "the terminal shows no message" has_said rounds "Mensagem: in a container"
inside cluster_sync_1 sh -c 'cd /shared_data && anel key new alice' >/dev/null 2>&1 || fail "anel key new"
inside cluster_sync_1 anel send --quiet --timeout "$healthy_within" --key /shared_data/alice.key_secret "a secret"
docker restart "$(containers rounds)" >/dev/null
wait_until "$healthy_within" "the terminal does not mention the keys" has_said rounds "This ring has keys"
[ "$(terminal | grep -c 'token=\|a secret')" = 1 ] || fail "the terminal shows a token or a message of a ring with keys"
down
runs_without_docker
all_is_hers shared_data
as_student rm -r shared_data
say "both demos share the student's folder"

# A rootless engine shows the student as uid 0, in a user namespace like this one.
as_student mkdir shared_data
docker run --rm --cap-add SYS_ADMIN -u 0 -v "$stage/shared_data:/shared_data" --tmpfs /demo:mode=777 --tmpfs /ring:mode=777 \
    "$ANEL_DEMO_IMAGE" setpriv --reuid $student --regid $student --clear-groups --inh-caps +sys_admin --ambient-caps +sys_admin \
    unshare --map-root-user sh -c '/opt/demo/setup.sh && [ -O /demo/owner ] && /opt/demo/anel --version' >/dev/null ||
    fail "a rootless engine does not run the ring as the student"
as_student rmdir shared_data

# Now the engine creates each folder, as root.
files+=(-f compose/docker-compose.secure.yml -f compose/share/readers.yml -f compose/share/readers.secure.yml)
build
ring run --rm keys >"$stage/keys.log" 2>&1 || { cat "$stage/keys.log"; fail "keys"; }
ANEL_OUTPUT_BYTES=176 ANEL_OUTPUT_SECONDS_MIN=0 up client_1 feed_reader exporter
wait_until "$healthy_within" "the keys do not work" has_said feed_reader "Mensagem: client 0"
wait_until "$healthy_within" "nothing is exported" test -e exports/output.000001.csv
down
all_is_hers shared_data keys exports
as_student rm -r shared_data keys exports
say "the overlays leave only the student's files"

files=()
touch "$stage/up"
spelling="docker compose"
! command -v docker-compose >/dev/null || spelling=docker-compose
ports="s,//127.0.0.1:5001,//127.0.0.1:$ANEL_HOST_PORT_1,; s,//127.0.0.1:5003,//127.0.0.1:$ANEL_HOST_PORT_3,"
timeout 900 /usr/bin/python3 "$root/tests/docs/tutorial.py" assignment.md \
    sh -c "sed -u 's/docker compose/$spelling/g; $ports' | bash" >"$stage/tutorial.log" 2>&1 ||
    { tail -n 60 "$stage/tutorial.log"; fail "the assignment with $spelling"; }
all_is_hers shared_data
say "passed, with $spelling"

#!/usr/bin/env bash
# Runs the four steps of docs/reference/audit.md in Docker, using the exact commands from that page.
#
#   audit_test.sh BIN_DIR    the programs of BIN_DIR put into the image
#
# Exit code 77: no Docker engine answers and we may not start one.
set -euo pipefail

[ $# -eq 1 ] || { echo "usage: audit_test.sh BIN_DIR" >&2; exit 2; }
programs=$(readlink -f "$1")
# shellcheck source=common.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/common.sh"

files+=(-f "$stage/compose/audit.yml")
build_image "$programs"
export COMPOSE_PROJECT_NAME=$project
# Who is not root can only clean up what is their own.
[ "$(id -u)" -eq 0 ] || { export ANEL_SIGNER_UID=$ANEL_UID; mkdir "$stage/audit"; }
cd "$stage"

# step NUMBER: runs that block of commands of the page, and keeps what it prints in $stage/printed.
step() {
    # shellcheck disable=SC2154  # of common.sh
    awk -v wanted="$1" '/^```/ { inside = /^```sh/ && ++block == wanted; next } inside' "$root/docs/reference/audit.md" |
        sed 's/docker compose/compose/; /^export/! s/$/ || return/' >"$stage/step.sh"
    [ -s "$stage/step.sh" ] || fail "the page has no block $1"
    # shellcheck source=/dev/null
    . "$stage/step.sh" >"$stage/printed" 2>&1 </dev/null
}
must() { step "$1" || { cat "$stage/printed"; fail "block $1 of the page"; }; }
printed() { grep -qE -- "$1" "$stage/printed" || { cat "$stage/printed"; fail "it has not printed: $1"; }; }

touch "$stage/up"
must 1
# shellcheck disable=SC2154  # of common.sh
wait_until "$healthy_within" "not all nodes are healthy" healthy cluster_sync_{1,2,3,4,5}
must 2
must 3
# shellcheck disable=SC2154  # the page sets it
printed "^proved: example.com/anel signed this message as sequence $n of tree anel/"
printed "^Mensagem: pay 100 to Ana$"
must 4
printed "^as signed: sequences? 1"
printed "^clean"
say "the message is proved, and the audit passes"

inside cluster_sync_1 anel reader list >"$stage/printed"
printed "^signer "
if [ "$(id -u)" -eq 0 ]; then
    ! ring run --rm -T auditor sh -c 'cat signing.key' >"$stage/printed" 2>&1 || fail "the ring's user reads the secret key"
    printed "Permission denied"
fi

must 5
[ "$(state '{{.State.ExitCode}}' signer)" = 0 ] || fail "the signer has not ended well"
! step 6 || fail "the audit passes after the change"
printed "^NOT AS SIGNED: sequences? [0-9]"
must 7
# On a share, the host's shared_data is only a copy, which the next start moves aside.
left=$(find audit -mindepth 1 && ring run --rm -T --no-deps cluster_sync_1 find /ring/shared_data/ -mindepth 1)
[ -z "$left" ] || fail "starting over leaves files: $left"
down
say "passed"

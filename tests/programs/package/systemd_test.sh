#!/usr/bin/env bash
# Boots a minimal Debian with systemd-nspawn, and tests the package there: the guides, the systemd units, and lintian's
# findings.
#
#   systemd_test.sh BIN_DIR
#
# ANEL_BARE_ROOT names a root folder from an earlier run of bare_root.sh, which is changed. Exit code 77: we are not root.
set -euo pipefail

[ "$(id -u)" -eq 0 ] || { echo "skipped: only root can boot a container"; exit 77; }
build=$(readlink -f "$1/..")
here=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
source=$(readlink -f "$here/../../..")
"$source/dev" install nspawn
stage=$(mktemp -d "${TMPDIR:-/tmp}/anel-systemd.XXXXXX")
trap 'rm -rf --one-file-system "$stage"' EXIT
trap 'exit 143' TERM INT

(cd "$build" && cpack -B "$stage/cpack") >"$stage/cpack.log" 2>&1 || { cat "$stage/cpack.log"; exit 1; }
mkdir "$stage/test"
cp "$stage"/cpack/anel_*.deb "$stage/test/anel.deb"

root=${ANEL_BARE_ROOT:-$stage/root}
# shellcheck source=/dev/null
[ -d "$root" ] || "$here/systems/bare_root.sh" "$(. /etc/os-release && echo "$VERSION_CODENAME")" "$root" systemd,ca-certificates
cp "$stage"/test/anel.deb "$root"
cp --remove-destination /etc/resolv.conf /etc/hosts "$root/etc"
"$here/systems/enter.sh" "$root" sh -c 'apt-get -qq update &&
    apt-get -qq satisfy -y --no-install-recommends dbus prometheus python3-zmq python3-msgpack \
        "$(dpkg-deb -f /anel.deb Depends)"' >"$stage/apt.log" 2>&1 ||
    { tail "$stage/apt.log"; exit 1; }

# boot PROGRAM: runs a program of this folder in a fresh copy of the root. It passes if it leaves the file /test/passed.
boot() {
    rm -rf --one-file-system "$stage/booted" "$stage/test/passed" "$stage/test/log"
    cp -a "$root" "$stage/booted"
    cat >"$stage/booted/etc/systemd/system/test.service" <<END
[Unit]
Wants=dbus.socket
SuccessAction=poweroff
FailureAction=poweroff
[Service]
Environment=HOME=/root PYTHONPATH=/source PYTHONUNBUFFERED=1
ExecStart=/source/tests/programs/package/$1
StandardOutput=file:/test/log
END
    timeout --foreground 600 systemd-nspawn --quiet --boot --directory "$stage/booted" --bind "$stage/test:/test" \
        --bind-ro "$source:/source" --private-network --register=no --keep-unit --console=pipe -- systemd.unit=test.service \
        </dev/null >"$stage/boot.log" 2>&1 || tail "$stage/boot.log"
    cat "$stage/test/log"
    [ -e "$stage/test/passed" ]
}
failed=
for program in booted_production.py booted_guides.py booted.sh; do
    boot $program || failed+=" $program"
done
[ -z "$failed" ] || { echo "FAILED:$failed"; exit 1; }
lintian --allow-root --fail-on error "$stage/test/anel.deb"

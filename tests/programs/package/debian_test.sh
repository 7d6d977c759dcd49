#!/usr/bin/env bash
# Tests the Debian package in a container that has only its dependencies. The package is installed, run as its systemd unit
# specifies, upgraded, removed, purged, and then reinstalled over the existing ledger.
#
#   debian_test.sh BIN_DIR
#
# Exit code 77: no Docker engine answers and we may not start one. Takes down whatever it started, and only that.
set -euo pipefail

[ $# -eq 1 ] || { echo "usage: debian_test.sh BIN_DIR" >&2; exit 2; }
build=$(readlink -f "$1/..")
here=$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")" && pwd)
root=$(cd "$here/../../.." && pwd)
# shellcheck source=../compose/engine.sh
. "$root/tests/compose/engine.sh"

name=anel-package-$$-$RANDOM
stage=$(mktemp -d "${TMPDIR:-/tmp}/anel-package.XXXXXX")

say() { printf 'package test: %s\n' "$*"; }
fail() { say "FAILED: $*"; exit 1; }

clean_up() {
    local result=$?
    trap - EXIT
    trap '' INT TERM
    docker rm -f "$name" >/dev/null 2>&1 || true
    # --no-prune: the layer with the libraries stays, for the next time.
    docker rmi --no-prune "$name" >/dev/null 2>&1 || true
    engine_stop || true
    rm -rf --one-file-system "$stage"
    exit "$result"
}
trap clean_up EXIT
trap 'exit 143' TERM
trap 'exit 130' INT

# ---- the file --------------------------------------------------------------------------------------------------

field() { dpkg-deb -f "$package" "$1"; }

# What is in it belongs to root, and nothing in it can be written by anybody else.
check_content() {
    local list=$stage/list wanted strange
    dpkg-deb -c "$package" >"$list"
    for wanted in ./usr/bin/aneld ./usr/bin/anel ./usr/share/man/man1/anel.1.gz ./usr/share/man/man8/aneld.8.gz \
        ./usr/share/bash-completion/completions/anel ./usr/share/zsh/vendor-completions/_anel \
        ./usr/lib/systemd/system/aneld@.service ./etc/anel/aneld.env ./usr/share/doc/anel/copyright \
        ./usr/share/doc/anel/changelog.gz ./usr/share/anel/alarms.yml ./usr/share/doc/anel/README.md \
        ./usr/lib/python3/dist-packages/anel/py.typed; do
        grep -q " $wanted\$" "$list" || fail "$wanted is not in the package"
    done
    strange=$(grep -vE '^(drwxr-xr-x|-rw-r--r--|-rwxr-xr-x) root/root ' "$list" || true)
    [ -z "$strange" ] || fail "owners or modes: $strange"
    strange=$(sed -n '/^-/s,.* \./,/,p' "$list" | grep -vE '^/(usr/(bin|share|libexec/anel|lib/anel|lib/systemd|lib/python3/dist-packages/anel)/|etc/anel/)' || true)
    [ -z "$strange" ] || fail "outside of its folders: $strange"
}

# Every page and picture is in it, at the place where the links of the others expect it.
check_pages() {
    local page
    for page in $(cd "$root" && find docs -name '*.md' -o -name '*.svg' -o -name '*.png'); do
        grep -q " ./usr/share/doc/anel/$page\$" "$stage/list" || fail "$page is not in the package"
    done
}

check_fields() {
    [ "$(field Package)" = anel ] || fail "its name is $(field Package)"
    [[ $(field Maintainer) =~ ^[^\<]+\ \<[^@]+@[^@]+\>$ ]] || fail "Maintainer: $(field Maintainer)"
    [[ $(field Depends) == *"libzmq5 (>= "* ]] || fail "Depends: $(field Depends)"
}

# Each code that a node ends with by its own decision is one after which it is not started again, but for 15:
# servers that are late may still come.
check_exit_codes() {
    local told unit
    told=$(sed -n '/^\.SH EXIT STATUS/,/^\.TE/s/^\([0-9]*\)|.*/\1/p' "$root/docs/manual/aneld.8.prose" | grep -vxE "0|15" | xargs)
    unit=$(sed -n 's/^RestartPreventExitStatus=//p' "$root/programs/package/debian/aneld@.service")
    [ "$told" = "$unit" ] || fail "RestartPreventExitStatus is '$unit', aneld(8) has '$told'"
}

# The library's package has all that a program needs, and shares no file with the other one.
check_library() {
    local library flags
    library=$(ls "$stage"/cpack/libanel-dev_*.deb)
    dpkg-deb -x "$library" "$stage/library"
    [ -s "$stage/library/usr/share/doc/libanel-dev/copyright" ] || fail "libanel-dev has no copyright file"
    [ -z "$(dpkg-deb -c "$library" | cat - "$stage/list" | sed -n '/^-/s,.* \./,/,p' | sort | uniq -d)" ] || fail "the packages overlap"
    read -ra flags < <(PKG_CONFIG_PATH=$stage/library/usr/lib/pkgconfig pkg-config --cflags --libs anel)
    g++ -std=c++23 "$root/client/example/push.cpp" -o "$stage/push" "${flags[@]}" || fail "the example does not build with libanel-dev"
}

(cd "$build" && cpack -B "$stage/cpack") >"$stage/cpack.log" 2>&1 || { cat "$stage/cpack.log"; fail "cpack"; }
package=$(ls "$stage"/cpack/anel_*.deb)
check_content
check_pages
check_fields
check_exit_codes
check_library
say "$(basename "$package"), $(stat -c %s "$package" | numfmt --to=iec); it needs $(field Depends)"

# ---- in a container ----------------------------------------------------------------------------------------------

engine_own
engine_start
needs=$({ field Depends; field Recommends; } | tr , '\n' | sed 's/^ *\([^ ]*\).*/\1/' | xargs)
docker build -q -t "$name" --build-arg ANEL_DEBIAN --build-arg "NEEDS=$needs" - <"$here/Dockerfile" >"$stage/build.log" 2>&1 ||
    { cat "$stage/build.log"; fail "build of the image"; }
# As process 1 a systemd of its own, which needs more rights than a container has by itself. An engine that may not give
# them runs the rest.
docker run -d --name "$name" --cap-add SYS_ADMIN --security-opt seccomp=unconfined --security-opt apparmor=unconfined \
    --cgroupns host -v /sys/fs/cgroup:/sys/fs/cgroup --tmpfs /run --tmpfs /run/lock \
    "$name" /lib/systemd/systemd >"$stage/systemd.log" 2>&1 || {
    say "no systemd as process 1: $(tail -n 1 "$stage/systemd.log")"
    docker rm -f "$name" >/dev/null 2>&1 || true
    docker run -d --name "$name" --init "$name" sleep infinity >/dev/null
}
docker cp "$package" "$name:/anel.deb" >/dev/null
docker cp "$here/in_container.sh" "$name:/in_container.sh" >/dev/null
timeout --foreground 240 docker exec "$name" /in_container.sh /anel.deb || fail "in the container"
"$here/first_log.sh" "$name" /anel.deb || fail "docs/start/first-log.md"
say "passed"

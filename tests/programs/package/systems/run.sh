#!/usr/bin/env bash
# Runs the README's commands on minimal Debian releases, each in its own root file system. Needs root.
#
#   run.sh [RELEASE...]     `./dev up` until output.txt grows, then `./dev test`; without names on 12, 13 and unstable
#   run.sh other            on the release of 12 and 13 that this machine does not run
#   run.sh conda            on this machine's release, with nothing but environment.yml, and never as root
#
# Only those two commands install packages. The tests run twice, with warnings as errors: as root, where a skip fails them as
# it does in .ci/run, and then as an ordinary user without a network.
# Bare roots are kept in build/systems for the next time. Exit code 77: not root, or no micromamba.
set -euo pipefail

here=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
sources=$(readlink -f "$here/../../../..")
cache=$sources/build/systems

say() { printf 'systems: %s\n' "$*"; }
[ "$(id -u)" -eq 0 ] || { echo "skipped: only root can make a bare root folder"; exit 77; }
micromamba=$(command -v micromamba) || { echo "skipped: micromamba is not installed"; exit 77; }

# A new root of the release in $root, with git, micromamba and these sources.
prepare() {
    local release=$1 bare=$cache/$1
    mkdir -p "$cache"
    if [ ! -d "$bare" ]; then
        say "making a bare $release"
        rm -rf --one-file-system "$bare.part"
        "$here/bare_root.sh" "$release" "$bare.part" ca-certificates,git
        mv "$bare.part" "$bare"
    fi
    root=$(mktemp -d "$cache/run.XXXXXX")
    cp -a --reflink=auto "$bare/." "$root"
    cp -L /etc/resolv.conf /etc/hosts "$root/etc/"
    cp "$micromamba" "$root/usr/local/bin/"
    cp -L /etc/ssl/certs/ca-certificates.crt "$root/etc/ssl/certs/"
    mkdir "$root/srv/anel"
    tar -C "$sources" --exclude=./build --exclude='./shared_data/.anel' --exclude='./shared_data/*' -c . |
        tar -C "$root/srv/anel" -x
    mkdir -p "$root/srv/anel/shared_data"
}
clean_up() { [ -z "${root:-}" ] || rm -rf --one-file-system "$root"; }
trap clean_up EXIT
trap 'exit 143' TERM
trap 'exit 130' INT

# within [--alone] COMMAND: in the folder of the sources.
within() {
    local alone=()
    if [ "$1" = --alone ]; then alone=(--alone); shift; fi
    "$here/enter.sh" "${alone[@]}" "$root" bash -euc "cd /srv/anel; export ANEL_WERROR=ON; $1"
}

# `./dev up`, until the file has a hundred lines; then Ctrl-C, which has to end it well.
# shellcheck disable=SC2016  # the shell within expands it
first_ring='
    set -m # so that Ctrl-C reaches what runs in the background
    ./dev up >/tmp/up.log 2>&1 &
    until [ "$(wc -l 2>/dev/null <shared_data/output.txt || echo 0)" -ge 100 ]; do
        kill -0 $! 2>/dev/null || { tail -n 40 /tmp/up.log; exit 1; }
        sleep 0.2
    done
    kill -INT $!
    wait $! || { tail -n 40 /tmp/up.log; exit 1; }
    build/release/bin/anel verify shared_data'
as_a_user='chown -R 12345:12345 . && HOME=/nowhere exec setpriv --reuid 12345 --regid 12345 --clear-groups'

# shellcheck source=/dev/null
own=$(. /etc/os-release && echo "${VERSION_CODENAME:-}")

# `./dev up` runs beside dpkg, as on an old Ubuntu, and `./dev test` without it, as on Fedora or Arch.
with_conda() {
    prepare "$own"
    install -d -o 12345 -g 12345 "$root/home/user"
    echo "$first_ring" >"$root/first_ring.sh"
    # New compilers have new warnings. The headers of glibc are the oldest that an old system gets.
    local user="$as_a_user env HOME=/home/user ANEL_WERROR=OFF CONDA_OVERRIDE_GLIBC=2.28"
    within "$user micromamba create -qy -f environment.yml"
    within --alone "$user micromamba run -n anel bash -eu /first_ring.sh"
    rm "$root"/usr/bin/{dpkg,apt}*
    within --alone "$user micromamba run -n anel ./dev test"
    say "conda: passed"
}

[ $# -gt 0 ] || set -- bookworm trixie sid
if [ "$1" = conda ]; then
    with_conda
    exit
elif [ "$1" = other ]; then
    case "$own" in bookworm) set -- trixie ;; *) set -- bookworm ;; esac
fi

# timed NAME COMMAND: runs the command within the root, and says how long it took.
timed() {
    local began=$SECONDS
    say "$release: $1"
    within "$2" && say "$release: $1 took $((SECONDS - began)) s"
}

failed=()
for release; do
    prepare "$release"
    if timed "./dev up" "$first_ring" && timed "./dev test" "ANEL_FAIL_ON_SKIP=1 ./dev test" &&
        within --alone "$as_a_user ./dev test"; then
        say "$release: passed"
    else
        failed+=("$release")
    fi
    clean_up
done
[ ${#failed[@]} -eq 0 ] || { say "FAILED: ${failed[*]}"; exit 1; }

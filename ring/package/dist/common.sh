# shellcheck shell=bash disable=SC2034  # the scripts that source this file use its variables
# What the scripts of `./dev dist` share. README.md in this folder says how they fit together.
set -euo pipefail
umask 022

here=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
root=$(readlink -f "$here/../../..")
work=$root/build/static # downloads and builds, which are kept for the next time
dist=$root/build/dist
version=$(sed -n 's/^project(anel VERSION \([^ ]*\).*/\1/p' "$root/CMakeLists.txt")
# shellcheck source=/dev/null
release=$(. /etc/os-release && echo "$VERSION_CODENAME")
mkdir -p "$work" "$dist"

say() { printf '== %s\n' "$*"; }
unpack() { "$root/tests/integration/systems/unpack.sh" "$@"; }

# Runs a command, and shows what it printed only if it fails.
quietly() {
    local printed
    printed=$("$@" 2>&1) || { printf '%s\n' "$printed" >&2; return 1; }
}

# pack ARGUMENT...: tar, without the names of this machine's users.
pack() { tar --create --sort=name --owner=0 --group=0 --numeric-owner "$@"; }

# Sets the names, folders and flags that depend on the processor.
choose_processor() {
    case "$1" in
    amd64) triplet=x86_64-linux-gnu ;;
    arm64) triplet=aarch64-linux-gnu ;;
    *) echo "dist: no processor is called '$1'; allowed: amd64 arm64" >&2 && exit 2 ;;
    esac
    processor=$1 archive=anel-$version-linux-$1
    build=$work/$1
    sysroot=$build/sysroot # Debian's headers and libraries for that processor, and those that we compile
    # -B and -L: a cross compiler would take its own copy of glibc, whose source is not the one that we ship.
    link_flags="-static-pie -B$sysroot/usr/lib/$triplet -L$sysroot/usr/lib/$triplet"
}

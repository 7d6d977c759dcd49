# shellcheck shell=bash disable=SC2034  # the scripts that source this file use its variables
# Shared code for the `./dev dist` scripts. See README.md in this folder for an overview.
set -euo pipefail
umask 022

here=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
root=$(readlink -f "$here/../../..")
work=$root/build/static # cached downloads and builds
dist=$root/build/dist
toolchain=$root/build/tools/toolchain
PATH=$toolchain/bin:$PATH
version=$(sed -n 's/^project(anel VERSION \([^ ]*\).*/\1/p' "$root/CMakeLists.txt")
# shellcheck source=/dev/null
release=$(. /etc/os-release && echo "$VERSION_CODENAME")
mkdir -p "$work" "$dist"

say() { printf '== %s\n' "$*"; }
unpack() { "$root/tests/programs/package/systems/unpack.sh" "$@"; }

# Runs a command, and shows what it printed only if it fails.
quietly() {
    local printed
    printed=$("$@" 2>&1) || { printf '%s\n' "$printed" >&2; return 1; }
}

# pack ARGUMENT...: runs tar without recording local user names.
pack() { tar --create --sort=name --owner=0 --group=0 --numeric-owner "$@"; }

# Sets the names, folders and flags that depend on the processor.
choose_processor() {
    case "$1" in
    amd64) triplet=x86_64-linux-gnu ;;
    arm64) triplet=aarch64-linux-gnu ;;
    *) echo "dist: invalid architecture '$1': must be amd64 or arm64" >&2 && exit 2 ;;
    esac
    "$root/programs/package/toolchain.sh" "$toolchain" "g++-$triplet"
    processor=$1 archive=anel-$version-linux-$1
    build=$work/$1
    sysroot=$build/sysroot # Debian's headers and libraries for that processor, and those that we compile
    # Without -B and -L, a cross compiler would link its own glibc, which does not match the source that we ship.
    link_flags="-static-pie -B$sysroot/usr/lib/$triplet -L$sysroot/usr/lib/$triplet"
}

#!/usr/bin/env bash
# Gets tools from conda-forge of which Debian 12 and 13 have only older releases, and puts their commands into FOLDER/bin.
# It needs micromamba, but not root. Each tool has its own environment, so that the compiler sees only the system's libraries.
#
#   toolchain.sh FOLDER TOOL...    g++, cmake, node; or g++-TRIPLET, which compiles for any root folder of that system
set -euo pipefail
folder=$(readlink -m "$1")
shift

# fetch NAME PACKAGE: creates the environment $folder/NAME. Its last file shows that it is complete.
fetch() {
    [ ! -e "$folder/$1/complete" ] || return 0
    printf '== getting %s from conda-forge\n' "$2"
    rm -rf "${folder:?}/$1"
    micromamba create --quiet --yes --root-prefix "$folder/cache" --prefix "$folder/$1" --override-channels -c conda-forge "$2"
    touch "$folder/$1/complete"
}

link() {
    local name
    for name in "${@:2}"; do ln -sf "$folder/$1/bin/$name" "$folder/bin/"; done
}

# wrap NAME COMMAND...: writes a script that runs the command with further arguments.
wrap() {
    printf '#!/usr/bin/env bash\nexec %s"$@"\n' "$(printf '%q ' "${@:2}")" >"$folder/bin/$1"
    chmod 755 "$folder/bin/$1"
}

# compiler_for PROCESSOR: sets $compiler, the start of the paths of its commands.
# conda-forge's newest compiler for another processor may be one release behind.
compiler_for() {
    local version='=16'
    [ "$1" = "$(uname -m)" ] || version='>=15'
    fetch "gcc-$1" "gxx_impl_linux-${1/x86_64/64}$version"
    compiler=$folder/gcc-$1/bin/$1-conda-linux-gnu
}

# Unlike Debian's compiler, conda-forge's does not look in the folders that are named after the triplet.
native_compiler() {
    local triplet
    triplet=$(uname -m)-linux-gnu
    compiler_for "$(uname -m)"
    local flags=(--sysroot=/ -idirafter "/usr/include/$triplet" "-B/usr/lib/$triplet" "-Wl,-rpath-link,/usr/lib/$triplet")
    wrap gcc "$compiler-gcc" "${flags[@]}"
    wrap g++ "$compiler-g++" "${flags[@]}"
    ln -sf gcc "$folder/bin/cc"
    ln -sf g++ "$folder/bin/c++"
}

cross_compiler() {
    local triplet=$1 name
    compiler_for "${triplet%%-*}"
    # conda-forge's compiler adds a run path to all that is not -static, and glibc aborts a -static-pie program that has one.
    find "$folder/gcc-${triplet%%-*}/lib/gcc" -name specs \
        -exec sed -i 's/%{!static:\(-rpath [^}]*\)}/%{!static:%{!static-pie:\1}}/' {} +
    for name in gcc g++; do wrap "$triplet-$name" "$compiler-$name" -idirafter "=/usr/include/$triplet"; done
    for name in ar strip; do wrap "$triplet-$name" "$compiler-$name"; done
}

mkdir -p "$folder/bin"
for tool; do
    case "$tool" in
    g++) native_compiler ;;
    g++-*) cross_compiler "${tool#g++-}" ;;
    cmake) fetch cmake 'cmake>=4.4'; link cmake cmake ctest cpack ;;
    node) fetch node 'nodejs=26'; link node node npm npx ;;
    *) echo "toolchain: unknown tool '$tool'" >&2 && exit 2 ;;
    esac
done

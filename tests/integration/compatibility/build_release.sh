#!/usr/bin/env bash
# build_release.sh 1.0|1.2: builds that release and its Debian package from the Git history, unless it is already built.
# Prints the build folder. Exits with 77 if the history does not contain that release.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../../.."
declare -A commits=([1.0]=5aef3345 [1.2]=cf95f99c)
commit=${commits[$1]} source=$PWD/build/releases/$1

mkdir -p "$source"
exec 9>"$source.lock"
flock 9
if [ ! -e "$source/built" ]; then
    git cat-file -e "$commit" 2>/dev/null || { echo "skipped: this clone does not have release $1" >&2; exit 77; }
    git archive "$commit" | tar -x -C "$source"
    # shellcheck disable=SC2046  # a list of names
    ./dev install $("$source/dev" packages build package) >&2  # or the old script would install them, even in a test
    ANEL_WERROR=OFF "$source/dev" package >"$source.log" 2>&1 || { tail -n 20 "$source.log" >&2; exit 1; }
    touch "$source/built"
fi
echo "$source/build/release"

#!/usr/bin/env bash
# Unpacks Debian packages of any release and architecture into a folder, using this machine's package mirror. It installs
# nothing and does not need root. If the folder already exists, it is left unchanged.
#
#   unpack.sh FOLDER RELEASE[/ARCHITECTURE] PACKAGE...                 these packages alone
#   unpack.sh FOLDER RELEASE[/ARCHITECTURE] --with-needs PACKAGE...    and all that they depend on
#   unpack.sh FOLDER RELEASE --sources PACKAGE...                      the files of these source packages, as they are
#
# A PACKAGE may be a pattern of apt-patterns(7). Exit code 77: they cannot be had.
set -euo pipefail
folder=$(readlink -m "$1") release=${2%/*} architecture=$(dpkg --print-architecture)
[[ $2 != */* ]] || architecture=${2#*/}
shift 2

skip() { echo "skipped: $*" >&2; exit 77; }

# Several tests may ask at once; the first one gets it for all.
mkdir -p "${folder%/*}"
exec 9>"$folder.lock"
flock 9
[ ! -d "$folder" ] || exit 0

work=$(mktemp -d "$folder.XXXXXX")
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/lists/partial" "$work/archives/partial" "$work/root"
# shellcheck disable=SC2016  # apt fills it in
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' 2>/dev/null | sed -n 1p)
[ -n "$mirror" ] || skip "apt has no source of Debian's packages here"
if [ "$1" = --sources ]; then kind=deb-src; else kind=deb; fi
echo "$kind $mirror $release main" >"$work/sources.list"
apt() {
    apt-get -qq -o "Dir::Etc::sourcelist=$work/sources.list" -o Dir::Etc::sourceparts=/dev/null -o "Dir::Cache=$work" \
        -o "Dir::State::lists=$work/lists" -o Dir::State::status=/dev/null -o Debug::NoLocking=1 -o APT::Sandbox::User=root \
        -o "APT::Architecture=$architecture" -o "APT::Architectures=$architecture" -o Acquire::Retries=3 "$@" >&2
}

cd "$work/archives"
apt update || skip "the packages of Debian $release cannot be had"
case $1 in
--with-needs) how=(install -y --download-only --no-install-recommends "${@:2}") ;;
--sources) how=(source --download-only "${@:2}") && cd "$work/root" ;;
*) how=(download "$@") ;;
esac
apt "${how[@]}" || skip "Debian $release does not have: $*"
[ "$kind" = deb-src ] || for package in *.deb; do dpkg-deb -x "$package" "$work/root"; done
mv "$work/root" "$folder"

#!/usr/bin/env bash
# Creates a minimal Debian root file system with debootstrap, using this machine's package mirror.
#
#   bare_root.sh RELEASE FOLDER [PACKAGES]    RELEASE: a code name (bookworm, trixie, sid); PACKAGES: with commas
set -euo pipefail

release=$1 folder=$2 packages=${3:-ca-certificates}
refuse() { printf 'bare root: %s\n' "$*" >&2; exit 1; }

"$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../../../../dev" install image
# shellcheck source=/dev/null
own=$(. /etc/os-release && echo "${VERSION_CODENAME:-}")
# apt itself knows where this machine gets its packages from, in whatever style that is written down.
# shellcheck disable=SC2016  # apt fills these in
sources=$(apt-get indextargets --format 'deb $(REPO_URI) $(RELEASE) $(COMPONENT)' 'Created-By: Packages' |
    grep -E " $own(-[^ ]*)? " | sort -u) || true
mirror=$(sed -n "s/^deb \([^ ]*\) $own main\$/\1/p" <<<"$sources" | head -n 1)
[ -n "$mirror" ] || refuse "apt has no source of Debian's packages here to make $release from"
# Unstable has neither updates nor security fixes of its own.
if [ "$release" = sid ]; then sources="deb $mirror $own main"; fi

debootstrap --variant=minbase --include="$packages" "$release" "$folder" "$mirror" >"$folder.log" 2>&1 || {
    tail -n 15 "$folder.log" >&2
    refuse "debootstrap failed for $release"
}
rm "$folder.log"
echo "${sources// $own/ $release}" >"$folder/etc/apt/sources.list"
apt-config dump | grep -E '^Acquire::(.*[Pp]roxy|Check-)' >"$folder/etc/apt/apt.conf.d/90-as-outside" || true

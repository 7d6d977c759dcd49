#!/usr/bin/env bash
# fetch.sh [torchwood]: downloads the pinned nats-server, or the torchwood witness, and prints its path. The versions in
# Debian stable are too old, so the binary is extracted from the package in testing or unstable. If neither has the pinned
# version, the script warns and uses the newest one. It exits with 77 if no package is available.
set -euo pipefail
folder=$(readlink -f "$(dirname "${BASH_SOURCE[0]}")/../..")/build/nats
package=${1:-nats-server}
case $package in
nats-server) version=2.15.1 server=$folder/root/usr/sbin/nats-server ;;
torchwood) version=0.9.0 server=$folder/root/usr/bin/litewitness ;;
*) echo "fetch.sh: invalid package '$package': must be nats-server or torchwood" >&2; exit 2 ;;
esac

skip() { echo "skipped: $*" >&2; exit 77; }
apt_of_folder() {
    "$1" -qq -o "Dir::Etc::sourcelist=$folder/sources.list" -o Dir::Etc::sourceparts=/dev/null \
        -o "Dir::State::lists=$folder/lists" -o "Dir::Cache=$folder/cache" -o APT::Sandbox::User=root "${@:2}"
}

# Several tests may ask at once; the first one gets it for all.
mkdir -p "$folder"
exec 9>"$folder/lock"
flock 9
if [ ! -x "$server" ]; then
    mkdir -p "$folder/lists/partial" "$folder/cache/archives/partial"
    # The mirror that this machine gets its own packages from.
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 2>/dev/null | grep -v security | head -n 1) || true
    [ -n "$mirror" ] || skip "apt has no source of Debian's packages here"
    printf 'deb %s %s main\n' "$mirror" sid "$mirror" testing >"$folder/sources.list"
    cd "$folder"
    apt_of_folder apt-get update >&2 || true  # one of the two is enough
    wanted=$(apt_of_folder apt-cache madison "$package" | awk -v prefix="$version-" 'index($3, prefix) == 1 { found = $3 } END { print found }')
    [ -n "$wanted" ] || echo "note: the tests are made for $package $version, which cannot be had any more" >&2
    apt_of_folder apt-get download "$package${wanted:+=$wanted}" >&2 || skip "$package cannot be had"
    dpkg-deb -x "$package"_*.deb root
    rm -rf lists cache "$package"_*.deb
fi
echo "$server"

#!/usr/bin/env bash
# Gets the nats-server that the tests are made for, and prints where it is. Debian's stable releases have ones that are too
# old, so the program is taken out of a package of testing or unstable, which runs on them as it is. Once neither has that
# version, it takes their newest and says so. Exit code 77: none can be had.
set -euo pipefail
version=2.15.1
folder=$(readlink -f "$(dirname "${BASH_SOURCE[0]}")/../..")/build/engine
server=$folder/root/usr/sbin/nats-server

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
    wanted=$(apt_of_folder apt-cache madison nats-server | awk -v prefix="$version-" 'index($3, prefix) == 1 { found = $3 } END { print found }')
    apt_of_folder apt-get download "nats-server${wanted:+=$wanted}" >&2 || skip "nats-server cannot be had"
    dpkg-deb -x nats-server_*.deb root
    rm -rf lists cache nats-server_*.deb
fi
found=$("$server" -v)
[ "${found##* v}" = "$version" ] || echo "note: the tests are made for nats-server $version, and only ${found##* v} could be had" >&2
echo "$server"

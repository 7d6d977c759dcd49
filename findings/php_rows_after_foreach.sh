#!/usr/bin/env bash
# PHP's msgpack packs a row as a map with a nil key once `foreach ($rows as &$row)` has passed over it, though the row
# is an ordinary list again. PHP reads the map back as a list, so it shows in other languages only.
# Seen with 2.2.0RC2 and 3.0.0.
# Needs Debian's apt-get; what it fetches is unpacked into a temporary folder.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
mkdir -p lists/partial archives/partial
touch status
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Origin: Debian' | grep -v security | sed -n 1p)
echo "deb $mirror bookworm main" >sources.list
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$folder/sources.list" -o Dir::Etc::sourceparts=/dev/null
     -o "Dir::State::lists=$folder/lists" -o "Dir::State::status=$folder/status" -o "Dir::Cache=$folder"
     -o APT::Sandbox::User=root -o Debug::NoLocking=true)
"${apt[@]}" update
"${apt[@]}" install --download-only --no-install-recommends 'php8.2-msgpack=1:2.2.0~rc2-*' php8.2-cli ||
    { echo "these packages of Debian 12 cannot be had"; exit 2; }
for package in archives/*.deb; do dpkg-deb -x "$package" root; done
libraries=$(echo "$folder"/root/usr/lib/*-linux-gnu*)
php() { LD_LIBRARY_PATH=$libraries root/usr/bin/php8.2 -n -d "extension=$(echo "$folder"/root/usr/lib/php/*/msgpack.so)" "$@"; }

seen=$(php -r '
$rows = [[5, "a"]];
echo "before: ", bin2hex(msgpack_pack($rows)), "\n";
foreach ($rows as &$row) { $row[0] = 6; }
unset($row);
echo "after:  ", bin2hex(msgpack_pack($rows)), "\n";
echo "in PHP: ", json_encode(msgpack_unpack(msgpack_pack($rows))), "\n";')
expected='before: 919205a161
after:  9183c001000601a161
in PHP: [[6,"a"]]'

echo "PHP $(php -r 'echo PHP_VERSION, ", msgpack ", phpversion("msgpack");')"
echo "a row [6, \"a\"] is packed as the map {nil: 1, 0: 6, 1: \"a\"} after a foreach by reference:"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "CHANGED. It was:"; echo "$expected"; exit 1; }

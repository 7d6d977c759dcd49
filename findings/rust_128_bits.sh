#!/usr/bin/env bash
# rmp-serde packs a u128 or i128 as 16 bytes of bin, however small it is: 5 becomes c4 10 00 ... 05. So a field that
# was made wider to be on the safe side is no number any more to other languages.
# Needs cargo and Debian's apt-get; what it fetches is unpacked into a temporary folder.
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
"${apt[@]}" install --download-only --no-install-recommends 'librust-rmp-serde-dev=1.1.1-*' ||
    { echo "these packages of Debian 12 cannot be had"; exit 2; }
for package in archives/*.deb; do dpkg-deb -x "$package" root; done
registry=$folder/root/usr/share/cargo/registry

mkdir "$folder/src"
cat >"$folder/Cargo.toml" <<'TOML'
[package]
name = "pack"
version = "0.1.0"
edition = "2021"
[dependencies]
rmp-serde = "=1.1.1"
TOML
cat >"$folder/src/main.rs" <<'RUST'
fn main() {
    println!("5u64  {:02x?}", rmp_serde::to_vec(&5u64).unwrap());
    println!("5u128 {:02x?}", rmp_serde::to_vec(&5u128).unwrap());
}
RUST
seen=$(cargo run --quiet --config 'source.crates-io.replace-with="debian"' \
    --config "source.debian.directory=\"$registry\"")
expected='5u64  [05]
5u128 [c4, 10, 00, 00, 00, 00, 00, 00, 00, 00, 00, 00, 00, 00, 00, 00, 00, 05]'

echo "rmp-serde 1.1.1, $(cargo --version)"
echo "5 is packed as a number from a u64, and as 16 bytes of binary data from a u128:"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "CHANGED. It was:"; echo "$expected"; exit 1; }

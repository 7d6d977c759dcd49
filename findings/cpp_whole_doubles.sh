#!/usr/bin/env bash
# msgpack-c for C++ packs a double or float that is whole as an integer: [1.0, 1.5] goes out as an integer and a
# float, and -0.0 loses its sign. It will not convert back itself: a float 3.0 from elsewhere is no int to it.
# Needs g++ and Debian's apt-get; what it fetches is unpacked into a temporary folder.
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
"${apt[@]}" download 'libmsgpack-cxx-dev=4.1.3-*' ||
    { echo "these packages of Debian 12 cannot be had"; exit 2; }
dpkg-deb -x ./*.deb root

cat >"$folder/pack.cpp" <<'CPP'
#define MSGPACK_NO_BOOST
#include <msgpack.hpp>
#include <cstdio>
#include <sstream>
#include <vector>
template <class Value> void show(const char* name, const Value& value) {
    std::stringstream packed;
    msgpack::pack(packed, value);
    std::printf("%s ", name);
    for (unsigned char byte : packed.str()) std::printf("%02x", byte);
    std::printf("\n");
}
int main() {
    show("[1.0, 1.5]", std::vector<double>{1.0, 1.5});
    show("3.0f      ", 3.0f);
    show("-0.0      ", -0.0);
    const auto three = msgpack::unpack("\xcb\x40\x08\0\0\0\0\0\0", 9);
    try {
        std::printf("float64 3.0 as int: %d\n", three.get().as<int>());
    } catch (const msgpack::type_error&) {
        std::printf("float64 3.0 as int: type_error\n");
    }
}
CPP
g++ -std=c++17 -I "$folder/root/usr/include" "$folder/pack.cpp" -o "$folder/pack"
seen=$("$folder/pack")
expected='[1.0, 1.5] 9201cb3ff8000000000000
3.0f       03
-0.0       00
float64 3.0 as int: type_error'

echo "libmsgpack-cxx-dev $(dpkg-deb -f "$folder"/*.deb Version)"
echo "whole doubles are packed as integers, but not read as such:"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "CHANGED. It was:"; echo "$expected"; exit 1; }

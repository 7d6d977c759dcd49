#!/usr/bin/env bash
# Builds Anel and its man pages with the newest compiler and libraries from conda-forge, and checks that the command line
# behaves as in the Debian build. Exits with 77 if the toolchain is unavailable.
set -euo pipefail
root=$(readlink -f "$(dirname "${BASH_SOURCE[0]}")/../../../..")
tools=$root/build/tools/newest build=$root/build/newest

[ -x "$tools/bin/cmake" ] || micromamba create -qy -p "$tools" -c conda-forge gxx cmake pkg-config zeromq cppzmq \
    nlohmann_json msgpack-cxx libboost-devel isa-l xxhash zstd zlib openssl prometheus-cpp || {
    echo "skipped: the libraries cannot be had with micromamba" >&2
    exit 77
}
(
    export PATH=$tools/bin:$PATH
    cmake -S "$root" -B "$build" -G Ninja -DCMAKE_PREFIX_PATH="$tools" -DCMAKE_CXX_COMPILER="$tools/bin/g++" \
        -DCMAKE_BUILD_RPATH="$tools/lib" -DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_FLAGS_DEBUG= -DCMAKE_UNITY_BUILD=ON -DANEL_TESTS=OFF
    cmake --build "$build"
)
export ANEL_BIN=$build/bin
/usr/bin/python3 "$root/tests/programs/package/install/manual_test.py"
/usr/bin/python3 "$root/tests/programs/anel/send/send_test.py" Command
/usr/bin/python3 "$root/tests/programs/shared/configuration_test.py"
/usr/bin/python3 "$root/tests/programs/anel/terminal_test.py"

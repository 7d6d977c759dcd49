#!/usr/bin/env bash
# Runs the tests that exercise third-party libraries against the binaries in the release archive: ZeroMQ, NATS, OpenSSL,
# zstd, ISA-L and prometheus-cpp.
set -euo pipefail
tests=$(readlink -f "$(dirname "${BASH_SOURCE[0]}")/../../..")
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

cp "$1"/* "$folder" # the tests need some more programs
tar --extract --file "$tests"/../build/dist/anel-*-linux-"$(dpkg --print-architecture)".tar.gz -C "$folder" \
    --strip-components 2 --wildcards '*/bin/*'
for name in programs/{aneld/lifecycle,aneld/page/http,shared/configuration} ring/transport/heartbeats \
    store/{keys/keys,keys/local_users,signing/sign,replication/server_settings}; do
    ANEL_BIN=$folder /usr/bin/python3 "$tests/${name}_test.py" --failfast
done

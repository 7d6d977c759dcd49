#!/usr/bin/env bash
# Three msgpack encoders of npm pack each whole number from 2^64 on as an integer, and not as the float that it is:
# notepack.io and what-the-pack turn 1e100 into 0, @ygoe/msgpack into 2^64-1. None of them throws.
# Needs node and npm.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
npm install --silent --no-audit --no-fund --prefix "$folder" --cache "$folder/cache" \
    notepack.io@3.0.1 what-the-pack@2.0.3 @ygoe/msgpack@1.0.3

seen=$(NODE_PATH=$folder/node_modules node -e '
const notepack = require("notepack.io"), ygoe = require("@ygoe/msgpack");
const what = require("what-the-pack").initialize(1024);
const show = (name, frame, decode) => console.log(name, Buffer.from(frame).toString("hex"), decode(Buffer.from(frame)));
show("notepack.io  ", notepack.encode(1e100), notepack.decode);
show("what-the-pack", what.encode(1e100), what.decode);
show("@ygoe/msgpack", ygoe.serialize(1e100), ygoe.deserialize);')
expected='notepack.io   cf0000000000000000 0
what-the-pack cf0000000000000000 0
@ygoe/msgpack cfffffffffffffffff 18446744073709552000'

echo "notepack.io 3.0.1, what-the-pack 2.0.3, @ygoe/msgpack 1.0.3, node $(node --version)"
echo "1e100 goes out as an unsigned integer, and comes back as another number:"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "CHANGED. It was:"; echo "$expected"; exit 1; }

#!/usr/bin/env bash
# The npm package zeromq copies messages of up to 128 bytes. From 129 bytes on the socket reads the caller's own
# Buffer, also after `await send()`: what is written into the Buffer then is what the peer gets.
# Needs node and npm.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
npm install --silent --no-audit --no-fund --prefix "$folder" --cache "$folder/cache" zeromq@6.8.0

seen=$(cd "$folder" && node -e '
const { Push, Pull } = require("zeromq");
(async () => {
  for (const size of [128, 129]) {
    const push = new Push(), pull = new Pull({ receiveTimeout: 10000 });
    push.connect("ipc://socket" + size);
    const buffer = Buffer.alloc(size, "old ");
    await push.send(buffer);
    buffer.fill("new ");
    await pull.bind("ipc://socket" + size);
    console.log(size, "bytes:", (await pull.receive()).toString().slice(0, 3));
    push.close();
    pull.close();
  }
})();')
expected='128 bytes: old
129 bytes: new'

echo "zeromq 6.8.0, node $(node --version)"
echo "a Buffer with \"old\" is sent and awaited, then filled with \"new\"; the peer receives:"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "CHANGED. It was:"; echo "$expected"; exit 1; }

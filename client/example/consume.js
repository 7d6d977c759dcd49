// Prints each message with its sequence number, and resumes from CURSOR_FILE. A crash can repeat the last batch.
// Usage: node consume.js 127.0.0.1:7001,127.0.0.1:7002 CURSOR_FILE
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { pack, unpack } from "msgpackr";
import { Request } from "zeromq";

const FINAL = ["malformed", "other_ledger", "other_history", "removed", "damaged"];
const [feeds, file] = [process.argv[2].split(","), process.argv[3]];
const print = promisify(process.stdout.write.bind(process.stdout));
let cursor = existsSync(file) ? readFileSync(file, "utf8") : ":0:";

for (let turn = 0; ; turn++) {
  const socket = new Request({ linger: 0, receiveTimeout: 3000 }); // a live node answers within a second
  socket.connect("tcp://" + feeds[turn % feeds.length]);
  for (;;) {
    await socket.send(pack([1, "fetch", cursor, 100_000]));
    const [, kind, ...fields] = await socket.receive().then(([frame]) => unpack(frame), () => []);
    if (kind === "reject" && fields.some((code) => FINAL.includes(code))) throw new Error(fields.join(" "));
    if (kind !== "messages") break;
    for (const [sequence, , , , payload] of fields[2]) await print(`${sequence} ${payload}\n`);
    writeFileSync(file + ".new", (cursor = fields[0]));
    renameSync(file + ".new", file);
  }
  console.error("cannot read from", feeds[turn % feeds.length]);
  socket.close();
  await sleep(100);
}

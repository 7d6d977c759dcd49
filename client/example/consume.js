// Prints each message with its sequence number, and resumes from CURSOR_FILE. A crash can repeat the last batch.
// Usage: node consume.js 127.0.0.1:7001,127.0.0.1:7002 CURSOR_FILE
// If the ring uses keys, set ANEL_KEY to the key file.
import { fail } from "node:assert";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { pack, unpack } from "msgpackr";
import { Request } from "zeromq";

const FINAL = ["malformed", "other_ledger", "other_history", "removed", "damaged"];
const [feeds, file] = [process.argv[2].split(","), process.argv[3]];
const print = promisify(process.stdout.write.bind(process.stdout));
const keyFile = process.env.ANEL_KEY ? readFileSync(process.env.ANEL_KEY, "utf8") : null;
const key = (name) => keyFile.match(`${name} = "(.{40})"`)?.[1] ?? fail(`ANEL_KEY has no ${name}`);
const curve = keyFile !== null && {
  curveServerKey: key("server"), curvePublicKey: key("public-key"), curveSecretKey: key("secret-key"),
};
let cursor = existsSync(file) ? readFileSync(file, "utf8") : null;

for (let turn = 0; ; turn++) {
  const socket = new Request({ linger: 0, sendTimeout: 3000, receiveTimeout: 3000, ...curve }); // nodes answer within 1 s
  socket.connect("tcp://" + feeds[turn % feeds.length]);
  for (;;) {
    const sent = socket.send(pack(cursor === null ? [1, "find", 0, 0, 0] : [1, "fetch", cursor, 100_000]));
    const [, kind, ...fields] = await sent.then(() => socket.receive()).then(([frame]) => unpack(frame), () => []);
    if (kind === "reject" && fields.some((code) => FINAL.includes(code))) throw new Error(fields.join(" "));
    if (kind === "bounds") {
      cursor = `${fields[0]}:${Number(fields[2]) - 1}:`; // just before the oldest retained message
      continue;
    }
    if (kind !== "messages") {
      console.error(`${feeds[turn % feeds.length]}:`, fields[1] ?? "no answer; if it is running, check ANEL_KEY");
      break;
    }
    for (const [sequence, , , , payload] of fields[2]) await print(`${sequence} ${payload}\n`);
    writeFileSync(file + ".new", (cursor = fields[0]));
    renameSync(file + ".new", file);
  }
  socket.close();
  await sleep(100);
}

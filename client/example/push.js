// Pushes each line of standard input to a ring, exactly once and in order. Exits with status 0 if all are durable.
// Usage: node push.js 127.0.0.1:5001,127.0.0.1:5002 CLIENT_ID <lines
// If the ring uses keys, set ANEL_KEY to the key file.
import { fail } from "node:assert";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Packr } from "msgpackr";
import { Dealer } from "zeromq";

const FINAL = ["too_large", "malformed", "conflict", "session_retired", "wrong_name"]; // retrying will not help
const msgpack = new Packr({ useRecords: false, int64AsType: "number" });
const [nodes, id] = [process.argv[2].split(","), process.argv[3]];
const keyFile = process.env.ANEL_KEY ? readFileSync(process.env.ANEL_KEY, "utf8") : null;
const key = (name) => keyFile.match(`${name} = "(.{40})"`)?.[1] ?? fail(`ANEL_KEY has no ${name}`);
const curve = keyFile !== null && {
  curveServerKey: key("server"), curvePublicKey: key("public-key"), curveSecretKey: key("secret-key"),
};
const instance = randomBytes(8).readBigUInt64BE();
let sessionEpoch = 0; // from the first node's welcome
let sent = 0; // the highest client sequence sent to any node
let acked = 0; // the highest durable client sequence

const input = createInterface({ input: process.stdin });
const lines = []; // lines that are not in a batch yet
let [hasEnded, wake] = [false, () => {}];
input.on("line", (line) => {
  if (lines.push([Date.now() * 1000, line]) > 1000 && !hasEnded) input.pause();
  wake();
});
input.on("close", () => ((hasEnded = true), wake()));

// Returns up to 100 lines, waiting only for the first one.
async function nextBatch() {
  if (lines.length === 0 && !hasEnded) await new Promise((resolve) => ((wake = resolve), input.resume()));
  return lines.splice(0, 100);
}

const ask = (socket, ...request) => socket.send(msgpack.pack([1, ...request]));

// Returns the fields of the next matching reply. Throws on a timeout or a temporary error.
async function answer(socket, wanted) {
  for (;;) {
    const [frame] = await socket.receive();
    const [, kind, , ...fields] = msgpack.unpack(frame);
    if (kind === wanted) return fields;
    if (kind === "reject" && (FINAL.includes(fields[1]) || typeof fields[0] === "string")) { // a feed port sends text
      console.error("refused:", ...fields);
      process.exit(1);
    }
    if (kind === "reject" || kind === "busy") throw new Error(`${kind} ${fields.join(" ")}`);
  }
}

let batch = await nextBatch();
for (let turn = 0; ; turn++) {
  const socket = new Dealer({ linger: 0, sendTimeout: 2000, receiveTimeout: 2000, ...curve });
  try {
    socket.connect("tcp://" + nodes[turn % nodes.length]);
    await ask(socket, "hello", id, instance, sent, sessionEpoch);
    const [last, , facts] = await answer(socket, "welcome");
    if (sent === 0) [acked, sessionEpoch] = [last, facts.session_epoch];
    while (batch.length) {
      sent = acked + batch.length;
      await ask(socket, "push", id, instance, acked + 1, batch);
      while ((await answer(socket, "ack"))[0] < sent);
      acked = sent;
      batch = await nextBatch();
    }
    await ask(socket, "bye", id, instance);
    await answer(socket, "bye").catch(() => {}); // all messages are already durable
    process.exit(0);
  } catch (error) {
    const why = error.code === "EAGAIN" ? "no answer; if it is running, check ANEL_KEY" : error.message;
    console.error(`${nodes[turn % nodes.length]}: ${why}`);
    socket.close(); // resend the batch to the next node; the ring deduplicates it
    await sleep(100);
  }
}

// Pushes each line of standard input to a ring, exactly once and in order. Exits with status 0 if all are durable.
// Usage: node push.js 127.0.0.1:5001,127.0.0.1:5002 CLIENT_ID <lines
import { randomBytes } from "node:crypto";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Packr } from "msgpackr";
import { Dealer } from "zeromq";

const FINAL = ["too_large", "malformed", "conflict", "session_retired"]; // retrying will not help
const msgpack = new Packr({ useRecords: false, int64AsType: "number" });
const [nodes, id] = [process.argv[2].split(","), process.argv[3]];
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
    if (kind === "reject" && FINAL.includes(fields[1])) {
      console.error("refused:", ...fields);
      process.exit(1);
    }
    if (kind === "reject" || kind === "busy") throw new Error(kind);
  }
}

let batch = await nextBatch();
for (let turn = 0; ; turn++) {
  const socket = new Dealer({ linger: 0, receiveTimeout: 2000 });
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
  } catch {
    socket.close(); // resend the batch to the next node; the ring deduplicates it
    await sleep(100);
  }
}

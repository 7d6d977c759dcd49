// node_events.js anel|redis ADDRESS FILE: sends the file's lines with idempotency keys, a thousand at once.
// It prints the number of messages, and the CPU time that this process took for them.
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { Client } from "anel";
import { Redis } from "ioredis";

const AT_ONCE = 1000;
const [system, address, path] = process.argv.slice(2);
const events = readFileSync(path, "utf8").trimEnd().split("\n");
const run = randomUUID();

const begun = process.cpuUsage();
const client = system === "anel" ? new Client(address) : new Redis(`redis://${address}`);
for (let first = 0; first < events.length; first += AT_ONCE) {
  const burst = events.slice(first, first + AT_ONCE);
  if (system === "anel") {
    await Promise.all(burst.map((event, at) => client.send(event, { idempotencyKey: `${run}-${first + at}` })));
  } else {
    const pipeline = client.pipeline();
    burst.forEach((event, at) => pipeline.xadd("log", "IDMP", run, first + at, "*", "m", event));
    for (const [error] of await pipeline.exec()) if (error) throw error;
  }
}
await (system === "anel" ? client.close() : client.quit());
const { user, system: kernel } = process.cpuUsage(begun);
console.log(JSON.stringify({ messages: events.length, cpu_seconds: (user + kernel) / 1e6 }));

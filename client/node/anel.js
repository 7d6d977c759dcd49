// Anel's client for Node.js. anel.d.ts documents the calls, and docs/reference/protocol.md, section 1.1, has the rules.
import { randomBytes } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { readKey } from "./key.js";
import { AnelError, Link } from "./link.js";

export { AnelError };
export { Reader } from "./reader.js";

const BATCH_BYTES = 256 * 1024; // a larger message goes in a batch of its own
const QUEUE_BYTES_MAX = 64 * 1024 * 1024;
const PENDING_BYTES = 800; // the memory of a queued message besides its payload: a Buffer, promises and closures
const OVERHEAD_BYTES = 128; // counted for each message of a batch; it also covers the header of a push
const NAME_BYTES_MAX = 47; // leaves room for the random part of a client id
const KEY_BYTES_MAX = 255;
const EVICTABLE_AFTER_MS = 1000; // an idle session is confirmed first, so that its eviction costs no message

export class Client {
  #link;
  #idPattern;
  #session;
  #ledger; // of the current node
  #limits; // of the current node
  #cursor; // of the last ack
  #ackedAt = 0;
  #queues = [[], []]; // messages that are not in flight yet: those without an idempotency key, and those with one
  #queued = 0; // since the start
  #queueBytes = 0;
  #batch = []; // messages in flight; either all have an idempotency key, or the last has the number `#session.sent`
  #earned = Infinity; // the keyed messages that may be in flight: `busy` resets this, and each ack earns one more
  #draining = null;
  #closing = null;
  #error = null; // why the client has stopped
  #loss = null; // the last one that no send has reported

  constructor(nodes, { name, keyFile, ...others } = {}) {
    if (Object.keys(others).length) throw new TypeError("invalid options: expected { name, keyFile }");
    if (name !== undefined && (!name || name === "rotate" || Buffer.byteLength(name) > NAME_BYTES_MAX))
      throw new TypeError(`invalid name '${name}': expected 1 to ${NAME_BYTES_MAX} bytes, other than 'rotate'`);
    const { curve, ids = ["node/*"] } = readKey(keyFile);
    this.#link = new Link(nodes, curve);
    this.#idPattern = name ? `${name}/*` : (ids.find((id) => id.endsWith("*")) ?? ids[0]);
    this.#newSession();
  }

  async send(message, { idempotencyKey: key, ...others } = {}) {
    if (Object.keys(others).length) throw new TypeError("invalid options: expected { idempotencyKey }");
    if (key !== undefined && (typeof key !== "string" || !key || Buffer.byteLength(key) > KEY_BYTES_MAX))
      throw new TypeError(`invalid idempotency key: expected a string of 1 to ${KEY_BYTES_MAX} bytes`);
    if (typeof message !== "string" && !(message instanceof Uint8Array))
      throw new TypeError("invalid message: expected a string, a Buffer or a Uint8Array");
    if (this.#closing) throw new AnelError("closed", "the client is closed");
    if (this.#error) throw new AnelError(this.#error.code, this.#error.message);
    if (this.#queueBytes >= QUEUE_BYTES_MAX) throw new AnelError("would_block", "the queue is full; await earlier sends");
    const payload = Buffer.from(message); // a copy, so the caller may reuse its buffer
    this.#queueBytes += payload.length + PENDING_BYTES;
    return new Promise((resolve, reject) => {
      const number = this.#queued++;
      this.#queues[key ? 1 : 0].push({ number, timestamp: Date.now() * 1000, payload, key, sequence: null, resolve, reject });
      this.#draining ??= this.#drain();
    });
  }

  close(timeoutMs = 10_000) {
    return (this.#closing ??= this.#close(timeoutMs));
  }

  async #close(timeoutMs) {
    const stop = () => this.#stop(new AnelError("closed", "the client was closed before the message was acknowledged"));
    const timer = setTimeout(stop, Math.min(timeoutMs, 2 ** 31 - 1)); // a longer timer would fire at once
    await this.#draining;
    const { id, instance } = this.#session;
    if (this.#link.isConnected) await this.#link.ask(["bye", id, instance], "bye").catch(() => {}); // or it is evicted later
    clearTimeout(timer);
    stop();
    if (this.#loss) throw this.#loss;
  }

  #newSession() {
    const id = this.#idPattern.replace(/\*$/, randomBytes(8).toString("hex")).slice(0, 64);
    this.#session = { id, instance: randomBytes(8).readBigUInt64BE(), sent: 0, acked: 0, epoch: 0 };
  }

  async #drain() {
    while (this.#nextQueue.length || this.#batch.length) {
      await nextTurn(); // lets the messages of this turn of the event loop share a batch
      try {
        await this.#link.retry(() => this.#push());
      } catch (error) {
        if (error.code === "other_history") {
          this.#acceptLoss(error);
        } else if (error.code !== "session_retired") {
          this.#stop(error);
          break;
        } else if (!this.#batch[0]?.key) {
          this.#abandonBatch(error); // a new session could store it a second time
        }
        this.#newSession();
        this.#link.switchNode();
      }
    }
    this.#draining = null;
  }

  /** A restore has lost acknowledged messages. The next hello still names a position, because an even older backup may follow. */
  #acceptLoss(error) {
    error.lost.last = Number(this.#cursor.split(":")[1]);
    const warning = Object.assign(new Error(error.message), { name: "AnelWarning", code: error.code, lost: error.lost });
    process.emitWarning(warning);
    this.#loss = this.#batch.length ? this.#loss : error;
    this.#abandonBatch(error);
    this.#cursor = `${error.ledger}:${(error.lost.first ?? 1) - 1}:`;
  }

  async #hello() {
    await this.#link.connect();
    const [ledger] = await this.#link.ask(["nodes"], "nodes");
    this.#ledger = ledger.toString(16).padStart(16, "0");
    this.#cursor ??= `${this.#ledger}:0:`;
    const { id, instance, sent, epoch } = this.#session;
    const hello = ["hello", id, instance, sent, sent ? epoch : 0, this.#cursor, { ephemeral: 1 }];
    const [, last, , facts] = await this.#link.ask(hello, "welcome").catch((error) => {
      throw Object.assign(error, { ledger: this.#ledger });
    });
    if (!sent) Object.assign(this.#session, { acked: last, epoch: facts.session_epoch });
    else if (facts.session_epoch !== epoch) throw new AnelError("session_retired", "the session has ended");
    this.#limits = facts;
  }

  /** Returns the queue with the oldest message. A batch comes from one queue, so that a mix needs no more rounds. */
  get #nextQueue() {
    const [plain, keyed] = this.#queues;
    return (keyed[0]?.number ?? Infinity) < (plain[0]?.number ?? Infinity) ? keyed : plain;
  }

  #fillBatch(queue) {
    const { max_message_bytes: largest, max_batch_bytes: frameBytes, max_keyed_batch: keyedMax } = this.#limits;
    let [count, bytes] = [0, 0];
    for (const message of queue) {
      const size = message.payload.length;
      if (message.key && count === keyedMax) break;
      if (count && bytes + size + OVERHEAD_BYTES > Math.min(BATCH_BYTES, frameBytes)) break;
      count++;
      this.#queueBytes -= size + PENDING_BYTES;
      bytes += size + OVERHEAD_BYTES; // keys may take a batch past BATCH_BYTES, but every node accepts 4 MiB of them
      if (size <= largest) this.#batch.push(message);
      else message.reject(new AnelError("too_large", `the message has ${size} bytes, but the limit is ${largest}`));
    }
    queue.splice(0, count);
  }

  async #push() {
    const [session, batch, queue] = [this.#session, this.#batch, this.#nextQueue];
    const isKeyed = Boolean((batch[0] ?? queue[0])?.key);
    const mayBeEvicted = !isKeyed && performance.now() > this.#ackedAt + EVICTABLE_AFTER_MS;
    if (!this.#link.isConnected || mayBeEvicted) await this.#hello();
    if (!batch.length) this.#fillBatch(queue);
    if (!batch.length) return;
    while (isKeyed && batch.length) await this.#pushKeyed();
    if (isKeyed) return;
    const first = session.acked + 1;
    session.sent = session.acked + batch.length;
    const push = ["push", session.id, session.instance, first, batch.map(({ timestamp, payload }) => [timestamp, payload])];
    for (let ack = await this.#link.ask(push, "ack"); ; ack = await this.#link.receive("ack")) {
      const [, last, sequence, , runs, hash] = ack;
      assignSequences(batch, last - first, runs.length ? runs : [sequence, 1]);
      if (last < session.sent) continue;
      session.acked = last;
      this.#ackedAt = performance.now();
      this.#cursor = `${this.#ledger}:${sequence}:${hash}`;
      return batch.splice(0).forEach((message) => message.resolve({ sequence: message.sequence }));
    }
  }

  /** Each message gets an answer of its own. Those that are still in the batch afterwards go to the next node. */
  async #pushKeyed() {
    const requests = this.#batch.slice(0, Math.min(Math.max(this.#earned, 1), this.#limits.max_keyed_batch));
    const { id } = this.#session;
    const pushes = requests.map(({ timestamp, payload, key }, at) => [1, "keyed_push", id, at + 1, "", key, 0, "", [[timestamp, payload]]]);
    await this.#link.send(pushes.length === 1 ? pushes[0].slice(1) : ["keyed_batch", id, pushes]);
    const settled = new Set();
    let rejection; // thrown only at the end, or a rate limit would keep us from ever reading an ack
    try {
      for (let left = requests.length; left > 0; ) {
        const [, request, ...fields] = await this.#link.receive("keyed_ack", "keyed_reject");
        if (typeof fields[0] !== "string") {
          const [first, count, , hash, others = []] = fields;
          const acks = [request, first, count].concat(others);
          let newest = 0;
          for (let at = 0; at < acks.length; at += 3, left--, this.#earned++) {
            const [message, sequence] = [requests[acks[at] - 1], acks[at + 1]];
            message.resolve({ sequence });
            settled.add(message);
            newest = Math.max(newest, sequence);
          }
          if (newest >= Number(this.#cursor.split(":")[1])) this.#cursor = `${this.#ledger}:${newest}:${hash}`;
          continue;
        }
        left--;
        if (fields[0] === "conflict") {
          requests[request - 1].reject(new AnelError("idempotency_conflict", fields[1]));
          settled.add(requests[request - 1]);
        } else {
          rejection = new AnelError(fields[0], fields[1]);
        }
      }
    } finally {
      this.#batch.push(...this.#batch.splice(0).filter((message) => !settled.has(message)));
    }
    if (rejection?.code === "busy") this.#earned = 0;
    if (rejection) throw rejection;
  }

  #abandonBatch({ code, message, lost }) {
    const error = new AnelError(code, `${message} (this message may or may not be stored)`, { unknown: true, ...(lost && { lost }) });
    for (const { reject } of this.#batch.splice(0)) reject(error);
  }

  #stop(error) {
    this.#error ??= error;
    this.#link.close();
    this.#abandonBatch(error);
    for (const { reject } of this.#queues.flatMap((queue) => queue.splice(0))) reject(error);
  }
}

/** `runs` has pairs of a ledger sequence and a count, and ends at the message `batch[index]`. */
function assignSequences(batch, index, runs) {
  while (runs.length) {
    const [start, count] = runs.splice(-2);
    for (let sequence = start + count - 1; sequence >= start && index >= 0; sequence--) batch[index--].sequence = sequence;
  }
}

// Anel's reader for Node.js. anel.d.ts documents the calls, and docs/reference/protocol.md, section 3.3, has the rules.
import { readKey } from "./key.js";
import { AnelError, Link } from "./link.js";
import { Name, sequenceOf } from "./name.js";

const FETCH_BYTES = 1024 * 1024;
const EMPTY_FETCHES_MAX = 5;

/** @typedef {[number, number, Date, number, Uint8Array, string, string | Uint8Array | null]} Row */

export class Reader {
  #link;
  /** @type {Name | null} */
  #name = null;
  #cursor; // after the last message that was yielded; "oldest" or "end" until a node has answered
  /** @type {Promise<void> | null} */
  #closing = null;
  #hasBegun = false; // the name has been moved to the start

  /**
   * @param {string | readonly string[]} feeds
   * @param {{ start?: string | number | null, name?: string, keyFile?: string }} options
   */
  constructor(feeds, { start, name, keyFile, ...others } = {}) {
    if (Object.keys(others).length) throw new TypeError("invalid options: expected { start, name, keyFile }");
    const { curve } = readKey(keyFile);
    this.#link = new Link(feeds, curve);
    this.#cursor = typeof start === "number" ? `:${start - 1}:` : (start ?? "oldest");
    if (!/^(oldest|end|[\da-f]*:\d+:[\da-f]*)$/.test(this.#cursor))
      throw new TypeError(`invalid start '${start}': expected "oldest", "end", a cursor, or a sequence of 1 or more`);
    if (name !== undefined) this.#name = new Name(feeds, curve, name, (start ?? "end") !== "end");
  }

  async *[Symbol.asyncIterator]() {
    try {
      if (this.#name && !this.#hasBegun && !this.#link.isClosed) await this.#takeName(this.#name);
      for (let empty = 0; ; ) {
        this.#name?.commitSoon(this.#cursor);
        const rows = await this.#fetch(FETCH_BYTES);
        for (const [sequence, round, time, node, payload, cursor, clientId] of rows) {
          if (this.#link.isClosed) return;
          this.#cursor = cursor;
          if (node === null) continue; // the message was erased
          yield { sequence, round, time, node, payload, cursor, clientId: clientId?.toString() ?? null };
          if (!this.#link.isClosed) this.#name?.commitSoon(cursor);
        }
        if (this.#link.isClosed) return;
        empty = rows.length ? 0 : empty + 1;
        if (empty && empty % EMPTY_FETCHES_MAX === 0) this.#link.switchNode(); // this node may be a lagging replica
      }
    } catch (error) {
      if (!this.#link.isClosed) throw error;
    } finally {
      this.#link.switchNode();
      this.#name?.pause();
    }
  }

  async done(timeoutMs = 10_000) {
    return !this.#name || !this.#hasBegun || this.#name.commitWithin(this.#cursor, timeoutMs);
  }

  close() {
    this.#link.close();
    return (this.#closing ??= this.#name?.close() ?? Promise.resolve());
  }

  /** @param {Name} name */
  async #takeName(name) {
    this.#cursor = (await name.fetchStart()) ?? this.#cursor;
    await this.#fetch(0);
    await name.commit(this.#cursor);
    this.#hasBegun = true;
  }

  /**
   * @param {number} bytes
   * @returns {Promise<Row[]>}
   */
  async #fetch(bytes) {
    try {
      return await this.#link.retry(() => this.#ask(bytes));
    } catch (/** @type {any} */ error) {
      // Go on if a restore or an adoption has kept the history up to the cursor.
      const isInherited = error.code === "other_ledger" && error.resume === sequenceOf(this.#cursor) + 1;
      if (!isInherited || this.#cursor.startsWith(":")) throw error;
      this.#cursor = this.#cursor.replace(/^[^:]+/, "");
      await this.#fetch(0);
      return [];
    }
  }

  /** @param {number} bytes */
  async #ask(bytes) {
    await this.#link.connect();
    if (!this.#cursor.includes(":")) {
      const [ledger, , oldest, end] = await this.#link.ask(["find", 0, 0, 0], "bounds");
      this.#cursor = `${ledger}:${this.#cursor === "end" ? end : oldest - 1}:`;
    }
    /** @type {[string, number, Row[]]} */
    const [cursor, , rows] = await this.#link.ask(["fetch", this.#cursor, bytes], "messages");
    const [ledger, last] = this.#cursor.split(":");
    if (!cursor.startsWith(ledger) || rows.some(([sequence], index) => sequence !== Number(last) + 1 + index))
      throw new AnelError("malformed", `the feed's response does not follow the cursor ${this.#cursor}`);
    if (!rows.length) this.#cursor = cursor; // adds the ledger id and the hash, if they were missing
    return rows;
  }
}

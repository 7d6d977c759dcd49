// Fetches and commits the cursor of a named reader, on a connection of its own (docs/guides/retention.md).
import { randomInt } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { AnelError, Link } from "./link.js";

const COMMIT_EVERY_MS = 200;
const CLOSE_TIMEOUT_MS = 1000;

/** @param {string} cursor */
export const sequenceOf = (cursor) => Number(cursor.split(":")[1]);
/** @param {string} cursor */
const ledgerOf = (cursor) => cursor.split(":")[0];
/** @param {string} text */
const warn = (text) => process.emitWarning(text, "AnelWarning");

export class Name {
  #name;
  #follows; // the reader has its own position, to which the name moves, also backward
  #feeds;
  #curve;
  /** @type {Link | undefined} */
  #link;
  #committed = ""; // as last reported by a node; empty if the name does not exist
  #handled = ""; // the cursor that commitSoon() was last given
  #told = ""; // the last cursor whose commit was answered
  #generation = 0; // the first commit takes the name over with it; 0 until a node has named the name's own
  /** @type {AnelError | null} */
  #takeover = null; // set once another reader has taken the name over
  #isFinished = false; // done() was the last call, or a takeover has been reported
  #isPassing = false; // a background commit is running or about to
  #last = Promise.resolve(); // the latest commit, for which the next one waits
  /** @type {unknown} */
  #error = null; // why a background commit was refused

  /**
   * @param {string | readonly string[]} feeds
   * @param {import("./key.js").Curve | undefined} curve
   * @param {string} name
   * @param {boolean} follows
   */
  constructor(feeds, curve, name, follows) {
    if (typeof name !== "string" || !/^[A-Za-z\d][\w.-]{0,39}$/.test(name)) {
      const rule = "use 1 to 40 letters, digits, '.', '_' and '-', beginning with a letter or a digit";
      throw new TypeError(`'${name}' is not a valid reader name; ${rule}`);
    }
    this.#name = name;
    this.#follows = follows;
    this.#feeds = feeds;
    this.#curve = curve;
  }

  /** @returns {Promise<string | null>} the cursor that overrides the reader's start, if any */
  async fetchStart() {
    const link = this.#open();
    try {
      const isReplica = await this.#ask(link, "", 0, 0);
      // Otherwise the name would block retention forever on every machine that the reader had used.
      if (isReplica && this.#feeds !== link.first) {
        this.#feeds = link.first;
        this.#generation = 0;
        this.pause();
        return await this.fetchStart();
      }
    } catch (/** @type {any} */ error) {
      // A name that is past the end of the ledger does not matter to a reader that is about to move it.
      if (error.code !== "other_history" || !this.#follows) throw error;
    }
    return (!this.#follows && this.#committed) || null;
  }

  /** @param {string} cursor */
  commit(cursor) {
    const link = this.#open();
    const committed = this.#last.then(() => this.#move(link, cursor));
    this.#last = committed.catch(() => {});
    return committed;
  }

  /**
   * Commits in the background, a few times a second. Throws if an earlier such commit was refused.
   * @param {string} cursor
   */
  commitSoon(cursor) {
    this.#isFinished = Boolean(this.#takeover);
    if (this.#takeover ?? this.#error) throw this.#takeover ?? this.#error;
    this.#handled = cursor;
    if (!this.#isPassing) this.#pass(this.#open());
  }

  /**
   * Resolves to false if no node has confirmed the commit in time.
   * @param {string} cursor
   * @param {number} timeoutMs
   */
  async commitWithin(cursor, timeoutMs) {
    this.#handled = cursor;
    let isLate = false;
    const giveUp = () => {
      isLate = true;
      this.pause();
    };
    const timer = setTimeout(giveUp, Math.min(timeoutMs, 2 ** 31 - 1)); // a longer timer would fire at once
    try {
      // The end of the loop also pauses the name, which must not make this commit fail.
      while (!isLate) {
        const link = this.#open();
        try {
          await this.commit(cursor);
          return (this.#isFinished = true);
        } catch (error) {
          this.#isFinished = Boolean(this.#takeover);
          if (!link.isClosed || this.#takeover) throw error;
        }
      }
      return false;
    } finally {
      clearTimeout(timer);
    }
  }

  /** Commits the last cursor once more, and warns if another reader has taken over the name unnoticed. */
  async close() {
    this.pause();
    if (!this.#told || this.#isFinished) return;
    await this.commitWithin(this.#handled || this.#told, CLOSE_TIMEOUT_MS).catch(() => {});
    this.pause();
    if (this.#takeover) warn(this.#takeover.message);
  }

  /** Gives up the commits that are under way, so that an outage does not keep the program from ending. */
  pause() {
    this.#link?.close();
  }

  #open() {
    if (!this.#link || this.#link.isClosed) this.#link = new Link(this.#feeds, this.#curve);
    return this.#link;
  }

  /** @param {string} cursor */
  #mustRewindTo(cursor) {
    return this.#follows && sequenceOf(this.#committed) > sequenceOf(cursor);
  }

  /** @param {Link} link */
  async #pass(link) {
    this.#isPassing = true;
    try {
      while (!link.isClosed && (sequenceOf(this.#committed) < sequenceOf(this.#handled) || this.#mustRewindTo(this.#handled))) {
        await this.commit(this.#handled);
        await sleep(COMMIT_EVERY_MS, undefined, { ref: false });
      }
    } catch (error) {
      if (!link.isClosed) this.#error = error;
    }
    this.#isPassing = false;
  }

  /**
   * @param {Link} link
   * @param {string} cursor
   */
  async #move(link, cursor) {
    const make = Number(ledgerOf(this.#committed) !== ledgerOf(cursor)); // a restored ledger may be older than the name
    // The answer may show that the name is ahead, for example after a late commit of the previous process.
    if (!this.#mustRewindTo(cursor)) await this.#ask(link, cursor, make, 0);
    if (!this.#mustRewindTo(cursor)) return;
    const before = sequenceOf(this.#committed);
    await this.#ask(link, cursor, make, 1);
    const after = sequenceOf(this.#committed);
    if (after < before) warn(`moved the reader ${this.#name} back from sequence ${before + 1} to ${after + 1}`);
  }

  /**
   * Returns whether the node has a replica.
   * @param {Link} link
   * @param {string} cursor
   * @param {number} make
   * @param {number} rewind
   */
  async #ask(link, cursor, make, rewind) {
    if (this.#takeover) throw this.#takeover;
    const own = this.#generation;
    const [committed, isReplica, generation] = await link.retry(async () => {
      if (link.isClosed) throw new AnelError("closed", "the connection was closed");
      await link.connect();
      return link.ask(["commit", this.#name, cursor, make, rewind, ...(own ? [own] : [])], "committed");
    });
    // A node of 3.0 has no generations, but still shows if the name is ahead.
    const mayLead = !this.#follows && this.#told && ledgerOf(committed) === ledgerOf(this.#committed);
    const isAhead = mayLead && sequenceOf(committed) > Math.max(sequenceOf(this.#committed), sequenceOf(cursor));
    if (isAhead || (own && generation > own)) {
      const text = `another reader has taken over the name ${this.#name}, so a restart of either one may skip messages`;
      const last = sequenceOf(this.#told || this.#committed) || 0;
      this.#takeover = new AnelError("name_refused", `${text}. Give each reader its own name; this one has committed up to sequence ${last}`);
      throw this.#takeover;
    }
    // Of two readers that have seen the same generation, the later one gets the higher one, if their clocks agree.
    if (!own && generation !== undefined) this.#generation = Math.max(Number(generation), Date.now() * 1000) + 1 + randomInt(1000);
    this.#committed = committed;
    this.#told = cursor || this.#told;
    return Boolean(isReplica);
  }
}

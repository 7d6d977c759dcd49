// Fetches and commits the cursor of a named reader, on a connection of its own (docs/guides/retention.md).
import { setTimeout as sleep } from "node:timers/promises";
import { AnelError, Link } from "./link.js";

const COMMIT_EVERY_MS = 200;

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
      const isReplica = await this.#ask(link, "", 0);
      // Otherwise the name would block retention forever on every machine that the reader had used.
      if (isReplica && this.#feeds !== link.first) {
        this.#feeds = link.first;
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
    if (this.#error) throw this.#error;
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
          return true;
        } catch (error) {
          if (!link.isClosed) throw error;
        }
      }
      return false;
    } finally {
      clearTimeout(timer);
    }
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
    if (!this.#mustRewindTo(cursor)) await this.#ask(link, cursor, make);
    if (!this.#mustRewindTo(cursor)) return;
    const before = sequenceOf(this.#committed);
    await this.#ask(link, cursor, make, 1);
    const after = sequenceOf(this.#committed);
    if (after < before) warn(`moved the reader ${this.#name} back from sequence ${before + 1} to ${after + 1}`);
  }

  /**
   * Returns whether the node has a replica.
   * @param {Link} link
   * @param {(string | number)[]} fields
   */
  async #ask(link, ...fields) {
    const [committed, isReplica] = await link.retry(async () => {
      if (link.isClosed) throw new AnelError("closed", "the connection was closed");
      await link.connect();
      return link.ask(["commit", this.#name, ...fields], "committed");
    });
    this.#committed = committed;
    return Boolean(isReplica);
  }
}

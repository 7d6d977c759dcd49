// A connection to one node at a time, which fails over to the next one. Both the client and the reader use it.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Packr } from "msgpackr";
import { Dealer } from "zeromq";

const FINAL = ["too_large", "malformed", "conflict", "wrong_name", "other_ledger", "other_history", "removed", "damaged"];
const TIMEOUT_MS = 2000; // grows while no node answers, to allow for slow disks and networks
const TIMEOUT_MS_MAX = 128_000;
const SILENT_NODE_MS = 10_000; // how long a silent node may take to contradict a final rejection
const RETRY_MS = 100;
const msgpack = new Packr({ useRecords: false, int64AsType: "auto" });

export class AnelError extends Error {
  constructor(code, message, details) {
    super(message);
    Object.assign(this, { name: "AnelError", code, unknown: false }, details);
  }
}

function expandPorts(address) {
  const [, host, first, last = first] = address.trim().match(/^(?:tcp:\/\/)?([\w.-]+|\[.+\]):(\d+)(?:\.\.(\d+))?$/) ?? [];
  if (!(1 <= +first && +first <= +last && +last <= 65535))
    throw new TypeError(`invalid address '${address}': expected HOST:PORT or HOST:FIRST..LAST`);
  return Array.from({ length: last - first + 1 }, (_, index) => `${host}:${+first + index}`);
}

export function readKey(file) {
  if (!file) return {};
  const text = readFileSync(file, "utf8");
  const field = (name) => text.match(new RegExp(`^\\s+${name} = "(.*)"`, "m"))?.[1];
  const curve = { curveServerKey: field("server"), curvePublicKey: field("public-key"), curveSecretKey: field("secret-key") };
  if (Object.values(curve).some((key) => key?.length !== 40))
    throw new TypeError(`${file} is not a client's key file: use the file that anel key new created`);
  return { curve, ids: field("ids")?.split(/\s*,\s*/) };
}

export class Link {
  #nodes; // the current node comes first
  #curve;
  #socket = null;
  #timeouts = 0; // since the last success
  isClosed = false;

  constructor(nodes, curve) {
    this.#nodes = [...new Set(String(nodes).split(",").flatMap(expandPorts))];
    this.#curve = curve;
  }

  get isConnected() {
    return this.#socket !== null;
  }

  /** Sends a request, and returns the fields of the first response of the wanted kind. */
  async ask(request, wanted) {
    if (this.isClosed) throw new AnelError("closed", "the connection was closed");
    if (!this.#socket) {
      this.#socket = new Dealer({ linger: 0, sendTimeout: TIMEOUT_MS, ipv6: this.#nodes[0].startsWith("["), ...this.#curve });
      this.#socket.connect(`tcp://${this.#nodes[0]}`);
    }
    const laps = Math.floor(this.#timeouts / this.#nodes.length);
    this.#socket.receiveTimeout = Math.min(TIMEOUT_MS * 2 ** laps, TIMEOUT_MS_MAX);
    await this.#socket.send(["", msgpack.pack([1, ...request])]); // the envelope turns off updates of the node list
    return this.receive(wanted);
  }

  async receive(wanted) {
    for (;;) {
      const [, kind, ...fields] = msgpack.unpack((await this.#socket.receive()).at(-1));
      if (kind === wanted) return fields;
      if (kind === "busy") throw new AnelError(kind, "the node is overloaded, or the key has reached its rate limit");
      if (kind !== "reject") continue;
      const isFeed = typeof fields[1] === "string";
      const [code, text, resume] = isFeed ? fields : fields.slice(2, 4);
      throw new AnelError(code, `${this.#nodes[0]}: ${text}`, resume && { resume });
    }
  }

  /** Repeats `attempt` at one node after another. A final rejection counts only once all nodes have been tried, because
   *  one of them may be running on stale data. */
  async retry(attempt) {
    const errors = new Map(); // the latest error of each node
    let [deadline, hasWarned] = [Infinity, false];
    for (this.#timeouts = 0; ; await sleep(RETRY_MS)) {
      try {
        return await attempt();
      } catch (error) {
        if (this.isClosed || error.code === "session_retired") throw error;
        if (error.code === "EAGAIN") {
          this.#timeouts++;
          error.message = `${this.#nodes[0]}: no answer; if it is running, check the key option`;
        }
        errors.set(this.#nodes[0], error);
        this.switchNode();
      }
      if (errors.size < this.#nodes.length) continue;
      const answers = [...errors.values()].filter(({ code }) => code !== "EAGAIN");
      const areFinal = answers.every(({ code }) => FINAL.includes(code));
      const ours = answers.find(({ code }) => code !== "other_ledger"); // another ring knows nothing about our silent nodes
      deadline = areFinal && ours ? Math.min(deadline, performance.now() + SILENT_NODE_MS) : Infinity;
      if (areFinal && (answers.length === errors.size || performance.now() > deadline)) throw ours ?? answers[0];
      if (hasWarned || ours?.code === "busy") continue;
      process.emitWarning(`still trying: ${(ours ?? errors.get(this.#nodes[0])).message}`, "AnelWarning");
      hasWarned = true;
    }
  }

  /** Closes the socket, which discards late responses. The next request goes to the next node. */
  switchNode() {
    this.#socket?.close();
    this.#socket = null;
    this.#nodes.push(this.#nodes.shift());
  }

  close() {
    this.isClosed = true;
    this.switchNode();
  }
}

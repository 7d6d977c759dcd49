// A connection to one node at a time, which fails over to the next one. Both the client and the reader use it.
import { lookup } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { Packr } from "msgpackr";
import { Dealer } from "zeromq";

const FINAL = ["too_large", "malformed", "conflict", "wrong_name", "name_refused", "other_ledger", "other_history", "removed", "damaged"];
const SILENT = ["EAGAIN", "unreachable"];
const TIMEOUT_MS = 2000; // grows while no node answers, to allow for slow disks and networks
const TIMEOUT_MS_MAX = 128_000;
const SILENT_NODE_MS = 10_000; // how long a silent node may take to contradict a final rejection
const RETRY_MS = 100;
const BUSY_MS_MAX = 8000;
const NODES_MAX = 64;
const msgpack = new Packr({ useRecords: false, int64AsType: "auto" });

export class AnelError extends Error {
  constructor(code, message, details) {
    super(message);
    Object.assign(this, { name: "AnelError", code, unknown: false }, details);
  }
}

function expandPorts(address) {
  const [, name, first, last = first] = address.match(/^(?:tcp:\/\/)?([^/;"']+):(\d+)(?:\.\.(\d+))?$/) ?? [];
  if (!(1 <= +first && +first <= +last && +last <= 65535 && last - first < NODES_MAX))
    throw new TypeError(`invalid address '${address}': expected HOST:PORT or HOST:FIRST..LAST`);
  const host = name.includes(":") && !name.startsWith("[") ? `[${name}]` : name;
  return Array.from({ length: last - first + 1 }, (_, index) => `${host}:${+first + index}`);
}

async function connects(events) {
  for await (const { type } of events) if (type !== "connect:delay") return type === "connect";
  return false;
}

export class Link {
  #nodes; // the current node comes first
  #curve;
  #socket = null;
  #timeouts = 0; // since the last success
  #pauseMs = 0; // how long the last node has asked us to wait
  #wasServed = false;
  isClosed = false;
  first; // the first node that was given

  constructor(nodes, curve) {
    this.#nodes = [...new Set(String(nodes).match(/[^, \t\r\n]+/g)?.flatMap(expandPorts))];
    if (!this.#nodes.length) throw new TypeError("no nodes were specified; provide at least one HOST:PORT");
    this.first = this.#nodes[0];
    this.#curve = curve;
  }

  get isConnected() {
    return Boolean(this.#socket?.writable);
  }

  /** Sends a request, and returns the fields of the first response of the wanted kind. */
  async ask(request, wanted) {
    await this.send(request);
    return this.receive(wanted);
  }

  /** Never connects, because a new connection may lead to another ring, which the caller has not checked. */
  async send(request) {
    if (!this.isConnected)
      throw new AnelError("unreachable", `${this.#nodes[0]}: the connection has ended; if this repeats, check the keyFile option`);
    this.#socket.receiveTimeout = this.#timeout;
    await this.#socket.send(["", msgpack.pack([1, ...request])]); // the envelope turns off updates of the node list
  }

  get #timeout() {
    const laps = Math.floor(this.#timeouts / this.#nodes.length);
    return Math.min(TIMEOUT_MS * 2 ** laps, TIMEOUT_MS_MAX);
  }

  /** Tries each address of the current node, unless connected. libzmq would use only one, and would not say why it failed. */
  async connect() {
    if (this.isConnected) return;
    const timeout = this.#timeout;
    const [, host, port] = this.#nodes[0].match(/^\[?(.*?)\]?:(\d+)$/);
    const addresses = await lookup(host, { all: true }).catch(({ code }) => {
      throw new AnelError("unreachable", `cannot resolve the host name '${host}' (${code})`);
    });
    for (const { address, family } of addresses.sort((one, other) => one.family - other.family)) {
      if (this.isClosed) throw new AnelError("closed", "the connection was closed");
      this.#socket?.close();
      // Without reconnects, a lost connection makes the socket unwritable, and its unread events cannot pile up.
      const options = { linger: 0, sendTimeout: timeout, reconnectInterval: -1, ipv6: family === 6 };
      const socket = (this.#socket = new Dealer({ ...options, ...this.#curve }));
      const { events } = socket;
      socket.connect(`tcp://${family === 6 ? `[${address}]` : address}:${port}`);
      const timer = setTimeout(() => (this.#timeouts++, socket.close()), timeout); // this ends its events
      const isConnected = await connects(events);
      clearTimeout(timer);
      if (isConnected) return;
    }
    throw new AnelError("unreachable", `${this.#nodes[0]}: cannot connect; check that the node is running`);
  }

  async receive(...wanted) {
    for (;;) {
      const [, kind, ...fields] = msgpack.unpack((await this.#socket.receive()).at(-1));
      this.#wasServed ||= kind !== "reject";
      if (wanted.includes(kind)) return fields;
      if (kind === "busy") {
        this.#pauseMs = Math.min(Math.max(fields[2], RETRY_MS), BUSY_MS_MAX);
        throw new AnelError(kind, "the node is overloaded, or the key has reached its rate limit");
      }
      if (kind !== "reject") continue;
      const isFeed = typeof fields[1] === "string";
      const [code, text, resume] = isFeed ? fields : fields.slice(2, 4);
      const lost = !isFeed && code === "other_history" && { lost: { first: fields[1] || null } };
      throw new AnelError(code, `${this.#nodes[0]}: ${text}`, lost || (resume && { resume }));
    }
  }

  /** Repeats `attempt` at one node after another. A final rejection counts only once all nodes have been tried, because
   *  one of them may be running on stale data. */
  async retry(attempt) {
    const errors = new Map(); // the latest error of each node
    let [deadline, hasWarned] = [Infinity, false];
    for (this.#timeouts = 0; ; await this.#pause()) {
      try {
        return await attempt();
      } catch (error) {
        if (this.isClosed || error.code === "session_retired") throw error;
        if (error.code === "EAGAIN") {
          this.#timeouts++;
          error.message = `${this.#nodes[0]}: no answer; if it is running, check the keyFile option`;
        }
        errors.set(this.#nodes[0], error);
        this.switchNode();
      }
      if (errors.size < this.#nodes.length) continue;
      const answers = [...errors.values()].filter(({ code }) => !SILENT.includes(code));
      // If a ring that has served us is closed later, the operator can still open it again.
      const areFinal = answers.every(({ code }) => FINAL.includes(code) || (code === "needs_key" && !this.#wasServed));
      const ours = answers.find(({ code, resume }) => code !== "other_ledger" || resume); // another ring knows nothing about our silent nodes
      deadline = areFinal && ours ? Math.min(deadline, performance.now() + SILENT_NODE_MS) : Infinity;
      if (areFinal && (answers.length === errors.size || performance.now() > deadline)) throw ours ?? answers[0];
      if (hasWarned || ours?.code === "busy") continue;
      const reasons = new Set((ours ? [ours] : [...errors.values()]).map(({ message }) => message));
      process.emitWarning(`still trying: ${[...reasons].join(". ")}`, "AnelWarning");
      hasWarned = true;
    }
  }

  /** Waits in steps, so that close() ends even a long pause soon. */
  async #pause() {
    do await sleep(RETRY_MS);
    while ((this.#pauseMs -= RETRY_MS) > 0 && !this.isClosed);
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

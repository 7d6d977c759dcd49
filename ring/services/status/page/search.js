// The search view. The node searches in short steps, newest first, and this script requests one step after another
// (search_results.hpp describes the response). Text from nodes and clients is never parsed as HTML.
"use strict";

const PAGE_MESSAGES = 50;
const NEIGHBORS = 2; // on each side of a message
const PREVIEW_BYTES = 200;
const PREVIEW_LEAD_BYTES = 60; // before the first match
const INDENT_LEVELS_MAX = 20;
const MINUTE_MS = 60000;
const RETRY_MS = 1000;
// Control characters, and those that reverse the direction of text, could make a message look like something else.
const INVISIBLE = /[\0-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

const at = (id) => document.getElementById(id);
const fields = at("query").elements;
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
let current = null; // the search whose results are shown
let running = null; // the AbortController of the search or download in progress

// ---- the query in the URL ---------------------------------------------------------------------------------------

/// Formats a time in the viewer's zone, as 2026-12-26T14:00:05.
const localTime = (date) => new Date(date - date.getTimezoneOffset() * MINUTE_MS).toISOString().slice(0, 19);

/// Times in the URL are in UTC, so that a colleague in another zone sees the same messages.
function linkOfForm() {
  const link = new URLSearchParams();
  for (const [name, value] of new FormData(at("query"))) {
    if (value) link.set(name, fields[name].type === "datetime-local" ? new Date(value).toISOString().slice(0, 16) + "Z" : value);
  }
  return location.pathname + (String(link) && "?" + link);
}
/// Fills in the form from the URL, and returns the node's parameters. Throws if a time is invalid.
function readLink() {
  const link = new URLSearchParams(location.search);
  const query = {};
  at("query").reset();
  for (const name of ["text", "sender"]) {
    if (link.get(name)) query[name] = fields[name].value = link.get(name);
  }
  fields.ignore_case.checked = link.has("ignore_case");
  if (fields.ignore_case.checked) query.ignore_case = 1;
  for (const name of ["since", "until"].filter((one) => link.get(one))) {
    const date = new Date(link.get(name));
    if (!(date >= 0)) throw new Error(`the link has an invalid time in "${name}"; use a time such as 2026-12-26T14:00Z`);
    fields[name].value = localTime(date).slice(0, 16);
    // The node counts microseconds, and takes 0 for no limit. The period includes all of its last minute.
    query[name] = name === "since" ? Math.max(1000 * date, 1) : 1000n * BigInt(+date + MINUTE_MS) - 1n;
  }
  return query;
}

// ---- asking the node --------------------------------------------------------------------------------------------

async function fetchStep(parameters, signal) {
  for (;;) {
    const answer = await fetch("search/results?" + new URLSearchParams(parameters), { signal }).catch(() => {
      throw new Error("cannot reach the node");
    });
    if (answer.ok) return answer.json();
    if (answer.status !== 503 || !answer.headers.has("Retry-After")) throw new Error((await answer.text()).trim());
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

class Search {
  found = 0;
  isComplete = false;
  fraction = 0; // of the messages that have been searched
  warnings = new Set();

  constructor(query) {
    this.parameters = { ...query };
  }
  /// Passes the messages of each step to `take`, until there are `count` more of them or the search is complete.
  async run(count, signal, take) {
    for (const wanted = this.found + count; this.found < wanted && !this.isComplete;) {
      const step = await fetchStep({ ...this.parameters, limit: Math.min(wanted - this.found, 10000) }, signal);
      signal?.throwIfAborted();
      this.last ??= step.last;
      this.parameters.before = step.before;
      this.found += step.messages.length;
      this.isComplete = step.before <= step.first;
      this.fraction = this.isComplete ? 1 : (this.last + 1 - step.before) / (this.last + 1 - step.first);
      for (const warning of step.warnings) this.warnings.add(warning);
      take(step.messages);
    }
  }
}

// ---- messages ---------------------------------------------------------------------------------------------------

function add(parent, tag, className = "", text = "") {
  return parent.appendChild(Object.assign(document.createElement(tag), { className, textContent: text }));
}
const visible = (text) => text.replace(INVISIBLE, (one) => "\\u" + one.charCodeAt(0).toString(16).padStart(4, "0"));
const bytesOf = (row, key) =>
  key in row ? new TextEncoder().encode(row[key]) : Uint8Array.from(atob(row[key + "_base64"] ?? ""), (one) => one.charCodeAt(0));

function parse({ line, marks }) {
  const row = JSON.parse(line);
  const sender = visible(decoder.decode(bytesOf(row, "client"))) || `node ${row.node}`;
  return { row, marks, sender, payload: bytesOf(row, "message") };
}
/// Splits a range of the payload into pieces of text. Every second piece is a match.
function piecesOf({ payload, marks }, begin = 0, end = payload.length) {
  const edges = [begin, ...marks.flat().map((edge) => Math.min(Math.max(edge, begin), end)), end];
  return edges.slice(1).map((edge, index) => decoder.decode(payload.subarray(edges[index], edge)));
}
/// Returns the pieces of one line around the first match.
function previewOf(message) {
  const { payload, marks } = message;
  const characterStart = (offset) => {
    for (let steps = 0; steps < 3 && offset > 0 && (payload[offset] & 0xc0) === 0x80; ++steps) --offset;
    return offset;
  };
  const [first, firstEnd] = marks[0] ?? [0, 0];
  const begin = firstEnd <= PREVIEW_BYTES ? 0 : characterStart(Math.max(first - PREVIEW_LEAD_BYTES, 0));
  const end = characterStart(Math.min(begin + PREVIEW_BYTES, payload.length));
  const pieces = piecesOf(message, begin, end).map((piece) => piece.replaceAll("\n", "\\n"));
  if (begin > 0) pieces[0] = "…" + pieces[0];
  if (end < payload.length) pieces[pieces.length - 1] += "…";
  return pieces;
}
/// Indents a JSON object or array. It changes only whitespace, because JSON.stringify() would round large numbers and
/// drop repeated keys.
function laidOut(pieces) {
  try {
    if (typeof JSON.parse(pieces.join("")) !== "object") return pieces;
  } catch {
    return pieces;
  }
  let depth = 0, isInString = false, isEscaped = false, previous = "";
  const newLine = () => "\n" + "  ".repeat(Math.min(depth, INDENT_LEVELS_MAX));
  const lay = (letter) => {
    if (isInString) {
      isInString = isEscaped || letter !== '"';
      isEscaped = !isEscaped && letter === "\\";
      return letter;
    }
    if (" \t\r\n".includes(letter)) return "";
    const hasOpened = previous === "{" || previous === "[";
    const closes = letter === "}" || letter === "]";
    if (closes) --depth;
    const space = previous === "," || hasOpened !== closes ? newLine() : previous === ":" ? " " : "";
    if (letter === "{" || letter === "[") ++depth;
    isInString = letter === '"';
    previous = letter;
    return space + letter;
  };
  return pieces.map((piece) => Array.from(piece, lay).join(""));
}
function drawPieces(parent, pieces) {
  pieces.forEach((piece, index) => {
    if (index % 2 === 0) return parent.append(visible(piece));
    const text = piece.replace(/^\n */, ""); // do not highlight indentation
    parent.append(piece.slice(0, piece.length - text.length));
    if (text) add(parent, "mark", "", visible(text));
  });
}
function drawLine(line, message) {
  add(line, "time", "", localTime(new Date(message.row.time)).replace("T", " ")).dateTime = message.row.time;
  add(line, "span", "sender", message.sender).title = message.sender;
  drawPieces(add(line, "span", "text"), previewOf(message));
}
async function drawWhole(box, message) {
  const { sequence, round, node, time } = message.row;
  add(box, "p", "quiet", `Sequence ${sequence} · round ${round} · received by node ${node} · ${time}`);
  const text = add(box, "pre");
  text.tabIndex = 0;
  drawPieces(text, laidOut(piecesOf(message)));
  add(box, "h3", "", "Neighbors, newest first");
  const around = new Search({ before: sequence + NEIGHBORS + 1 });
  try {
    await around.run(2 * NEIGHBORS + 1, null, (messages) => {
      for (const one of messages.map(parse).filter(({ row }) => row.sequence >= sequence - NEIGHBORS)) {
        const isSame = one.row.sequence === sequence;
        drawLine(add(box, "div", isSame ? "line current" : "line"), isSame ? message : one);
      }
    });
  } catch (error) {
    around.warnings.add(error.message);
  }
  for (const warning of around.warnings) add(box, "p", "notice", sentence(warning));
}
function drawResult(message) {
  const result = add(at("results"), "details");
  drawLine(add(result, "summary", "line"), message);
  result.addEventListener("toggle", () => drawWhole(add(result, "div", "whole"), message), { once: true });
}

// ---- searching --------------------------------------------------------------------------------------------------

const sentence = (text) => text.charAt(0).toUpperCase() + text.slice(1) + ".";
const messagesText = (search) => `${search.found.toLocaleString("en")} message${search.found === 1 ? "" : "s"}`;
const percent = (search) => `${Math.floor(100 * search.fraction)}%`;

function show(state, problems = []) {
  at("state").textContent = state;
  at("problems").replaceChildren();
  for (const problem of problems) add(at("problems"), "li", "notice", sentence(problem));
  at("stop").hidden = at("progress").hidden = !running;
  at("more").hidden = Boolean(running) || !current || current.isComplete;
  at("download").hidden = Boolean(running) || !current?.found;
}
/// Runs a search while showing its progress, and replaces any other that is running.
/// @param finish  is called unless the search fails or is stopped, and returns the text to show
async function follow(search, count, take, finish) {
  running?.abort();
  const own = (running = new AbortController());
  const showProgress = () => {
    at("progress").value = search.fraction;
    show(`Searching: ${percent(search)} done, ${messagesText(search)} so far`, search.warnings);
  };
  showProgress();
  const error = await search.run(count, own.signal, (messages) => { take(messages); showProgress(); }).catch((why) => why);
  if (running !== own) return;
  running = null;
  if (!error) return show(finish(), search.warnings);
  const outcome = search === current ? `${messagesText(search)} so far` : "nothing was downloaded";
  if (own.signal.aborted) return show(`Stopped at ${percent(search)}: ${outcome}`, search.warnings);
  show(`The search failed: ${outcome}`, [error.message, ...search.warnings]);
}
function showMore() {
  const search = current;
  follow(search, PAGE_MESSAGES, (messages) => messages.map(parse).forEach(drawResult), () => {
    if (!search.isComplete) return `The newest ${messagesText(search)}`;
    return `Found ${messagesText(search)}${search.warnings.size > 0 ? ", but some may be missing" : ""}`;
  });
}
/// Saves all matches, oldest first, exactly as `anel read --json` prints them.
function download() {
  const search = new Search({ ...current.parameters, before: current.last + 1 });
  const parts = [];
  follow(search, Infinity, (messages) => parts.push(new Blob(messages.map((one) => one.line).reverse())), () => {
    const href = URL.createObjectURL(new Blob(parts.reverse(), { type: "application/x-ndjson" }));
    Object.assign(document.createElement("a"), { href, download: "anel-search.jsonl" }).click();
    setTimeout(() => URL.revokeObjectURL(href), MINUTE_MS);
    return `Downloaded ${messagesText(search)}${search.warnings.size > 0 ? ", but some may be missing" : ""}`;
  });
}
function start() {
  running?.abort();
  running = current = null;
  at("results").replaceChildren();
  try {
    current = new Search(readLink());
  } catch (error) {
    return show("", [error.message]);
  }
  history.replaceState(null, "", linkOfForm()); // drops unknown parameters, so that a shared link never has a token
  showMore();
}

at("query").addEventListener("submit", (event) => {
  event.preventDefault();
  if (linkOfForm() !== location.pathname + location.search) history.pushState(null, "", linkOfForm());
  start();
});
at("stop").addEventListener("click", () => running?.abort());
at("more").addEventListener("click", showMore);
at("download").addEventListener("click", download);
addEventListener("popstate", start);
start();

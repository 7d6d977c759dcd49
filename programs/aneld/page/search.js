// The search view. The node searches in short steps, newest first, and this script requests one step after another
// (search_view.hpp describes the response). Text from nodes and clients is never parsed as HTML.
"use strict";

const PAGE_MESSAGES = 50;
const NEIGHBORS = 10; // on each side of a linked message
const PREVIEW_BYTES = 200;
const PREVIEW_LEAD_BYTES = 60; // before the first match
const WORD_BYTES_MAX = 64; // a preview grows by up to this much, so that it does not cut a word
const TEXT_BYTES_MAX = 3500; // the node accepts 4096 for all fields together
const INDENT_LEVELS_MAX = 20;
const SYMBOLS_MAX = 2000; // an element for each one would make a large binary message slow
const MINUTE_MS = 60000;
const DAY_MS = 24 * 60 * MINUTE_MS;
const ERASED_ASKED_MAX = 100; // in one request
const RETRY_MS = 1000;
const STEP_MS_MAX = 10000; // a step takes 200 ms, but may have to wait for those of other searches
// Control characters, and those that reverse the direction of text, could make a message look like something else.
const INVISIBLE = /([\0-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufdd0-\ufdd5\ufffd]+)/g;
// Unicode reserves these for a program's own use. They stand for symbols that are not part of the message.
const [ELLIPSIS, LINE_BREAK, CONTINUED, QUOTE, BACKSLASH, TAB] = "\ufdd0\ufdd1\ufdd2\ufdd3\ufdd4\ufdd5";
const SYMBOLS = { [ELLIPSIS]: "…", [LINE_BREAK]: "\\n", [CONTINUED]: "│ ", [QUOTE]: '\\"', [BACKSLASH]: "\\\\", [TAB]: "\\t",
                  "\r": "\\r", "\ufffd": "\ufffd" };
const TEXTS = ["text", "exclude", "sender", "where"];
const OPTIONS = ["phrase", "whole_words", "ignore_case", "exact_sender"];
const DEFAULT_TIMES = { since: "00:00", until: "23:59" };

const at = (id) => document.getElementById(id);
const fields = at("query").elements;
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
let current = null; // the search whose results are shown
let newer = null; // the search for the messages after a linked one
let running = null; // the AbortController of the search or download in progress
let ring = null; // a snapshot of the ring, which names the nodes to fail over to

// ---- the query in the URL ---------------------------------------------------------------------------------------

/// Formats a time in the viewer's zone, as 2026-12-26T14:00:05.
const localTime = (date) => new Date(date - date.getTimezoneOffset() * MINUTE_MS).toISOString().slice(0, 19);
const localMinute = (date) => localTime(date).slice(0, 16);
// The times that showTime() has put in the form. When clocks go back, the form alone cannot say which hour is meant.
const shownTimes = {};

/// Sets the fields of `since` or `until`, or clears them if `date` is null.
function showTime(name, date) {
  const [day, time] = date ? localMinute(date).split("T") : ["", ""];
  fields[name].value = day;
  fields[name + "_time"].value = time === DEFAULT_TIMES[name] ? "" : time;
  shownTimes[name] = date;
}
/// Returns null if both fields are empty. A date alone includes the whole day, and a time alone means today.
function timeOfForm(name) {
  const day = fields[name].value, time = fields[name + "_time"].value;
  if (!day && !time) return null;
  const local = `${day || localTime(new Date()).slice(0, 10)}T${time || DEFAULT_TIMES[name]}`;
  return shownTimes[name] && localMinute(shownTimes[name]) === local ? shownTimes[name] : new Date(local);
}
/// A very long pasted line is searched by its first words. The box then shows only those.
function shortened(text) {
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(TEXT_BYTES_MAX));
  return read === text.length ? text : text.slice(0, read).replace(/[^\p{L}\p{N}_][\p{L}\p{N}_]*$/u, "");
}
function filterOfForm() {
  const filter = {};
  for (const name of TEXTS) {
    const value = fields[name].value.trim();
    const hasWords = name === "exclude" || (name === "text" && !fields.phrase.checked);
    if (value) filter[name] = hasWords ? value.replace(/\s+/g, " ") : value;
  }
  if (filter.text) filter.text = shortened(filter.text);
  for (const name of OPTIONS.filter((one) => fields[one].checked)) filter[name] = 1;
  return filter;
}
/// Times in the URL are in UTC, so that a colleague in another zone sees the same messages.
/// @param sequence  the message to open, if any
function linkOfForm(sequence) {
  const link = new URLSearchParams(filterOfForm());
  for (const name of ["since", "until"].filter(timeOfForm)) link.set(name, timeOfForm(name).toISOString().slice(0, 16) + "Z");
  if (sequence) link.set("sequence", sequence);
  return location.pathname + (String(link) && "?" + link);
}
/// Fills in the form from the URL. Returns the node's parameters, and the linked message or 0. Throws if the URL is invalid.
function readLink() {
  const link = new URLSearchParams(location.search);
  at("query").reset();
  for (const name of TEXTS) fields[name].value = link.get(name);
  for (const name of OPTIONS) fields[name].checked = link.has(name);
  const query = filterOfForm();
  for (const name of ["since", "until"].filter((one) => link.get(one))) {
    const date = new Date(link.get(name).replace(/^\d+-\d+-\d+$/, `$&T${DEFAULT_TIMES[name]}`));
    if (!(date >= 0)) throw new Error(`the link has an invalid time in "${name}"; use a time such as 2026-12-26T14:00Z`);
    showTime(name, date);
    // The node counts microseconds, and takes 0 for no limit. The period includes all of its last minute.
    query[name] = name === "since" ? Math.max(1000 * date, 1) : 1000n * BigInt(+date + MINUTE_MS) - 1n;
  }
  const sequence = link.get("sequence") ?? "";
  if (!/^\d{0,15}$/.test(sequence)) throw new Error('the link has an invalid "sequence"; use a number such as 42');
  return [query, Number(sequence)];
}
/// Splits `name=José Silva cents>5` before each word that has an operator. Quotes keep a condition together.
const conditionsIn = (where = "") => (where.match(/[^\s=<>]+[=<>]=?"[^"]*"(?=\s|$)|\S.*?(?=\s+[^\s=<>]+[=<>]|$)/g) ?? [])
  .map((one) => one.replace(/^([^=<>]+[=<>]=?)"([^"]*)"$/, "$1$2"));
/// The viewer's zone up to next year, as TimeZone::text() writes it.
function zoneText() {
  const offsetAt = (second) => -60 * new Date(1000 * second).getTimezoneOffset();
  const step = (6 * DAY_MS) / 1000;
  let time = Date.UTC(2000) / 1000;
  const numbers = [offsetAt(time)];
  while (1000 * time < Date.now() + 366 * DAY_MS) {
    let later = time + step;
    if (offsetAt(later) !== numbers.at(-1)) {
      while (later - time > 1) {
        const middle = Math.floor((time + later) / 2);
        if (offsetAt(middle) === numbers.at(-1)) time = middle;
        else later = middle;
      }
      numbers.push(later, offsetAt(later));
    }
    time = later;
  }
  return numbers.join(" ");
}
/// Says what a search looks for, such as ` with “a” and “b”, matching case`.
function describe({ text, exclude, sender, where, since, until, phrase, whole_words, ignore_case, exact_sender }) {
  const time = (us) => localMinute(new Date(Number(BigInt(us) / 1000n))).replace("T", " ");
  return [
    text && (phrase ? ` with the phrase “${text}”` : ` with “${text.replaceAll(" ", "” and “")}”`),
    exclude && ` without “${exclude.replaceAll(" ", "” or “")}”`,
    (text || exclude) && ` ${whole_words ? "as whole words, " : ""}${ignore_case ? "ignoring" : "matching"} case`,
    where && ` where ${conditionsIn(where).map((one) => `“${one.replace(/^([^!<>=\\]+)=/, "$1” is “")}”`).join(", ")}`,
    sender && ` sent by ${exact_sender ? "exactly " : ""}“${sender}”`,
    since && ` from ${time(since)}`,
    until && ` up to ${time(until)}`,
  ].filter(Boolean).join();
}

// ---- asking the node --------------------------------------------------------------------------------------------

class Unreachable extends Error {}

async function fetchStep({ where, ...parameters }, signal) {
  const query = new URLSearchParams(parameters);
  for (const condition of conditionsIn(where)) query.append("where", condition);
  if (/@(day|hour)/.test(where)) query.set("zone", zoneText());
  for (;;) {
    const timeout = AbortSignal.timeout(STEP_MS_MAX);
    let answer, body;
    try {
      answer = await fetchWithToken("search/results?" + query, AbortSignal.any([signal, timeout]));
      body = await answer.text();
    } catch {
      throw new Unreachable(timeout.aborted ? `the node did not respond within ${STEP_MS_MAX / 1000} s` : "cannot reach the node");
    }
    if (answer.ok) return JSON.parse(body);
    if (answer.status !== 503 || !answer.headers.has("Retry-After")) throw new Error(body.trim());
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

class Search {
  found = 0;
  isComplete = false;
  fraction = 0; // of the messages that have been searched
  warnings = new Map(); // by subject
  notes = new Map(); // likewise, but they do not mean that matches are missing
  total = null; // the number of all matches, if they have been counted

  constructor(query) {
    this.parameters = { ...query };
  }
  /// Passes the messages of each step to `take`, until there are `count` more of them or the search is complete.
  async run(count, signal, take) {
    for (const wanted = this.found + count; this.found < wanted && !this.isComplete;) {
      const step = await fetchStep({ ...this.parameters, limit: Math.min(wanted - this.found, 10000) }, signal);
      signal?.throwIfAborted();
      this.last ??= step.last;
      this.found += step.count;
      if (step.hint && this.found === 0) this.notes.set("hint", step.hint);
      const direction = "after" in step ? "after" : "before";
      this.parameters[direction] = step[direction];
      const left = direction === "after" ? step.last - step.after : step.before - step.first;
      this.isComplete = left <= 0;
      this.fraction = this.isComplete ? 1 : Math.max(1 - left / (this.last + 1 - step.first), 0);
      for (const [subject, warning] of Object.entries(step.warnings)) this.warnings.set(subject, warning);
      take(step.messages);
    }
  }
}

// ---- messages ---------------------------------------------------------------------------------------------------

function add(parent, tag, className = "", text = "") {
  return parent.appendChild(Object.assign(document.createElement(tag), { className, textContent: text }));
}
const symbolOf = (letter) => SYMBOLS[letter] ?? "\\u" + letter.charCodeAt(0).toString(16).padStart(4, "0");
const visible = (text) => text.replace(INVISIBLE, (run) => Array.from(run, symbolOf).join(""));
const bytesOf = (row, key) =>
  key in row ? new TextEncoder().encode(row[key]) : Uint8Array.from(atob(row[key + "_base64"] ?? ""), (one) => one.charCodeAt(0));

function parse({ line, marks }) {
  const row = JSON.parse(line);
  // Cut the event out of the line, because JSON.stringify() would change its numbers and escapes.
  if ("json" in row) row.message ??= line.slice(line.indexOf(',"json":') + ',"json":'.length, line.lastIndexOf("}"));
  const client = decoder.decode(bytesOf(row, "client"));
  return { row, marks, client, sender: visible(client) || `node ${row.node}`, payload: bytesOf(row, "message") };
}
/// Splits a range of the payload into pieces of text. Every second piece is a match.
function piecesOf({ payload, marks }, begin = 0, end = payload.length) {
  const edges = [begin, ...marks.flat().map((edge) => Math.min(Math.max(edge, begin), end)), end];
  return edges.slice(1).map((edge, index) => decoder.decode(payload.subarray(edges[index], edge)));
}
/// Decodes the escapes of letters outside ASCII. A search takes a word either as stored or wholly decoded, so the escapes
/// that must stay visible beside those letters become symbols.
function withLetters(pieces) {
  if (!pieces.some((piece) => /\\u(?!00[0-7])[\da-f]{4}/i.test(piece))) return pieces;
  const kept = { '"': QUOTE, "\\": BACKSLASH, "\n": LINE_BREAK, "\t": TAB };
  const decode = (escape) => (/^\\u00[0-7]/.test(escape) ? escape : kept[jsonOf(`"${escape}"`)] ?? jsonOf(`"${escape}"`));
  return pieces.map((piece) => piece.replace(/\\(u[\da-fA-F]{4}|["\\/nrt])/g, decode));
}
/// Returns the pieces of one line around the first match.
function previewOf(message) {
  const { payload, marks } = message;
  const characterStart = (offset) => {
    for (let steps = 0; steps < 3 && offset > 0 && (payload[offset] & 0xc0) === 0x80; ++steps) --offset;
    return offset;
  };
  const isLetter = (offset) => payload[offset] >= 0x80 || /[\w\\]/.test(String.fromCharCode(payload[offset]));
  const wordEdge = (offset, step) => {
    for (let edge = offset; Math.abs(edge - offset) <= WORD_BYTES_MAX; edge += step) {
      if (!isLetter(edge - 1) || !isLetter(edge)) return edge;
    }
    return characterStart(offset);
  };
  const [first, firstEnd] = marks[0] ?? [0, 0];
  const begin = firstEnd <= PREVIEW_BYTES ? 0 : wordEdge(Math.max(first - PREVIEW_LEAD_BYTES, 0), -1);
  const end = wordEdge(Math.min(begin + PREVIEW_BYTES, payload.length), 1);
  const stored = piecesOf(message, begin, end).map((piece) => piece.replaceAll("\n", LINE_BREAK));
  const pieces = payload.includes('"'.charCodeAt(0)) ? withLetters(stored) : stored;
  if (begin > 0) pieces[0] = ELLIPSIS + pieces[0];
  if (end < payload.length) pieces[pieces.length - 1] += ELLIPSIS;
  return pieces;
}
/// Returns undefined if the text is not JSON.
function jsonOf(text) {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
/// Decodes an escape. Quotation marks and backslashes stay escaped, and a new line is marked as a continuation, so that
/// text inside a string cannot pass for another field.
function unescaped(escape, newLine) {
  const letter = jsonOf(`"${escape}"`) ?? escape;
  if (letter === "\n") return `${newLine}  ${CONTINUED}`;
  return letter === '"' || letter === "\\" ? "\\" + letter : letter;
}
/// Decodes the escapes in quoted text, and indents a JSON object or array. Each line keeps the message's own spaces, so
/// that a search for it succeeds. JSON.stringify() would also round large numbers and drop repeated keys.
function laidOut(pieces) {
  const isJson = typeof jsonOf(pieces.join("")) === "object";
  let depth = 0, isInString = false, escape = "", blanks = "", previous = "";
  const newLine = () => "\n" + "  ".repeat(Math.min(depth, INDENT_LEVELS_MAX));
  const lay = (letter) => {
    if (escape || (isInString && letter === "\\")) {
      const soFar = escape + letter;
      escape = /^\\(u[\da-fA-F]{0,3})?$/.test(soFar) ? soFar : "";
      // Outside JSON, a quotation mark may be unpaired, so an escaped space or equals sign could pass for a new field.
      if (!isJson && /^\\u00[2-7][\da-f]$/i.test(soFar)) return soFar;
      return escape ? "" : unescaped(soFar, newLine());
    }
    const isText = isInString || !isJson;
    if (letter === '"') isInString = !isInString;
    if (isText) return letter;
    if (" \t\r\n".includes(letter)) {
      blanks += letter;
      return "";
    }
    const hasOpened = previous === "{" || previous === "[";
    const closes = letter === "}" || letter === "]";
    if (closes) --depth;
    const space = previous === "," || hasOpened !== closes ? newLine() : blanks.replace(/[\r\n]\s*/, " ");
    if (letter === "{" || letter === "[") ++depth;
    previous = letter;
    blanks = "";
    return space + letter;
  };
  const laid = pieces.map((piece) => Array.from(piece, lay).join(""));
  laid[laid.length - 1] += escape;
  return laid;
}
/// A symbol is copied as a space, so that a search for the copied words finds the message.
function drawText(parent, text) {
  const parts = text.split(INVISIBLE);
  if (parts.length > 2 * SYMBOLS_MAX) return parent.append(visible(text));
  parts.forEach((part, index) => {
    if (index % 2 === 0) parent.append(part);
    else add(parent, "span", "symbol", " ").dataset.shown = visible(part);
  });
}
function drawPieces(parent, pieces) {
  parent.replaceChildren();
  pieces.forEach((piece, index) => {
    if (index % 2 === 0) return drawText(parent, piece);
    const text = piece.trimStart(); // do not highlight indentation
    drawText(parent, piece.slice(0, piece.length - text.length));
    if (text) drawText(add(parent, "mark"), text);
  });
}
function drawLine(line, message) {
  add(line, "time", "", localTime(new Date(message.row.time)).replace("T", " ")).dateTime = message.row.time;
  add(line, "span", "sender", message.sender).title = message.sender;
  drawPieces(add(line, "span", "text"), previewOf(message));
}
function drawWhole(box, message) {
  const { sequence, round, node, time } = message.row;
  add(box, "p", "quiet", `Sequence ${sequence} · round ${round} · ${message.client && `sent by ${message.sender} · `}received by node ${node} · ${time}`);
  const text = add(box, "pre");
  text.tabIndex = 0;
  drawPieces(text, laidOut(piecesOf(message)));
  const options = add(box, "p", "options");
  const stored = Object.assign(add(add(options, "label"), "input"), { type: "checkbox" });
  stored.after(" As stored");
  stored.addEventListener("change", () => drawPieces(text, stored.checked ? piecesOf(message) : laidOut(piecesOf(message))));
  add(options, "a", "", "Link to this message").href = `?sequence=${sequence}`;
  // The sender field takes a pattern, and cannot hold every character of an id.
  const sender = message.client.replace(/[*?[\\]/g, "\\$&").replace(INVISIBLE, "*").replace(/^\s|\n|\s$/g, "*");
  if (sender) add(options, "a", "", "This sender around it").href = "?" + new URLSearchParams({ sender, exact_sender: 1, sequence });
}
function drawResult(message) {
  const result = Object.assign(document.createElement("details"), { id: `message_${message.row.sequence}` });
  drawLine(add(result, "summary", "line"), message);
  result.addEventListener("toggle", () => drawWhole(add(result, "div", "whole"), message), { once: true });
  return result;
}

// ---- searching --------------------------------------------------------------------------------------------------

const sentence = (text) => text.charAt(0).toUpperCase() + text.slice(1) + (text.endsWith("?") ? "" : ".");
const messagesText = (search) => `${search.found.toLocaleString("en")} message${search.found === 1 ? "" : "s"}`;
const percent = (search) => `${Math.floor(100 * search.fraction)}%`;

function show(state, problems = []) {
  const focused = document.activeElement;
  at("state").textContent = state;
  at("problems").replaceChildren();
  for (const problem of [...problems, ...(current?.notes.values() ?? [])]) add(at("problems"), "li", "notice", sentence(problem));
  at("stop").hidden = at("progress").hidden = !running;
  at("more").hidden = Boolean(running) || !current || current.isComplete;
  at("count").hidden = at("more").hidden || Boolean(newer) || current.total !== null;
  at("download").hidden = Boolean(running) || !current?.found;
  at("newer").hidden = Boolean(running) || !newer || newer.isComplete;
  if (!focused.hidden) return;
  // A hidden button cannot keep the keyboard's focus, so pass it to where the reader continues.
  const edge = { more: at("results").lastChild, newer: at("results").firstChild }[focused.id];
  (edge?.firstChild ?? at("state")).focus({ preventScroll: true });
}
/// Runs a search while showing its progress, and replaces any other that is running.
/// @param finish  is called unless the search fails or is stopped, and returns the text to show
/// @return whether `finish` was called
async function follow(search, count, take, finish) {
  running?.abort();
  const own = (running = new AbortController());
  const showProgress = () => {
    at("progress").value = search.fraction;
    show(`Searching: ${percent(search)} done, ${messagesText(search)} so far`, search.warnings.values());
  };
  showProgress();
  const error = await search.run(count, own.signal, (messages) => { take(messages); showProgress(); }).catch((why) => why);
  if (running !== own) return false;
  running = null;
  const outcome = [current, newer].includes(search) ? `${messagesText(search)} so far` : search.ifStopped;
  if (!error) show(finish(), search.warnings.values());
  else if (own.signal.aborted) show(`Stopped at ${percent(search)}: ${outcome}`, search.warnings.values());
  else show(`The search failed: ${outcome}`, [error.message, ...search.warnings.values()]);
  // Another node starts from the beginning, so results that are already shown must not vanish.
  if (error instanceof Unreachable && !own.signal.aborted && at("results").children.length === 0) goToAnotherNode(ring, linkWithToken);
  return !error;
}
function summary() {
  const filter = describe(current.parameters);
  if (newer) return `Messages around sequence ${newer.linked}${filter && ","}${filter}`;
  const of = current.total === null ? "" : ` of ${current.total.toLocaleString("en")}`;
  if (!current.isComplete) return `The newest ${messagesText(current)}${of}`;
  return `Found ${messagesText(current)}${current.found > 0 ? "" : filter}${current.warnings.size > 0 ? ", but some may be missing" : ""}`;
}
const resultsOf = (messages) => messages.map(parse).map(drawResult);
const showOlder = (count) => follow(current, count, (messages) => at("results").append(...resultsOf(messages)), summary);
const showNewer = (count) => follow(newer, count, (messages) => at("results").prepend(...resultsOf(messages).reverse()), summary);

/// Counts the matches that are older than those shown.
function countAll() {
  const search = Object.assign(new Search({ ...current.parameters, count: 1 }),
                               { found: current.found, warnings: current.warnings, ifStopped: "the count is unknown" });
  follow(search, Infinity, () => {}, () => {
    current.total = search.found;
    current.isComplete = search.found === current.found;
    return summary();
  });
}
/// Notes which of these messages were erased. Returns whether any was.
async function noteErased(search, sequences) {
  if (sequences.length === 0) return false;
  const { erased } = await fetchStep({ erased: sequences.slice(0, ERASED_ASKED_MAX), before: 1 }, new AbortController().signal).catch(() => ({}));
  if (erased) search.notes.set("erased", `${erased} ${erased.startsWith("sequences") ? "were" : "was"} erased`);
  return Boolean(erased);
}

/// Opens the linked message, and then adds its neighbors. Returns whether it could.
async function showAround(query, sequence, older = NEIGHBORS, later = NEIGHBORS) {
  current.parameters.before = sequence + 1;
  newer = Object.assign(new Search({ ...query, after: sequence }), { linked: sequence, warnings: current.warnings });
  if (!(await showOlder(1))) return false;
  const result = at(`message_${sequence}`);
  const search = current;
  if (result) result.open = true;
  else if (!(await noteErased(search, [sequence])))
    search.warnings.set("link", `message ${sequence} is not in this node's log, or does not match the search`);
  if (search !== current) return false;
  if (!(await showNewer(later)) || !(await showOlder(older))) return false;
  result?.firstChild.focus({ preventScroll: true });
  result?.firstChild.scrollIntoView({ block: "center" });
  return true;
}
/// Notes in the browser's history what is shown, for showAgain().
function rememberPlace() {
  const results = [...at("results").children];
  if (!current || results.length === 0) return;
  const open = results.filter((result) => result.open).map((result) => result.id);
  const sequences = results.map((result) => Number(result.id.split("_")[1]));
  const { found, isComplete, total } = current;
  const focused = document.activeElement.closest("details")?.id;
  history.replaceState({ sequences, found, isComplete, total, later: newer?.found, open, focused, scrollY }, "");
}
/// Asks the node again, because messages may have been erased since.
async function showAgain(query, sequence, place) {
  const search = current;
  search.parameters.before = place.sequences[0] + 1;
  if (!(await (sequence ? showAround(query, sequence, place.found - 1, place.later) : showOlder(place.found)))) return;
  const gone = place.sequences.filter((one) => !at(`message_${one}`));
  if (gone.length === 0) Object.assign(search, { isComplete: search.isComplete || place.isComplete, total: place.total });
  await noteErased(search, gone);
  if (search !== current || running) return;
  show(summary(), search.warnings.values());
  for (const result of at("results").children) {
    result.open = place.open.includes(result.id);
    if (result.open) result.dispatchEvent(new Event("toggle")); // draws it now, because its height matters for scrolling
  }
  if (place.focused) (at(place.focused)?.firstChild ?? at("state")).focus({ preventScroll: true });
  scrollTo(0, place.scrollY);
}
/// Saves all matches, oldest first, exactly as `anel read --json` prints them.
function download() {
  const search = Object.assign(new Search({ ...current.parameters, before: current.last + 1 }), { ifStopped: "nothing was downloaded" });
  const parts = [];
  follow(search, Infinity, (messages) => parts.push(new Blob(messages.map((one) => one.line).reverse())), () => {
    const href = URL.createObjectURL(new Blob(parts.reverse(), { type: "application/x-ndjson" }));
    Object.assign(document.createElement("a"), { href, download: "anel-search.jsonl" }).click();
    setTimeout(() => URL.revokeObjectURL(href), MINUTE_MS);
    return `Downloaded ${messagesText(search)}${search.warnings.size > 0 ? ", but some may be missing" : ""}`;
  });
}
/// @param place  what rememberPlace() has noted, if the user is returning to it
function start(place = null) {
  running?.abort();
  running = current = newer = null;
  at("results").replaceChildren();
  try {
    const [query, sequence] = readLink();
    history.replaceState(place, "", linkOfForm(sequence)); // drops unknown parameters, so that a shared link never has a token
    current = new Search(query);
    if (query.ignore_case && (query.where || query.sender))
      current.notes.set("case", "“Ignore case” does not apply to fields or the sender; to ignore the case of a value, enter it as a word");
    if (place) showAgain(query, sequence, place);
    else if (sequence) showAround(query, sequence);
    else showOlder(PAGE_MESSAGES);
    fetchWithToken("picture", AbortSignal.timeout(STEP_MS_MAX)).then((answer) => answer.json()).then((picture) => (ring = picture), () => {});
  } catch (error) {
    show("", [error.message]);
  }
}

at("query").addEventListener("submit", (event) => {
  event.preventDefault();
  rememberPlace();
  if (linkOfForm() !== location.pathname + location.search) history.pushState(null, "", linkOfForm());
  start();
});
for (const button of document.querySelectorAll("[data-hours]")) {
  button.addEventListener("click", () => {
    showTime("since", new Date(Date.now() - 60 * MINUTE_MS * button.dataset.hours));
    showTime("until", null);
    at("query").requestSubmit();
  });
}
at("stop").addEventListener("click", () => running?.abort());
at("more").addEventListener("click", () => showOlder(PAGE_MESSAGES));
at("newer").addEventListener("click", () => showNewer(PAGE_MESSAGES));
at("count").addEventListener("click", countAll);
at("download").addEventListener("click", download);
addEventListener("click", rememberPlace);
addEventListener("token", () => start());
addEventListener("popstate", ({ state }) => start(state));
// The browser may keep the whole page for its Back button, with text that is erased meanwhile.
addEventListener("pagehide", () => at("results").replaceChildren());
addEventListener("pageshow", ({ persisted }) => persisted && start(history.state));
history.scrollRestoration = "manual";
// A reload shows the newest messages instead.
start(performance.getEntriesByType("navigation")[0]?.type === "back_forward" ? history.state : null);

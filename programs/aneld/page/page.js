// The status page polls the node for a snapshot of the ring (the "picture") and draws it.
// Text from nodes and clients is never parsed as HTML.
"use strict";

const SVG = "http://www.w3.org/2000/svg";
const CENTRE = 200;
const RADIUS = 138;
const MEMBER = 27;
const PAST_MS = 300000; // the longest period that the charts show
const PAST_MS_LEAST = 60000;
const GAP_MS = 12000; // a longer gap between points breaks a chart's line
const MEAN_MS = 10000; // matches the node's window for rates and quantiles
const POLL_MS = 500; // the delay between a response and the next request
const SLOW_LAP_POLL_MS = 120; // replaces POLL_MS if the ring has a hop delay
const ANSWER_MS_MAX = 5000;
const CLOCK_SKEW_MS_MAX = 300000; // the same limit as in anel status

const at = (id) => document.getElementById(id);
const still = matchMedia("(prefers-reduced-motion: reduce)");
const points = [];
let shown = null; // the newest picture that was drawn
let latest = null; // the newest picture that was fetched
let paused = false;
let stepShown = null; // while paused: what is known about the round that is shown

// ---- formatting -----------------------------------------------------------------------------------------------

const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const number = (value) => (value == null ? "–" : whole.format(value));
function short(value) {
  if (value == null) return "–";
  return value >= 10 || Number.isInteger(value) ? number(value) : value.toFixed(value < 1 ? 2 : 1);
}
function time(ms) {
  if (ms == null) return "–";
  if (ms >= 1000) return (ms / 1000).toFixed(ms < 10000 ? 1 : 0) + " s";
  return (ms < 1 ? ms.toFixed(2) : ms < 10 ? ms.toFixed(1) : ms.toFixed(0)) + " ms";
}
function size(bytes) {
  const units = ["bytes", "KiB", "MiB", "GiB", "TiB"];
  let unit = 0;
  for (; bytes >= 1024 && unit < units.length - 1; ++unit) bytes /= 1024;
  return (unit === 0 ? number(bytes) : bytes.toFixed(1)) + " " + units[unit];
}
function span(ms) {
  const seconds = Math.floor(ms / 1000);
  const parts = [["d", 86400], ["h", 3600], ["m", 60], ["s", 1]];
  const first = parts.findIndex(([, length]) => seconds >= length);
  if (first < 0) return "0 s";
  let rest = seconds;
  return parts.slice(first, first + 2).map(([unit, length]) => {
    const amount = Math.floor(rest / length);
    rest -= amount * length;
    return amount + " " + unit;
  }).join(" ");
}
const count = (value, noun) => `${number(value)} ${noun}${value === 1 ? "" : "s"}`;
const nodes = (ids) => (ids.length === 1 ? "node " : "nodes ") + new Intl.ListFormat("en").format(ids.map(String));
const capitalized = (text) => text.charAt(0).toUpperCase() + text.slice(1);
const clock = (ms) => new Date(ms).toLocaleTimeString();
/// Decodes the JSON escapes of visible characters outside ASCII. Others could make a message look like something else.
const readable = (text) => text.replace(/\\\\|\\ud[89ab]\w\w\\ud[c-f]\w\w|\\u\w{4}/gi, (escape) => {
  const letter = /^(\\u[\da-fA-F]{4})+$/.test(escape) ? JSON.parse(`"${escape}"`) : "";
  return text.includes('"') && letter > "\x7f" && /^[\p{L}\p{M}\p{N}\p{P}\p{S}]$/u.test(letter) ? letter : escape;
});

function make(parent, tag, attributes, text) {
  const svg = tag === "svg" || parent.namespaceURI === SVG;
  const element = svg ? document.createElementNS(SVG, tag) : document.createElement(tag);
  for (const [name, value] of Object.entries(attributes || {})) element.setAttribute(name, value);
  if (text != null) element.textContent = text;
  parent.append(element);
  return element;
}
function put(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

// ---- ring state -----------------------------------------------------------------------------------------------

/// Returns the problems of a responding node. Any of them marks the ring as degraded.
function faultsOf({ status }, picture) {
  const skew = Math.abs(status.time_ms - picture.point.t);
  return [
    status.refuses_because && `not accepting messages: ${status.refuses_because}`,
    skew > CLOCK_SKEW_MS_MAX && `the clock differs from node ${picture.served_by}'s by ${span(skew)}`,
    ...(status.warnings || []),
  ].filter(Boolean);
}
/// Returns a node's configuration risks. As in anel status, they do not affect the ring's health.
function risksOf({ status }) {
  const open = "anyone on the network can write, because ANEL_ALLOW_ANONYMOUS is on; create a key with anel key new";
  return [status.open_to_network && open, status.power_cut_risk].filter(Boolean);
}
const hopDelayOf = (picture) => Math.max(0, ...picture.nodes.map((node) => node.status?.hop_delay_ms ?? 0));
const pollMs = () => (latest && hopDelayOf(latest) > 0 ? SLOW_LAP_POLL_MS : POLL_MS);
/// The ring as seen by the node in the newest epoch.
function ringOf(picture) {
  const all = picture.nodes.map((node) => node.id);
  const talking = picture.nodes.filter((node) => node.answers);
  const inRing = talking.filter((node) => node.status.state === "operational");
  const newest = inRing.reduce((best, node) => (best && best.status.epoch >= node.status.epoch ? best : node), null);
  const members = newest ? newest.status.members : [];
  const alive = members.filter((id) => talking.some((node) => node.id === id));
  const token = picture.token && newest && picture.token.epoch === newest.status.epoch ? picture.token : null;
  // Nodes respond at slightly different times, so several of them, or none, may claim the token. The ring and the
  // table both use the single position that is chosen here.
  const current = inRing.filter((node) => node.status.epoch === newest.status.epoch);
  const seenAt = current.find((node) => node.id === token?.seen_by) ?? current.find((node) => node.status.holder);
  return {
    all, members, alive, token,
    expected: Math.max(all.length, picture.nodes_expected),
    epoch: newest ? newest.status.epoch : null,
    gone: all.filter((id) => !alive.includes(id)),
    tokenAt: seenAt?.id ?? null,
    held: Boolean(seenAt?.status.holder || (seenAt?.status.hop_delay_ms && token?.open)),
    strict: (newest ?? talking[0])?.status.mode !== "fast",
    parked: Boolean(seenAt?.status.holder && seenAt.status.parked),
    degraded: talking.some((node) => faultsOf(node, picture).length > 0),
    serving: inRing.some((node) => node.status.taking_pushes),
  };
}
/// The ring as it was at a row of the diagram.
function ringAt(row, now) {
  const members = membersAt(row) ?? now.members;
  const all = [...new Set([...now.all, ...members])].sort((a, b) => a - b);
  const tokenAt = holderAt(row);
  return { all, members, alive: members, gone: all.filter((id) => !members.includes(id)), epoch: row.epoch,
           tokenAt, token: tokenAt == null ? null : row, held: true, strict: now.strict };
}
function healthOf(ring) {
  if (ring.members.length === 0) return ["bad", "no ring"];
  if (ring.alive.length < ring.expected) return ["warn", ring.alive.length + " of " + ring.expected + " nodes"];
  if (!ring.serving) return ["warn", "not serving"];
  return ring.degraded ? ["warn", "degraded"] : ["good", "healthy"];
}
function absenceOf(node, views) {
  const state = `Node ${node.id} ${node.answers ? "is running, but is not in the ring" : "is not responding"}.`;
  const last = views.findLastIndex((view) => view.members.includes(node.id));
  const dropped = last >= 0 && views[last + 1];
  return dropped ? `${state} At ${clock(dropped.wall_ms)}, ${dropped.why}.` : state;
}
/// One line for each missing node and each warning. A warning that several nodes report is listed once.
function warningsOf(ring, picture) {
  const lines = picture.nodes.filter((node) => ring.gone.includes(node.id)).map((node) => absenceOf(node, picture.views));
  if (ring.all.length < ring.expected) lines.push(`The ring has ${ring.alive.length} of ${ring.expected} expected nodes.`);
  const reporters = new Map();
  for (const node of picture.nodes.filter((one) => one.answers)) {
    for (const text of [...faultsOf(node, picture), ...risksOf(node)]) {
      reporters.set(text, [...(reporters.get(text) ?? []), node.id]);
    }
  }
  for (const [text, ids] of reporters) lines.push(`${capitalized(nodes(ids))}: ${text}`);
  return lines;
}

// ---- the ring -------------------------------------------------------------------------------------------------

const angleOf = (ring, id) => (ring.all.indexOf(id) / ring.all.length) * 2 * Math.PI - Math.PI / 2;
const placeAt = (angle, radius) => [CENTRE + radius * Math.cos(angle), CENTRE + radius * Math.sin(angle)];

function drawArcs(ring) {
  const arcs = at("arcs");
  arcs.replaceChildren();
  ring.members.forEach((id, index) => {
    const from = angleOf(ring, id);
    const next = ring.members[(index + 1) % ring.members.length];
    const arc = (angleOf(ring, next) - from + 4 * Math.PI) % (2 * Math.PI) || 2 * Math.PI - 0.001;
    const [x1, y1] = placeAt(from, RADIUS);
    const [x2, y2] = placeAt(from + arc, RADIUS);
    const large = arc > Math.PI ? 1 : 0;
    make(arcs, "path", { class: "arc", d: `M${x1} ${y1}A${RADIUS} ${RADIUS} 0 ${large} 1 ${x2} ${y2}` });
  });
}

function drawMember(ring, node, open) {
  const gone = ring.gone.includes(node.id);
  const [x, y] = placeAt(angleOf(ring, node.id), gone ? RADIUS + 20 : RADIUS);
  const kind = gone ? "gone" : ring.tokenAt === node.id ? "holder" : "in";
  const group = make(at("members"), "g", { class: "member " + kind, transform: `translate(${x} ${y})` });
  group.dataset.node = node.id;
  make(group, "circle", { class: "body", r: MEMBER });
  make(group, "text", { y: 0 }, String(node.id));
  const said = node.answers ? node.status.state : diagram.selected ? "out" : "down";
  make(group, "text", { y: 15, class: "small" }, gone ? (said === "operational" ? "alone" : said) : "");
  if (gone || !open) {
    if (!gone) group.children[1].setAttribute("y", 7);
    return;
  }
  group.children[1].setAttribute("y", 7);
  if (open.candidate === node.id) make(group, "circle", { class: "halo", r: MEMBER + 6 });
  if (open.votes.includes(node.id)) {
    make(group, "circle", { class: "badge_vote", cx: 21, cy: -21, r: 9 });
    make(group, "path", { class: "tick", d: "M17 -21l3 3l5 -6" });
  }
  const bid = open.bids.find((one) => one.node === node.id);
  if (bid) {
    make(group, "circle", { class: "badge_bid", cx: -21, cy: -21, r: 10 });
    make(group, "text", { class: "bid_text", x: -21, y: -17 }, bid.frames > 99 ? "99+" : String(bid.frames));
  }
}

function modeText(ring, picture) {
  const delay = hopDelayOf(picture);
  const pace = delay > 0 ? `slowed to ${time(delay)} a hop` : picture.point.hops > 0 && `${short(picture.point.hops)} hops per second`;
  const modes = new Set(picture.nodes.flatMap(({ status }) => status?.configured_mode ?? []));
  return [ring.strict ? "strict mode" : "fast mode", modes.size > 1 && "because not every node has the same ANEL_MODE", pace]
    .filter(Boolean).join(", ");
}
function totalsText(picture) {
  const most = (key) => Math.max(0, ...picture.nodes.map((node) => node.status?.[key] ?? 0));
  return `${count(most("sequence"), "message")}, ${count(most("round"), "round")}`;
}
/// Describes the drawing for screen readers.
function ringText(ring) {
  const where = ring.parked ? "is parked" : ring.held ? "is" : "was last seen";
  return [ring.members.length > 0 ? `A ring of ${nodes(ring.alive)}.` : "There is no ring, so no messages are accepted.",
          ring.gone.length > 0 && `Missing: ${nodes(ring.gone)}.`,
          ring.tokenAt != null && `The token ${where} at node ${ring.tokenAt}.`].filter(Boolean).join(" ");
}

/// Lists each node's bid and vote. Every node always has a row, so the layout stays stable.
function drawBallots(ring, open) {
  at("vote").hidden = !ring.strict;
  at("ballots").replaceChildren();
  for (const id of ring.all) {
    const bid = open?.bids.find((one) => one.node === id);
    const stands = open?.candidate === id;
    const row = make(at("ballots"), "tr", { class: stands ? "candidate" : ring.gone.includes(id) ? "gone" : "" });
    make(row, "th", { scope: "row" }, String(id));
    const vote = stands ? "candidate" : open?.votes.includes(id) ? `for node ${open.candidate}` : "–";
    for (const text of [number(bid?.frames), bid?.earliest ?? "–", vote]) make(row, "td", {}, text);
  }
}

function drawRing(ring, allNodes, subtitle) {
  const open = ring.token && !ring.parked ? ring.token.open : null;
  drawArcs(ring);
  drawBallots(ring, open);
  at("members").replaceChildren();
  for (const node of allNodes) drawMember(ring, node, open);
  put(at("centre_1"), ring.epoch == null ? "no ring" : "epoch " + number(ring.epoch));
  put(at("centre_2"), subtitle);
  put(at("picture_text"), ringText(ring));
  drawToken(ring);
}

function drawToken(ring) {
  const [x, y] = placeAt(angleOf(ring, ring.tokenAt), RADIUS - MEMBER - 14);
  for (const id of ["token", "token_glow"]) {
    at(id).toggleAttribute("hidden", ring.tokenAt == null);
    at(id).setAttribute("cx", x);
    at(id).setAttribute("cy", y);
  }
}
/// Lights up, in order, the links that the token has crossed since the previous picture, up to one lap.
function drawTrail(ring, before) {
  if (still.matches || ring.tokenAt == null || !ring.token || before?.epoch !== ring.token.epoch) return;
  const arcs = [...at("arcs").children];
  const hops = Math.min(ring.token.hop - before.hop, arcs.length);
  const step = (0.9 * pollMs()) / (hops + 2); // the animation ends before the next picture is drawn
  for (let hop = 0; hop < hops; ++hop) {
    const arc = arcs.at(ring.members.indexOf(ring.tokenAt) - hops + hop);
    arc?.animate([{ offset: 0.3, stroke: "var(--token)", strokeWidth: 5 }], { delay: hop * step, duration: 3 * step });
  }
}

// ---- one round ------------------------------------------------------------------------------------------------

function drawRound(ring, title, round) {
  put(at("last_name"), title);
  const key = JSON.stringify(round);
  if (at("last").dataset.key === key) return; // redrawing would clear a selection
  at("last").dataset.key = key;
  at("last_none").hidden = Boolean(round);
  at("last_steps").hidden = !round;
  put(at("last_number"), round ? `round ${number(round.round)}` : "");
  if (!round) return;

  put(at("last_collected"), `1. The token collected ${count(round.count, "message")}`);
  at("last_bids").replaceChildren();
  for (const bid of round.bids) make(at("last_bids"), "li", {}, `Node ${bid.node} added ${count(bid.count, "message")}`);

  const role = ring.strict ? "the winner of the vote" : "the holder at the time";
  const writer = round.writer == null ? capitalized(role) : `Node ${round.writer}, ${role},`;
  put(at("last_writer"), `2. ${writer} ${round.count === 1 ? "wrote it" : "sorted them by timestamp and wrote them"}`);
  const hasTimestamps = round.messages.some((message) => "timestamp" in message); // the classic format omits them
  at("last_timestamp").hidden = !hasTimestamps;
  at("last_messages").replaceChildren();
  for (const message of round.messages) {
    const row = make(at("last_messages"), "tr");
    make(row, "th", { scope: "row" }, number(message.sequence));
    make(row, "td", {}, `node ${message.node}`);
    if (hasTimestamps) make(row, "td", { class: "timestamp" }, message.timestamp);
    make(row, "td", { class: "text" in message ? "payload" : "payload quiet" }, readable(message.text ?? "(hidden)"));
  }
  const omitted = round.count - round.messages.length;
  put(at("last_more"), omitted > 0 ? `and ${number(omitted)} more` : "");
}

// ---- charts ---------------------------------------------------------------------------------------------------

const compact = new Intl.NumberFormat("en", { notation: "compact" });
// `text` formats a measured value, and `tick` formats an axis label. `least` is the minimum range of the axis.
const AMOUNT = { text: short, tick: compact.format, least: 4 };
const TIME = { text: time, tick: (ms) => (ms >= 1000 ? ms / 1000 + " s" : ms + " ms"), least: 1 };
const CHARTS = [
  { title: "Messages per second", keys: ["messages"], ...AMOUNT },
  { title: "Ack latency (p50, p99)", keys: ["ack_p50", "ack_p99"], ...TIME },
  { title: "Token lap time", keys: ["lap"], ...TIME },
  { title: "Journal fsync time", keys: ["fsync"], ...TIME },
  { title: "Queued messages (average)", keys: ["queue_mean"], ...AMOUNT },
];
function makeAxis(figure, name) {
  const axis = make(figure, "div", { class: name, "aria-hidden": "true" });
  return [0, 1, 2].map(() => make(axis, "span"));
}
function makeCharts() {
  for (const chart of CHARTS) {
    const figure = make(at("charts"), "figure", { class: "chart" });
    const caption = make(figure, "figcaption");
    make(caption, "span", {}, chart.title);
    chart.value = make(caption, "span", { class: "value" });
    chart.yLabels = makeAxis(figure, "y_axis");
    chart.svg = make(figure, "svg", { viewBox: "0 0 300 60", preserveAspectRatio: "none", role: "img" });
    make(chart.svg, "path", { class: "grid", d: "M0 0H300V60M0 30H300M150 0V60" });
    make(chart.svg, "path", { class: "axes", d: "M0 0V60H300" });
    chart.lines = chart.keys.map((_, index) => make(chart.svg, "path", { class: "line_" + (index + 1) }));
    chart.xLabels = makeAxis(figure, "x_axis");
  }
}
/// Rounds an axis maximum up so that both it and its midpoint are round numbers.
function niceTop(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 4, 6, 8, 10].map((step) => step * power).find((step) => step >= value);
}
function pathOf(key, now, top, past) {
  let path = "";
  let before = null;
  for (const point of points) {
    if (point[key] == null) continue;
    const x = (300 * (1 - (now - point.t) / past)).toFixed(1);
    const y = (60 - 60 * Math.min(point[key] / top, 1)).toFixed(1);
    path += before != null && point.t - before < GAP_MS ? `L${x} ${y}` : `M${x} ${y}h0.01`;
    before = point.t;
  }
  return path;
}
function drawCharts() {
  const now = points.length > 0 ? points[points.length - 1].t : Date.now();
  const known = points.length > 0 ? now - points[0].t : 0;
  const past = Math.min(Math.max(60000 * Math.ceil(known / 60000), PAST_MS_LEAST), PAST_MS);
  const ago = (ms) => (ms % 60000 === 0 ? ms / 60000 + " min ago" : ms / 1000 + " s ago");
  for (const chart of CHARTS) {
    const values = points.flatMap((point) => chart.keys.map((key) => point[key])).filter((value) => value != null);
    const top = niceTop(Math.max(chart.least, ...values));
    [chart.tick(top), chart.tick(top / 2), "0"].forEach((text, index) => put(chart.yLabels[index], text));
    [ago(past), ago(past / 2), "now"].forEach((text, index) => put(chart.xLabels[index], text));
    const current = chart.keys.map((key) => {
      const last = points.findLast((point) => point[key] != null && now - point.t < GAP_MS);
      return chart.text(last ? last[key] : null);
    });
    if (chart.value.textContent !== current.join(" · ")) {
      chart.value.replaceChildren();
      current.forEach((text, index) => {
        if (index > 0) chart.value.append(" · ");
        make(chart.value, "span", chart.keys.length > 1 ? { class: index ? "second" : "first" } : {}, text);
      });
    }
    const most = values.length > 0 ? chart.text(Math.max(...values)) : "–";
    chart.svg.setAttribute("aria-label", `${chart.title}: now ${current.join(" and ")}, peak ${most}`);
    chart.lines.forEach((line, index) => line.setAttribute("d", pathOf(chart.keys[index], now, top, past)));
  }
}
function keepPoint(point) {
  points.push(point);
  // Each round empties the queue, so the raw values would form a sawtooth.
  const recent = points.filter((one) => point.t - one.t < MEAN_MS);
  point.queue_mean = recent.reduce((sum, one) => sum + one.queue, 0) / recent.length;
  while (points.length > 0 && point.t - points[0].t > PAST_MS) points.shift();
}

// ---- tables and texts -----------------------------------------------------------------------------------------

function drawNodes(ring, picture) {
  const rows = picture.nodes.map((node) => {
    const row = document.createElement("tr");
    row.className = ring.gone.includes(node.id) ? "gone" : "";
    row.dataset.node = node.id;
    make(row, "th", { scope: "row" }, String(node.id));
    if (!node.answers) {
      make(row, "td", {}, "not responding");
      make(row, "td", { colspan: 9 });
      return row;
    }
    const status = node.status;
    make(row, "td", {}, status.state + (status.refuses_because ? ", not accepting messages" : ""));
    make(row, "td", {}, node.id !== ring.tokenAt ? "" : ring.parked ? "parked here" : ring.held ? "here" : "last seen here");
    for (const text of [number(status.epoch), number(status.round), number(status.durable_round),
      number(status.pending_messages), number(node.acks), number(node.rejects + node.busys), number(status.clients),
      span(status.uptime_ms)]) {
      make(row, "td", { class: "number" }, text);
    }
    return row;
  });
  at("nodes").tBodies[0].replaceChildren(...rows);
}
/// Nodes that share a data folder report the same readers. In a multi-machine ring, each node has its own.
function drawReaders(picture) {
  const rows = new Map();
  for (const node of picture.nodes.filter((one) => one.answers)) {
    const where = "copies" in node.status ? "node " + node.id : "data folder";
    for (const reader of node.status.readers || []) {
      const row = document.createElement("tr");
      make(row, "th", { scope: "row" }, reader.name);
      make(row, "td", {}, where);
      for (const value of [reader.sequence, reader.behind]) make(row, "td", { class: "number" }, number(value));
      rows.set(reader.name + " " + where, row);
    }
  }
  at("named").hidden = rows.size === 0;
  at("readers").tBodies[0].replaceChildren(...rows.values());
}
/// @param lines  lines of the file, or undefined if the text of messages is hidden
/// @param note  a sentence to show below them, if any
function drawOutput(file, subtitle, lines, note) {
  put(at("output_name"), file);
  put(at("output_bytes"), subtitle);
  const box = at("output");
  box.hidden = !lines;
  at("output_hidden").hidden = !box.hidden;
  if (box.hidden) return;
  const text = [...lines, note].join("\n");
  if (box.dataset.text === text) return;
  box.dataset.text = text;
  const atEnd = box.scrollTop + box.clientHeight >= box.scrollHeight - 20;
  box.replaceChildren();
  for (const line of lines) {
    const separator = /^#+$/.test(line);
    make(box, "span", separator ? { class: "separator" } : {}, line);
  }
  if (note) make(box, "span", { class: "quiet" }, note);
  if (atEnd) box.scrollTop = box.scrollHeight;
}
function whyOutputIsEmpty({ last_round, nodes }) {
  if (last_round && last_round.file !== "output.txt") return `Earlier messages are in rotated files, up to ${last_round.file}.`;
  return nodes.some((node) => node.status?.sequence > 0) ? "This file has no messages." : "No messages yet.";
}
function drawWarnings(lines) {
  const box = at("warnings");
  if (box.textContent === lines.join("")) return; // redrawing would clear a selection
  at("warned").hidden = lines.length === 0;
  box.replaceChildren();
  for (const line of lines) make(box, "li", {}, line);
}
function draw(picture) {
  const ring = ringOf(picture);
  const before = shown?.ring.token;
  shown = { ring, picture };
  put(at("served"), `as seen from node ${picture.served_by}`);
  put(at("version"), `Anel ${picture.version}`);
  drawWarnings(warningsOf(ring, picture));
  put(at("mode"), modeText(ring, picture));
  drawRing(ring, picture.nodes, totalsText(picture));
  drawTrail(ring, before);
  drawRound(ring, "Last complete round", picture.last_round);
  drawCharts();
  drawNodes(ring, picture);
  drawReaders(picture);
  const own = picture.nodes.find((node) => node.id === picture.served_by && node.answers);
  put(at("settings"), own?.status.settings.summary ?? "");
  const { bytes, lines } = picture.output;
  drawOutput("output.txt", size(bytes), lines, lines?.length === 0 ? whyOutputIsEmpty(picture) : "");
}

// ---- stepping -------------------------------------------------------------------------------------------------

/// Pauses the page at a row of the diagram, or resumes it if the row is null.
function pauseAt(row) {
  paused = Boolean(row);
  put(at("pause"), paused ? "Resume" : "Pause");
  at("pause").classList.toggle("paused", paused);
  stepShown = null;
  for (const label of document.querySelectorAll(".age")) {
    put(label, paused ? `paused, as of ${clock(shown.picture.point.t)}` : "");
    label.closest("section").classList.toggle("old", paused);
  }
  selectRow(row);
}
/// Pauses the page, and draws the ring and the ballots as they were at this row of the diagram.
function stepTo(row) {
  if (!row) return;
  pauseAt(row);
  const ring = ringAt(row, shown.ring);
  drawRing(ring, ring.all.map((id) => ({ id })), row.hop > 0 ? `paused at hop ${number(row.hop)}` : "paused");
  drawRoundOf(row, ring);
}
/// Shows the round that belongs to a row of the diagram, and its lines in the output, unless they are already shown.
async function drawRoundOf(row, ring) {
  const write = writeOf(row);
  const isOpen = isOpenVote(row);
  const known = `${row.key} ${write?.key} ${isOpen}`;
  if (stepShown === known) return;
  stepShown = known;
  const subtitle = write ? `lines of round ${number(write.round)}` : "";
  const show = (round, note) => {
    drawRound(ring, "Round of this step", round && { ...round, writer: write.node });
    drawOutput(round?.file ?? "output.txt", subtitle, round ? round.lines : [], note);
  };
  if (isOpen) return show(null, "This vote has not ended yet.");
  if (!write) return show(null, "This page has no record of a round that belongs to this step.");
  if (!write.first) return show(null, "That round has no messages.");
  if (at("output_bytes").textContent !== subtitle) show(null, "Loading…");
  const round = await fetchRound(write);
  if (stepShown !== known) return;
  if (!round) stepShown = null; // the next picture tries again, because the round may not be durable yet
  const omitted = round?.lines ? round.line_count - round.lines.length : 0;
  show(round, !round ? "This node cannot read that round." : omitted > 0 ? `and ${count(omitted, "more line")}` : "");
}
/// Returns null if this node does not have the round, as a replica may not.
async function fetchRound(write) {
  const round = await fetchWithToken(`round/${write.first}`, AbortSignal.timeout(ANSWER_MS_MAX))
    .then((answer) => answer.json()).catch(() => null);
  return round?.round === write.round ? round : null;
}
function listenForSteps() {
  at("pause").addEventListener("click", () => (paused ? pauseAt(null) : stepTo(rowBeside(-1))));
  at("back").addEventListener("click", () => stepTo(rowBeside(-1)));
  at("forward").addEventListener("click", () => stepTo(rowBeside(1)));
  at("epoch_back").addEventListener("click", () => stepTo(rowBeside(-1, (row) => row.kind === "epoch")));
  // Live rows move between the press and the release of a button, so the press already pauses the page.
  const rowOf = ({ target }) => diagram.rows.find((row) => row.key === target.closest("li")?.dataset.key);
  for (const type of ["mousedown", "click"]) at("hops").addEventListener(type, (event) => stepTo(rowOf(event)));
  document.addEventListener("keydown", (event) => {
    if (event.altKey || event.ctrlKey || event.metaKey || event.shiftKey || event.target.closest?.(".scroll")) return;
    // Elsewhere, the up and down keys scroll the page.
    const vertical = at("diagram").contains(event.target) ? { ArrowUp: -1, ArrowDown: 1 } : {};
    const direction = { ArrowLeft: -1, ArrowRight: 1, ...vertical }[event.key];
    if (!direction) return;
    event.preventDefault();
    stepTo(rowBeside(direction));
  });
}

// ---- polling --------------------------------------------------------------------------------------------------

/// Shows the health in the header and in the tab's title. With a `problem`, the rest of the page is marked as stale.
function showHealth([kind, word], problem = "") {
  at("health").className = "pill " + kind;
  put(at("health"), word);
  document.title = `Anel: ${word}`;
  const age = shown ? ` The data below is from ${clock(shown.picture.point.t)}.` : "";
  put(at("notice"), problem && problem + age);
  at("notice").hidden = !problem;
  document.body.classList.toggle("stale", Boolean(problem));
}
/// Fetches a snapshot of the ring. On failure, shows the error and returns null.
async function fetchPicture() {
  try {
    const answer = await fetchWithToken("picture", AbortSignal.timeout(ANSWER_MS_MAX));
    if (answer.ok) return await answer.json();
    showHealth(["bad", "unavailable"], `HTTP ${answer.status}: ${(await answer.text()).trim().replace(/\.$/, "")}.`);
  } catch (error) {
    showHealth(["bad", "unreachable"], `Cannot reach ${latest ? "node " + latest.served_by : "the node"}; still trying.`);
    await goToAnotherNode(latest, linkWithToken);
  }
  return null;
}
async function poll() {
  // Keep polling in a background tab, so that the title stays current.
  const picture = await fetchPicture();
  setTimeout(poll, document.hidden ? POLL_MS : pollMs());
  if (!picture) return;
  latest = picture;
  const ring = ringOf(picture);
  showHealth(healthOf(ring)); // even while paused
  if (points.length === 0 || Math.abs(picture.point.t - points.at(-1).t) >= POLL_MS) keepPoint(picture.point);
  if (!paused) draw(picture);
  collectEvents(picture, ring.strict, paused);
  drawDiagram(paused);
  if (paused) drawRoundOf(diagram.selected, ringAt(diagram.selected, shown.ring));
}

listenForSteps();
makeCharts();
poll();

// The space-time diagram of the token: a lane for each node, and a row for each hop, write and change of membership.
// Each node reports its own recent events. They are ordered by epoch, hop and round, and never by a clock.
// This file uses the formatting helpers of page.js.
"use strict";

const EVENTS_KEPT = 900; // about a minute at the demo's pace
const EVENTS_KEPT_PAUSED = 2 * EVENTS_KEPT;
const VIEWS_KEPT = 50;
const FIRST_HOP = 1; // the number of a new token, before it is first forwarded

const diagram = {
  ledger: null,
  events: new Map(), // by key
  views: new Map(), // by epoch
  rows: [], // oldest first, including those that are folded
  opened: new Set(), // the keys of the rows that were selected since the page was paused; their folds are open
  items: new Map(), // the element of each row, by everything that it shows
  scrolledTo: 0,
  selected: null, // a row, or null while the page follows the ring
};

// ---- sentences ------------------------------------------------------------------------------------------------

const byTimestamp = (a, b) => Number(BigInt(a.earliest) - BigInt(b.earliest)) || a.node - b.node;
function whyBetter(winner, loser) {
  return winner.earliest === loser.earliest ? `both have ${winner.earliest}, and the lower id wins`
                                            : `${winner.earliest} is earlier than ${loser.earliest}`;
}
function hopText({ node, open, round, strict }) {
  if (!open) return round > 0 ? `passes on the result of round ${number(round)}` : "passes the token on";
  const bids = open.bids.filter((bid) => bid.earliest).sort(byTimestamp);
  const own = bids.find((bid) => bid.node === node);
  if (open.candidate === node) {
    if (!own || !strict) return "opens a round, and stands as its candidate";
    const rival = bids.find((bid) => bid !== own);
    return rival ? `becomes the candidate: ${whyBetter(own, rival)}` : `stands as the candidate, with ${own.earliest}`;
  }
  const vote = `votes for node ${open.candidate}`;
  if (!own) return `${vote}, and adds no message`;
  if (!strict) return `adds its messages, and ${vote}`;
  const best = bids.find((bid) => bid.node === open.candidate);
  return `${vote}: ${best && byTimestamp(best, own) < 0 ? whyBetter(best, own) : "a full token takes no new candidate"}`;
}
function writeText({ open, round, messages, strict }) {
  const what = messages > 0 ? `${count(messages, "message")} as round ${number(round)}` : `round ${number(round)}, without messages`;
  return `${strict && open ? "wins the vote, and " : ""}writes ${what}`;
}
// For each kind of row: the mark in its node's lane, which is the node's id by default, and its sentence.
const KINDS = {
  hop: { text: (row) => `Node ${row.node} ${hopText(row)}` },
  write: { text: (row) => `Node ${row.node} ${writeText(row)}` },
  fenced: { mark: "!", text: (row) => `Node ${row.node} is fenced: it cannot write with the old token of epoch ${row.epoch}` },
  left: { mark: "–", text: (row) => `Node ${row.node} leaves the ring` },
  died: { mark: "×", text: (row) => `Node ${row.node} is dead: it was killed, or it crashed` },
  silent: { mark: "‖", text: (row) => `Node ${row.node} is frozen or cut off: it does not respond` },
  lost: { mark: "?", text: (row) => `Node ${row.node} does not respond` },
  epoch: { text: (row) => `Epoch ${row.epoch} begins with a new token at ${clock(row.wall_ms)}: ${row.why}` },
  fold: { mark: "+", text: (row) => `${count(row.hops.length, "hop")} ${row.what}` },
  missed: { text: (row) => `This page has no record of ${row.what}` },
};
const sentenceOf = (row) => KINDS[row.kind].text(row);

// ---- rows -----------------------------------------------------------------------------------------------------

const inOrder = (a, b) => a.place[0] - b.place[0] || a.place[1] - b.place[1] || a.place[2] - b.place[2];
const viewsInOrder = () => [...diagram.views.values()].sort((a, b) => a.epoch - b.epoch);

/// Adds a picture's events and views. A paused page keeps the old events, so it stops collecting when it is full.
function collectEvents(picture, strict, isPaused) {
  const { events, views } = diagram;
  const own = picture.nodes.find((node) => node.id === picture.served_by)?.status;
  if (own && own.ledger !== diagram.ledger) { // a new ledger counts its epochs from 1 again
    if (isPaused) return;
    diagram.ledger = own.ledger;
    events.clear();
    views.clear();
  }
  for (const event of events.values()) event.isNew = false;
  if (isPaused && events.size >= EVENTS_KEPT_PAUSED) return;
  for (const view of picture.views) views.set(view.epoch, { ...view, isReplicated: "copies" in (own ?? {}) });
  for (const event of picture.nodes.flatMap((node) => node.events ?? [])) {
    const place = [event.epoch, event.hop, event.kind === "write" ? event.round : 0];
    const key = `${event.kind} ${place}`;
    if (!events.has(key)) events.set(key, { ...event, key, place, strict, isNew: true });
  }
  if (isPaused) return;
  for (const event of [...events.values()].sort(inOrder).slice(0, -EVENTS_KEPT)) events.delete(event.key);
  for (const view of viewsInOrder().slice(0, -VIEWS_KEPT)) views.delete(view.epoch);
}

/// The rows for the start of an epoch, and for the members that were lost before it.
function rowsOfView(view, before) {
  const { epoch, coordinator, why, wall_ms } = view;
  // A node that was away reports departures that are already shown.
  const departures = view.departures.filter(({ node }) => !before || before.members.includes(node));
  return [
    // From another machine, a dead node and a frozen one look the same.
    ...departures.map(({ node, kind }) => ({ key: `gone ${epoch} ${node}`, place: [epoch, -2, node], epoch, node,
                                             kind: view.isReplicated && kind !== "left" ? "lost" : kind })),
    { key: `epoch ${epoch}`, place: [epoch, -1, 0], epoch, node: coordinator, kind: "epoch", why, wall_ms },
  ];
}
/// A write is fenced after its epoch has ended, so it is shown just before its node joins another one.
function placed(event, views) {
  if (event.kind !== "fenced") return event;
  const next = views.find((view) => view.epoch > event.epoch && view.members.includes(event.node));
  return { ...event, place: [next?.epoch ?? Number.MAX_SAFE_INTEGER, -3, event.node] };
}
/// Describes what is missing between two adjacent rows, or returns null.
function gapBetween(before, row) {
  if (!before || !["hop", "write"].includes(row.kind)) return null;
  const last = before.epoch === row.epoch ? before.hop ?? FIRST_HOP : FIRST_HOP;
  const hops = row.hop - last - (row.kind === "hop" ? 1 : 0); // a write has the number of the hop that led to it
  if (hops > 0) return count(hops, "hop");
  const rounds = before.kind === "write" && row.kind === "write" ? row.round - before.round - 1 : 0;
  return rounds > 0 ? count(rounds, "round") : null;
}
function diagramRows() {
  const views = viewsInOrder();
  const known = [...views.flatMap((view, index) => rowsOfView(view, views[index - 1])),
                 ...[...diagram.events.values()].map((event) => placed(event, views))].sort(inOrder);
  const settled = known.findLastIndex((row) => row.isNew === false);
  const rows = [];
  for (const [index, row] of known.entries()) {
    const what = gapBetween(rows.at(-1), row);
    if (what && index > settled) break; // nodes respond at different moments, so the next picture may fill this gap
    if (what) rows.push({ key: "before " + row.key, kind: "missed", epoch: row.epoch, what });
    rows.push(row);
  }
  return rows;
}
const hasMessages = (hop) => Boolean(hop.open?.bids.some((bid) => bid.earliest));
/// Describes a hop that is not part of a vote on messages, or returns null for any other row.
function routineOf(row) {
  if (row.kind !== "hop" || hasMessages(row)) return null;
  return !row.open && row.round > 0 ? `pass on the result of round ${number(row.round)}` : "without messages";
}
/// Replaces each run of routine hops with one row, unless the user has opened it. That row has the key of its first hop.
function folded(rows) {
  const runs = [];
  for (const row of rows) {
    const what = routineOf(row);
    if (what && what === runs.at(-1)?.what) runs.at(-1).hops.push(row);
    else runs.push({ what, hops: [row] });
  }
  return runs.flatMap(({ what, hops }) => {
    if (hops.length === 1 || hops.some((hop) => diagram.opened.has(hop.key))) return hops;
    return { kind: "fold", key: hops[0].key, epoch: hops[0].epoch, node: hops.at(-1).node, what, hops };
  });
}
/// The node that had the token at this row, or null. For a fold, it is the node of the last hop.
const holderAt = (row) => (["hop", "write", "epoch", "fold"].includes(row?.kind) ? row.node : null);
/// The first row from this one on that is no hop. Undefined while the token is still on its way.
const endOfHops = (row) => diagram.rows.slice(diagram.rows.findIndex((one) => one.key === row.key)).find((one) => one.kind !== "hop");
const isOpenVote = (row) => row.kind === "hop" && hasMessages(row) && !endOfHops(row);
/// The write that ends the vote of this row, or else the last write up to this row. Undefined if the page has not seen it.
function writeOf(row) {
  const isWrite = (one) => one?.kind === "write";
  if (isWrite(row)) return row;
  // After a gap, the next write may belong to a later vote.
  if (row.kind === "hop" && hasMessages(row)) return isWrite(endOfHops(row)) ? endOfHops(row) : undefined;
  if (row.kind === "hop" && row.round > 0) return diagram.rows.findLast((one) => isWrite(one) && one.round === row.round);
  const end = diagram.rows.findIndex((one) => one.key === row.key) + 1;
  const begin = diagram.rows.slice(0, end).findLastIndex(isWrite);
  const last = diagram.rows[begin];
  // A gap may hide a later write, and so may a node that stopped reporting. The number of the next round can rule that out.
  const hasGap = diagram.rows.slice(begin, end).some((one) => ["missed", "left", "died", "silent", "lost"].includes(one.kind));
  return !hasGap || diagram.rows.slice(end).find(isWrite)?.round === last?.round + 1 ? last : undefined;
}
/// The members at this row, or undefined if the page does not know them.
function membersAt(row) {
  if (row.kind !== "fenced") return diagram.views.get(row.epoch)?.members;
  return viewsInOrder().findLast((view) => view.epoch < row.place[0])?.members;
}

// ---- drawing --------------------------------------------------------------------------------------------------

/// A line between two rows is drawn in halves, which meet at their border, so that rows can have any height.
/// @param from, to  the nodes that have the token in the rows above and below, or null if there is no line
function makeRow(row, lanes, members, from, to) {
  const isIdle = row.kind === "hop" ? !hasMessages(row) : row.kind === "fold" || (row.kind === "write" && row.messages === 0);
  const item = make(document.createDocumentFragment(), "li", { class: row.kind + (isIdle ? " idle" : "") });
  item.dataset.key = row.key;
  if (row.kind === "fold") item.title = "Click to show these hops";
  const svg = make(make(item, "span", { class: "lanes", "aria-hidden": "true" }), "svg");
  const x = (one, other = one) => (50 * (lanes.indexOf(one) + lanes.indexOf(other) + 1)) / lanes.length + "%";
  for (const id of members) make(svg, "line", { class: "lane", x1: x(id), x2: x(id), y2: "100%" });
  for (const [other, y2] of [[from, 0], [to, "100%"]]) {
    if (other != null) make(svg, "line", { class: "path", x1: x(row.node), y1: "50%", x2: x(row.node, other), y2 });
  }
  if (row.node != null) {
    make(svg, "circle", { cx: x(row.node), cy: "50%", r: 9 });
    make(svg, "text", { x: x(row.node), y: "50%" }, KINDS[row.kind].mark ?? String(row.node));
  }
  make(item, "span", { class: "sentence" }, sentenceOf(row));
  return item;
}
/// Brings the list up to date, and leaves the rows that have not changed in place.
function drawDiagram(isPaused) {
  const list = at("hops");
  diagram.rows = diagramRows();
  const rows = folded(diagram.rows);
  const ids = [...viewsInOrder().flatMap((view) => view.members), ...diagram.rows.flatMap((row) => row.node ?? [])];
  const lanes = [...new Set(ids)].sort((a, b) => a - b);
  const areLinked = (a, b) => holderAt(a) != null && holderAt(b) != null && a.epoch === b.epoch;
  const items = new Map(rows.map((row, index) => {
    const [from, to] = [rows[index - 1], rows[index + 1]].map((other) => (areLinked(row, other) ? other.node : null));
    const look = [row.key, row.kind, row.what, row.hops?.length, row.why, from, to, lanes].join();
    return [look, diagram.items.get(look) ?? makeRow(row, lanes, membersAt(row) ?? lanes, from, to)];
  }));
  // The list may have been resized since we scrolled it, so its present end does not show whether the user has scrolled up.
  const wasAtEnd = list.scrollTop + 40 >= Math.min(diagram.scrolledTo, list.scrollHeight - list.clientHeight);
  for (const [look, item] of diagram.items) if (!items.has(look)) item.remove();
  let next = list.firstChild;
  for (const item of items.values()) {
    if (item === next) next = next.nextSibling;
    else list.insertBefore(item, next);
  }
  diagram.items = items;
  list.style.setProperty("--lanes", lanes.length);
  markSelected();
  if (wasAtEnd && !isPaused) scrollToEnd();
}
function scrollToEnd() {
  at("hops").scrollTop = at("hops").scrollHeight;
  diagram.scrolledTo = at("hops").scrollTop;
}
function markSelected() {
  const item = diagram.selected && at("hops").querySelector(`[data-key="${diagram.selected.key}"]`);
  at("hops").querySelector("[aria-current]")?.removeAttribute("aria-current");
  item?.setAttribute("aria-current", "step");
  return item;
}
/// Selects a row and opens its fold, or selects none and closes all folds. Scrolls the list, but not the page, to that row
/// or to the end.
function selectRow(row) {
  diagram.selected = row;
  if (row) diagram.opened.add(row.key);
  else diagram.opened.clear();
  drawDiagram(Boolean(row));
  put(at("step_text"), row ? sentenceOf(row) : "");
  const list = at("hops");
  const item = markSelected();
  if (!item) return scrollToEnd();
  const margin = list.clientHeight / 4;
  const least = item.offsetTop + item.offsetHeight + margin - list.clientHeight;
  list.scrollTop = Math.min(Math.max(list.scrollTop, least), item.offsetTop - margin);
}
/// The nearest wanted row before (-1) or after (1) the selected one. Without a selection, that is the newest.
function rowBeside(direction, isWanted = (row) => row.kind !== "missed") {
  const { rows, selected } = diagram;
  const index = rows.findIndex((row) => row.key === selected?.key);
  if (index < 0) return rows.findLast(isWanted);
  return direction < 0 ? rows.slice(0, index).findLast(isWanted) : rows.slice(index + 1).find(isWanted);
}

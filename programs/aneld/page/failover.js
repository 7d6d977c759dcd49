// Moves the tab to another node's page when its own node stops responding.
"use strict";
/* exported goToAnotherNode */

const PROBE_MS = 500;
const PROOF_MS_MAX = 5000;

/** @typedef {{id: number, answers: boolean, status: {http_port?: number}}} PictureNode */

/**
 * Works only for nodes on this machine. The port is derived from the difference between the nodes' HTTP ports. In
 * containers, all nodes use the same internal port, so the difference between their ids is used instead.
 * @param {{served_by: number, nodes: PictureNode[]} | null} picture  the last snapshot of the ring
 * @param {(page: URL, signal: AbortSignal) => Promise<string>} linkTo  returns the link with which to open that page
 */
async function goToAnotherNode(picture, linkTo) {
  const all = picture?.nodes.filter((node) => node.answers && node.status.http_port) ?? [];
  const own = all.find((node) => node.id === picture?.served_by);
  const isBehindProxy = location.pathname.lastIndexOf("/") > 0;
  if (!own || isBehindProxy || !["127.0.0.1", "localhost"].includes(location.hostname)) return;
  const others = all.filter((node) => node !== own).sort((a, b) => Math.abs(a.id - own.id) - Math.abs(b.id - own.id));
  for (const node of others) {
    const distance = Number(node.status.http_port) - Number(own.status.http_port) || node.id - own.id;
    const page = new URL(location.href);
    page.port = String(Number(location.port) + distance);
    const probe = fetch(new URL("healthz", page), { mode: "no-cors", signal: AbortSignal.timeout(PROBE_MS) });
    if (!(await probe.then(() => true, () => false))) continue;
    page.hash = "";
    location.replace(await linkTo(page, AbortSignal.timeout(PROOF_MS_MAX)));
    return;
  }
}

// Keeps the search token, which shows the text of messages. A cookie would reach every port of the host, so the token
// stays in this tab's session storage, and travels in a header.
"use strict";
/* exported fetchWithToken, linkWithToken */

const TOKEN_KEY = "anel " + new URL(".", location.href).pathname; // a proxy may serve several rings from one origin
const OTHER_TABS_MS = 250;
const tabs = new BroadcastChannel(TOKEN_KEY);
/** @type {string | null} */
let searchToken = null;
let isRefused = false; // the node does not accept `searchToken`

/** @param {string | null} token */
function keepToken(token) {
  try {
    searchToken = token;
    if (token) sessionStorage.setItem(TOKEN_KEY, token);
    else searchToken = sessionStorage.getItem(TOKEN_KEY);
  } catch {
    // The browser forbids storage, so the token lasts only as long as this page.
  }
}
/**
 * Keeps a token that arrives after the page has loaded, and lets the page repeat its request.
 * @param {string | null} token
 */
function receiveToken(token) {
  keepToken(token);
  isRefused = false;
  if (token) dispatchEvent(new Event("token"));
}
/** A link arrives with the token in its fragment, which must not stay in the address bar. */
function takeTokenOfLink() {
  const token = location.hash.match(/^#token=(.+)/)?.[1] ?? null;
  if (token) history.replaceState(null, "", location.pathname + location.search);
  if (token) tabs.postMessage(token); // for the tabs that are waiting for one
  receiveToken(token);
}
takeTokenOfLink();
addEventListener("hashchange", takeTokenOfLink);

// A shared search usually opens in a new tab, so a tab without a token asks the others. It waits briefly, to avoid showing
// a refusal first. An answer that comes later still counts.
const otherTabsAnswered = new Promise((resolve) => {
  tabs.addEventListener("message", ({ data }) => {
    if (!data && searchToken && !isRefused) tabs.postMessage(searchToken);
    if (data && data !== searchToken && (!searchToken || isRefused)) resolve(receiveToken(data));
  });
  if (!searchToken) tabs.postMessage(null);
  setTimeout(resolve, searchToken ? 0 : OTHER_TABS_MS);
});

/**
 * @param {string} path
 * @param {AbortSignal} signal
 */
async function fetchWithToken(path, signal) {
  await otherTabsAnswered;
  const token = searchToken;
  const answer = await fetch(path, { signal, headers: token ? { Authorization: `Bearer ${token}` } : {} });
  if (answer.status === 401 && token === searchToken) {
    isRefused = true;
    tabs.postMessage(null);
  }
  return answer;
}

/**
 * Returns the link to another node's page. It has the token only if that port proves that it knows the token already
 * (see prove_token() in page_server.hpp).
 * @param {URL} page
 * @param {AbortSignal} signal
 */
async function linkWithToken(page, signal) {
  if (!searchToken) return page.href;
  const challenge = crypto.randomUUID();
  const proof = await fetch(new URL(`proof?${challenge}`, page), { signal }).then((answer) => answer.text()).catch(() => "");
  const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(`${challenge} ${page.host} ${searchToken}`));
  return proof.trim() === btoa(String.fromCharCode(...new Uint8Array(hash))) ? `${page}#token=${searchToken}` : page.href;
}

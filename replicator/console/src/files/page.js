// Refreshes the page in place, and asks for a token when the server wants one.

import { report } from './answers.js';
import { ask, problemOf } from './calls.js';
import { drawCharts } from './charts.js';
import { showSelection } from './selection.js';
import { token } from './token.js';

const REFRESH_MS = 5000;
/** While a progress bar is shown. */
const FAST_REFRESH_MS = 1000;
/** A list is filtered when no key has been pressed for this long. */
const TYPING_MS = 150;
/** How long the page says that an action was done. */
const DONE_MS = 20000;

export const byId = (id) => document.getElementById(id);
const content = byId('content');

/** Makes `old` the same as `next`, and keeps elements that stay: with them focus, selection, scrolling and what is open. */
function update(old, next) {
  if (old.nodeType !== Node.ELEMENT_NODE) {
    if (old.nodeValue !== next.nodeValue) old.nodeValue = next.nodeValue;
    return;
  }
  for (const { name } of [...old.attributes]) {
    if (name !== 'open' && !next.hasAttribute(name)) old.removeAttribute(name);
  }
  for (const { name, value } of next.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  if (!next.hasAttribute('data-drawn')) updateChildren(old, next);
}

function updateChildren(old, next) {
  const named = new Map([...old.children].filter((child) => child.id).map((child) => [child.id, child]));
  const staying = new Set([...next.children].map((child) => child.id));
  for (const [id, child] of named) if (!staying.has(id)) child.remove();
  let at = old.firstChild;
  for (const child of [...next.childNodes]) {
    const known = child.id ? named.get(child.id) : at;
    if (known && known.nodeName === child.nodeName && (known.id || '') === (child.id || '')) {
      if (known === at) at = at.nextSibling;
      else old.insertBefore(known, at);
      update(known, child);
    } else {
      old.insertBefore(child, at);
    }
  }
  while (at) {
    const gone = at;
    at = at.nextSibling;
    gone.remove();
  }
}

function show(html) {
  const focused = document.activeElement;
  const had = content.contains(focused);
  const next = new DOMParser().parseFromString(html, 'text/html').body;
  updateChildren(byId('session'), next.removeChild(next.querySelector('#session')));
  updateChildren(content, next);
  if (had && document.activeElement !== focused) {
    (focused.isConnected ? focused : content).focus({ preventScroll: true });
  }
  const title = content.querySelector('h1')?.textContent;
  if (title) document.title = `${title} \u00b7 Strait`;
  drawCharts();
  showSelection();
}

function say(id, text) {
  if (byId(id).textContent !== text) byId(id).textContent = text;
}

export function askForToken(problem) {
  content.replaceChildren();
  byId('session').replaceChildren();
  byId('token').hidden = false;
  byId('sign-out').hidden = true;
  say('token-problem', problem);
  token.forget();
  byId('token-text').focus();
}

/** A form keeps the values that it was opened with, so that a change by somebody else is noticed when it is sent. */
const isBusy = () => document.hidden || !byId('token').hidden || document.querySelector('dialog[open], #flow-form');
let timer;
/** Counts refreshes, so that a slow answer does not replace a newer one. */
let newest = 0;

export async function refresh() {
  clearTimeout(timer);
  newest += 1;
  const own = newest;
  try {
    if (isBusy()) return;
    const response = await ask(content.dataset.source + location.search);
    const isPage = response.headers.get('Content-Type')?.startsWith('text/html');
    const text = await (isPage ? response.text() : problemOf(response));
    if (own !== newest || isBusy()) return;
    if (response.status === 401) askForToken(token.get() ? text : '');
    else if (isPage) show(text);
    say('connection', isPage || response.status === 401 ? '' : text);
    byId('sign-out').hidden = !token.get();
  } catch (error) {
    console.warn(error);
    if (own === newest) say('connection', 'The server does not answer. What is shown may be old.');
  } finally {
    if (own === newest) timer = setTimeout(refresh, content.querySelector('progress') ? FAST_REFRESH_MS : REFRESH_MS);
  }
}

/** Filters a list by what its form has now. */
export function filter(form) {
  const query = new URLSearchParams([...new FormData(form)].filter(([, value]) => value));
  history.replaceState(null, '', query.size ? `?${query}` : location.pathname);
  clearTimeout(timer);
  newest += 1;
  timer = setTimeout(refresh, TYPING_MS);
}

let doneTimer;

/** Says for a while what was done. */
export function announce(heading, lines, tone) {
  report(byId('done'), heading, lines, tone);
  byId('done').scrollIntoView({ block: 'nearest' });
  clearTimeout(doneTimer);
  doneTimer = setTimeout(() => byId('done').replaceChildren(), DONE_MS);
}

export function start() {
  drawCharts();
  showSelection();
  if (content.querySelector('h1')) timer = setTimeout(refresh, REFRESH_MS);
  else refresh();
}

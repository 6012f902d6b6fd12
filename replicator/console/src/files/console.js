// Refreshes a page in place, and sends what its dialogs ask for to the REST interface.
'use strict';

const REFRESH_MS = 5000;
const ANSWER_MS = 30000;
/** Looks at an operation that takes longer, one each second. */
const MOST_LOOKS = 3600;
const MOST_LINES = 20;
/** How long the page says that an action was done. */
const DONE_MS = 20000;
const TOKEN = 'strait-token';

const byId = (id) => document.getElementById(id);
const content = byId('content');

document.documentElement.classList.add('scripted');

// --- Calls ---

/** Asks the server, with the token if there is one. */
function ask(path, options = {}) {
  const headers = new Headers(options.headers);
  const token = sessionStorage.getItem(TOKEN);
  if (token) headers.set('Authorization', `Bearer ${token}`);
  return fetch(path, { cache: 'no-store', signal: AbortSignal.timeout(ANSWER_MS), ...options, headers });
}

/** What a refused call says. */
async function problemOf(response) {
  const text = await response.text();
  try {
    const problem = JSON.parse(text);
    return [problem.title, problem.detail].filter(Boolean).join(': ');
  } catch {
    return text.trim() || `the server answered ${response.status}`;
  }
}

/** The result of a call, also where the server works on it for longer. */
async function resultOf(response) {
  // A failover operation is followed on its page, where it can be approved and aborted.
  const isFollowed = response.status === 202 && !(await response.clone().json()).steps;
  const operation = isFollowed ? response.headers.get('Location') : null;
  for (let looks = 0; operation && looks < MOST_LOOKS; looks += 1) {
    await new Promise((resolve) => setTimeout(resolve, 1000));
    const looked = await ask(operation);
    if (!looked.ok) throw new Error(await problemOf(looked));
    const { state, result, error } = await looked.json();
    if (state === 'failed') throw new Error(typeof error === 'string' ? error : error?.detail ?? 'it failed');
    if (state === 'done') return result;
  }
  if (operation) throw new Error(`it still runs, see ${operation}`);
  if (!response.ok) throw new Error(await problemOf(response));
  const text = await response.text();
  return text ? JSON.parse(text) : {};
}

// --- Refresh in place ---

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
  updateChildren(old, next);
}

function updateChildren(old, next) {
  const named = new Map([...old.children].filter((child) => child.id).map((child) => [child.id, child]));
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
  updateChildren(content, new DOMParser().parseFromString(html, 'text/html').body);
  if (had && document.activeElement !== focused) {
    (focused.isConnected ? focused : content).focus({ preventScroll: true });
  }
  const title = content.querySelector('h1')?.textContent;
  if (title) document.title = `${title} \u00b7 Strait`;
}

function say(id, text) {
  if (byId(id).textContent !== text) byId(id).textContent = text;
}

function askForToken(problem) {
  content.replaceChildren();
  byId('token').hidden = false;
  byId('sign-out').hidden = true;
  say('token-problem', sessionStorage.getItem(TOKEN) ? problem : '');
  sessionStorage.removeItem(TOKEN);
  byId('token-text').focus();
}

const isBusy = () => document.hidden || !byId('token').hidden || document.querySelector('dialog[open]');
let loading = false;

async function refresh() {
  if (loading || isBusy()) return;
  loading = true;
  try {
    const response = await ask(content.dataset.source + location.search);
    if (response.status === 401) {
      askForToken(await problemOf(response));
    } else if (response.headers.get('Content-Type')?.startsWith('text/html')) {
      const html = await response.text();
      if (!isBusy()) show(html);
      say('connection', '');
      byId('sign-out').hidden = !sessionStorage.getItem(TOKEN);
    } else {
      say('connection', await problemOf(response));
    }
  } catch {
    say('connection', 'The server does not answer. What is shown may be old.');
  } finally {
    loading = false;
  }
}

// --- Dialogs ---

/** A word as a shell reads it. */
const quoted = (word) => (/^[\w%+,.\/:=@-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`);
const option = (name, value) => (value.startsWith('-') ? ` ${name}=${quoted(value)}` : ` ${name} ${quoted(value)}`);
const numbers = (text) => text.split(',').map((number) => BigInt(number.trim()).toString());

/** For each kind of field its value as JSON, and the words of the command. Offsets may have more digits than a number here. */
const KINDS = {
  text: { json: (text) => JSON.stringify(text), words: option },
  number: {
    json: (text) => BigInt(text).toString(),
    words: (name, text) => (name ? option(name, text) : ` ${text}`),
  },
  numbers: {
    json: (text) => `[${numbers(text).join(', ')}]`,
    words: (name, text) => numbers(text).map((number) => option(name, number)).join(''),
  },
  position: {
    json: (text) => (/^\d+$/.test(text) ? BigInt(text).toString() : JSON.stringify(text)),
    words: (name, text) => {
      if (/^\d+$/.test(text)) return option(`${name}offset`, text);
      return /^\d/.test(text) ? option(`${name}datetime`, text) : ` ${name}${text}`;
    },
  },
};

/** The fields of a dialog that are filled in correctly. */
const filled = (form) =>
  [...form.querySelectorAll('input[data-kind]')].filter(
    (input) => (input.type !== 'radio' || input.checked) && input.value.trim() && input.checkValidity(),
  );

/** What the fields of a dialog ask for. */
function callOf(form, isDry) {
  const query = new URLSearchParams();
  const body = [];
  for (const input of filled(form)) {
    const text = input.value.trim();
    if (input.name === 'reason') query.set('reason', text);
    else body.push(`${JSON.stringify(input.name)}: ${KINDS[input.dataset.kind].json(text)}`);
  }
  if (isDry && 'dryBody' in form.dataset) body.push('"dry_run": true');
  else if (isDry) query.set('dry_run', 'true');
  const parameters = query.size ? `?${query}` : '';
  return { method: form.dataset.method, path: form.dataset.path + parameters, body: `{${body.join(', ')}}` };
}

/** Shows the command and the call for what is filled in. */
function preview(form) {
  for (const words of form.querySelectorAll('[data-words]')) words.textContent = '';
  for (const input of filled(form)) {
    const words = KINDS[input.dataset.kind].words(input.dataset.option, input.value.trim());
    form.querySelector(`[data-words="${input.name}"]`).textContent = words;
  }
  const { method, path, body } = callOf(form, false);
  const shown = `${method} ${path}${body === '{}' ? '' : `\n${body}`}`;
  form.querySelector('[data-call]').textContent = shown;
  const confirmation = form.querySelector('[data-expects]');
  const isConfirmed = !confirmation || confirmation.value.trim() === confirmation.dataset.expects;
  // A preview holds whatever the reason is, and the reason is not in the body.
  if ('risky' in form.dataset) form.querySelector('[value=do]').disabled = form.dataset.previewed !== body || !isConfirmed;
}

/** What was done, or would be, in lines. */
function linesOf(answer) {
  const lines = [];
  const number = (value) => (value === null ? 'unknown' : Number(value).toLocaleString('en'));
  if (answer.kind === 'unchanged') lines.push('Nothing changes.');
  if (answer.refused) lines.push(`It would not begin: ${answer.refused}`);
  if ('can_abort_before' in answer) {
    if (answer.kind === 'failover') lines.push(`Records that would be lost (an estimate): ${number(answer.readiness?.loss.records ?? null)}`);
    lines.push(...answer.warnings.filter((warning) => !warning.startsWith('estimate')).map((warning) => `Warning: ${warning.replaceAll('`', '')}`));
    for (const { source, target } of answer.topics) if (source !== target) lines.push(`${source} is ${target} at the target`);
  }
  for (const step of answer.steps ?? []) if (step.has_passed === false) lines.push(`Failed: ${step.name}: ${step.found}`);
  for (const { key, from, to } of answer.settings ?? []) {
    lines.push(`${key}: ${JSON.stringify(from)} \u2192 ${JSON.stringify(to)}`);
  }
  for (const { topic, remote_topic } of answer.topics?.added ?? []) lines.push(`copied as ${remote_topic}: ${topic}`);
  for (const { topic } of answer.topics?.removed ?? []) lines.push(`no longer copied: ${topic}`);
  if (answer.applied === 'flow_restart') lines.push('The flow restarts for it, and resumes where it stopped.');
  for (const group of answer.groups ?? []) {
    const state = group.state.replaceAll('_', ' ');
    lines.push(`${group.id}: ${state}${group.reason ? `, ${group.reason}` : ''}`);
  }
  for (const one of answer.groups ? [] : answer.partitions ?? []) {
    const moved = `${one.topic} ${one.partition}: ${number(one.from_offset)} \u2192 ${number(one.to_offset)}`;
    const copied = one.copied_again ? `, ${number(one.copied_again)} offsets copied again` : '';
    const skipped = one.skipped ? `, ${number(one.skipped)} offsets never copied` : '';
    lines.push(moved + copied + skipped);
  }
  const more = lines.length - MOST_LINES;
  return more > 0 ? [...lines.slice(0, MOST_LINES), `and ${more} more`] : lines;
}

function report(place, heading, lines, isProblem = false) {
  const head = document.createElement('p');
  head.textContent = heading;
  const list = document.createElement('ul');
  list.append(...lines.map((line) => Object.assign(document.createElement('li'), { textContent: line })));
  place.classList.toggle('error', isProblem);
  place.replaceChildren(head, ...(lines.length ? [list] : []));
}

let doneTimer;

async function submit(form, isDry) {
  const { method, path, body } = callOf(form, isDry);
  const asked = callOf(form, false).body;
  const result = form.querySelector('[data-result]');
  const buttons = [...form.querySelectorAll('[type=submit]')].filter((button) => !button.disabled);
  for (const button of buttons) button.disabled = true;
  report(result, 'Waiting for the answer', []);
  try {
    const headers = { 'Content-Type': 'application/json' };
    const answer = await resultOf(await ask(path, { method, body, headers }));
    const lines = linesOf(answer);
    if (isDry) {
      form.dataset.previewed = asked;
      report(result, 'It would do this:', lines.length ? lines : ['Exactly what is described above.']);
    } else {
      report(byId('done'), `${answer.ended_at_ms === null ? 'Asked for' : 'Done'}: ${form.querySelector('h2').textContent}`, lines);
      clearTimeout(doneTimer);
      doneTimer = setTimeout(() => byId('done').replaceChildren(), DONE_MS);
      form.closest('dialog').close();
      await refresh();
    }
  } catch (error) {
    const reason = error.name === 'TimeoutError' || error instanceof TypeError ? 'the server does not answer' : error.message;
    report(result, `Not done: ${reason}`, [], true);
  }
  for (const button of buttons) button.disabled = false;
  preview(form);
}

function open(dialog) {
  const form = dialog.querySelector('form');
  form.reset();
  delete form.dataset.previewed;
  form.querySelector('[data-result]').replaceChildren();
  preview(form);
  dialog.showModal();
  form.querySelector('input')?.focus();
  if ('movesClients' in form.dataset) submit(form, true);
}

async function copy(button) {
  const code = button.parentElement.querySelector('code');
  try {
    await navigator.clipboard.writeText(code.textContent);
    button.textContent = 'Copied';
  } catch {
    // Only pages of this machine or with TLS may write to the clipboard.
    getSelection().selectAllChildren(code);
  }
}

document.addEventListener('click', ({ target }) => {
  const button = target.closest?.('button');
  if (!button) return;
  if (button.dataset.dialog) open(byId(button.dataset.dialog));
  else if ('close' in button.dataset) button.closest('dialog').close();
  else if ('copy' in button.dataset) copy(button);
});
document.addEventListener('input', ({ target }) => {
  const form = target.closest('dialog form');
  if (!form) return;
  preview(form);
  if (target.type === 'radio') submit(form, true);
});
document.addEventListener('submit', (event) => {
  if (event.target.closest('dialog')) {
    event.preventDefault();
    submit(event.target, event.submitter?.value === 'preview');
  }
});
byId('token').addEventListener('submit', (event) => {
  event.preventDefault();
  sessionStorage.setItem(TOKEN, byId('token-text').value.trim());
  byId('token-text').value = '';
  byId('token').hidden = true;
  refresh();
});
byId('sign-out').addEventListener('click', () => {
  sessionStorage.removeItem(TOKEN);
  location.reload();
});
document.addEventListener('visibilitychange', refresh);
setInterval(refresh, REFRESH_MS);
if (!content.querySelector('h1')) refresh();

// Calls of the REST API, with the user's token.

import { token } from './token.js';

const ANSWER_MS = 30000;
/** Looks at work that takes longer, one each second. After the last one it is left to continue in the background. */
const MOST_LOOKS = 30;

/** Asks the server, with the token if there is one. */
export function ask(path, options = {}) {
  const headers = new Headers(options.headers);
  if (token.get()) headers.set('Authorization', `Bearer ${token.get()}`);
  return fetch(path, { cache: 'no-store', signal: AbortSignal.timeout(ANSWER_MS), ...options, headers });
}

/** What a refused call says. */
export async function problemOf(response) {
  const text = await response.text();
  try {
    const problem = JSON.parse(text);
    return [problem.title, problem.detail].filter(Boolean).join(': ');
  } catch {
    return text.trim() || `the server answered ${response.status}`;
  }
}

/** Sends a change or its dry run. The result has `ended_at_ms: null` if the work continues. */
export async function send({ method, path, body, tag = '' }) {
  const headers = { 'Content-Type': 'application/json', ...(tag && { 'If-Match': tag }) };
  const response = await ask(path, { method, body, headers });
  if (!response.ok) throw Object.assign(new Error(await problemOf(response)), { status: response.status });
  let answer = JSON.parse((await response.text()) || '{}');
  // A failover operation is followed on its page, where it can be approved and aborted.
  if (response.status !== 202 || answer.steps) return answer;
  for (let looks = 0; looks < MOST_LOOKS && answer.state === 'running'; looks += 1) {
    await new Promise((resolve) => setTimeout(resolve, 1000));
    const looked = await ask(response.headers.get('Location'));
    if (!looked.ok) throw new Error(await problemOf(looked));
    answer = await looked.json();
  }
  if (answer.state === 'failed') throw new Error(answer.error?.detail ?? 'it failed');
  return answer.state === 'done' ? answer.result : answer;
}

/** What to tell of a call that threw. Without an answer, nobody knows whether the change was made. */
export function failureOf(error, isDry) {
  const isUnanswered = error.name === 'TimeoutError' || error instanceof TypeError;
  if (isDry) return `No preview: ${isUnanswered ? 'the server does not answer' : error.message}`;
  return isUnanswered ? 'The server did not answer, so it is not known whether this was done.' : `Not done: ${error.message}`;
}

/** Saves what a link leads to. The browser alone would send no token. */
export async function download({ href, download: name }) {
  const response = await ask(href);
  if (!response.ok) throw new Error(await problemOf(response));
  const address = URL.createObjectURL(await response.blob());
  Object.assign(document.createElement('a'), { href: address, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(address), ANSWER_MS);
}

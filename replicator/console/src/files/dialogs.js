// The dialogs of actions: their command and call while somebody types, their preview, and the call itself.

import { linesOf, report, reportPreview } from './answers.js';
import { failureOf, send } from './calls.js';
import { option } from './commands.js';
import { announce, byId, refresh } from './page.js';

const names = (text) => text.split(',').map((name) => name.trim()).filter(Boolean);
const numbers = (text) => names(text).map((number) => BigInt(number).toString());
const each = (split) => (name, text) => split(text).map((value) => option(name, value)).join('');

/** For each kind of field its value as JSON, and the words of the command. Offsets may have more digits than a number here. */
const KINDS = {
  text: { json: (text) => JSON.stringify(text), words: option },
  names: { json: (text) => JSON.stringify(names(text)), words: each(names) },
  number: {
    json: (text) => BigInt(text).toString(),
    words: (name, text) => (name ? option(name, text) : ` ${text}`),
  },
  numbers: { json: (text) => `[${numbers(text).join(', ')}]`, words: each(numbers) },
  minutes: { json: (text) => String(text * 60000), words: (name, text) => option(name, `${text}m`) },
  percent: { json: (text) => String(Number(`${text}e-2`)), words: (name, text) => option(name, `${text}%`) },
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
    (input) => (input.type !== 'radio' || input.checked) && input.value.trim() && input.validity.valid,
  );

/** What the fields of a dialog ask for. */
function callOf(form, isDry) {
  const query = new URLSearchParams();
  const body = form.dataset.body ? [form.dataset.body] : [];
  for (const input of filled(form)) {
    const json = KINDS[input.dataset.kind].json(input.value.trim());
    if ('parameter' in input.dataset) query.set(input.name, JSON.parse(json));
    else body.push(`${JSON.stringify(input.name)}: ${json}`);
  }
  if (isDry) query.set('dry_run', 'true');
  const parameters = query.size ? `?${query}` : '';
  return { method: form.dataset.method, path: form.dataset.path + parameters, body: `{${body.join(', ')}}` };
}

/** Shows the command and the call for what is filled in, and enables the buttons that may be pressed. */
function reflect(form) {
  for (const words of form.querySelectorAll('[data-words]')) words.textContent = '';
  for (const input of filled(form)) {
    const words = KINDS[input.dataset.kind].words(input.dataset.option, input.value.trim());
    form.querySelector(`[data-words="${input.name}"]`).textContent = words;
  }
  const { method, path, body } = callOf(form, false);
  form.querySelector('[data-call]').textContent = `${method} ${path}${body === '{}' ? '' : `\n${body}`}`;
  const confirmation = form.querySelector('[data-expects]');
  const isConfirmed = !confirmation || confirmation.value.trim() === confirmation.dataset.expects;
  // A preview holds whatever the reason is, and the reason is not in the body.
  const isPreviewed = !('risky' in form.dataset) || form.dataset.previewed === body;
  for (const button of form.querySelectorAll('[type=submit]')) {
    button.disabled = 'waiting' in form.dataset || (button.value === 'do' && !(isPreviewed && isConfirmed));
  }
}

export async function submitDialog(form, isDry) {
  const asked = callOf(form, false).body;
  const result = form.querySelector('[data-result]');
  form.dataset.waiting = '';
  reflect(form);
  report(result, 'Waiting for the answer');
  try {
    const answer = await send(callOf(form, isDry));
    if (isDry) {
      form.dataset.previewed = answer.refused ? '' : asked;
      reportPreview(result, answer);
    } else {
      // The page itself shows how an operation gets on, and how it ends.
      if ('waits_for' in answer) byId('done').replaceChildren();
      else announce(`${answer.ended_at_ms === null ? 'Started' : 'Done'}: ${form.querySelector('h2').textContent}`, linesOf(answer));
      form.closest('dialog').close();
      if (answer.kind === 'deleted') location.assign('/');
      else await refresh();
    }
  } catch (error) {
    report(result, failureOf(error, isDry), [], 'error');
    if (!form.closest('dialog').open) announce(failureOf(error, isDry), [], 'error');
  }
  delete form.dataset.waiting;
  if (form.closest('dialog').open) reflect(form);
}

export function openDialog(dialog) {
  const form = dialog.querySelector('form');
  form.reset();
  delete form.dataset.previewed;
  form.querySelector('[data-result]').replaceChildren();
  reflect(form);
  dialog.showModal();
  form.querySelector('input')?.focus({ preventScroll: true });
  if ('previewsAtOnce' in form.dataset) submitDialog(form, true);
}

export function onDialogInput(form, input) {
  reflect(form);
  if (input.type === 'radio') submitDialog(form, true);
}

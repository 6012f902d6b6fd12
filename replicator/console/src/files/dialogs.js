// The dialogs of actions: their command and call while somebody types, their preview, and the call itself.

import { failedSteps, linesOf, report, reportPreview } from './answers.js';
import { failureOf, send } from './calls.js';
import { option, quoted } from './commands.js';
import { element } from './elements.js';
import { announce, byId, refresh } from './page.js';
import { loadPicker } from './picker.js';
import { previewOfPlan } from './plan.js';
import { selected } from './selection.js';

/** A preview is renewed when its fields have not changed for this long. */
const TYPING_MS = 400;
/** Settings that select all topics of applications. They differ from the defaults, so that their dry run always asks the source. */
const ALL_TOPICS = { topics: ['.+'], topics_exclude: ['mm2.*\\.internal', '.*\\.replica', '__.*'] };

const names = (text) => text.split(',').map((name) => name.trim()).filter(Boolean);
const numbers = (text) => names(text).map((number) => BigInt(number).toString());
const each = (split) => (name, text) => split(text).map((value) => option(name, value)).join('');

/** For each kind of field its value as JSON, and the words of the command. Offsets may have more digits than a number here. */
const KINDS = {
  text: { json: (text) => JSON.stringify(text), words: (name, text) => (name ? option(name, text) : ` ${quoted(text)}`) },
  flag: { json: () => 'true', words: (name) => ` ${name}` },
  // Each topic has its own call and command.
  topics: { words: (name, text) => option(name, names(text)[0]) },
  names: { json: (text) => JSON.stringify(names(text)), words: each(names) },
  number: { json: (text) => BigInt(text).toString(), words: option },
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
    (input) => (!['radio', 'checkbox'].includes(input.type) || input.checked) && input.value.trim() && input.validity.valid,
  );

/** What the fields of a dialog ask for: one call, or one for each topic. */
function callsOf(form, isDry) {
  const query = new URLSearchParams();
  const body = form.dataset.body ? [form.dataset.body] : [];
  for (const input of filled(form).filter(({ dataset }) => dataset.kind !== 'topics')) {
    const json = KINDS[input.dataset.kind].json(input.value.trim());
    if ('parameter' in input.dataset) query.set(input.name, JSON.parse(json));
    else body.push(`${JSON.stringify(input.name)}: ${json}`);
  }
  if (isDry) query.set('dry_run', 'true');
  const parameters = query.size ? `?${query}` : '';
  const { method, path } = form.dataset;
  const topics = path.includes('{topic}') ? names(form.elements.topics.value) : [''];
  return topics.map((topic) => ({ topic, method, path: path.replace('{topic}', encodeURIComponent(topic)) + parameters, body: `{${body.join(', ')}}` }));
}

/** What a preview holds for. The reason is no part of it. */
const requestOf = (form) => JSON.stringify(callsOf(form, false).map(({ topic, body }) => [topic, body]));

/** Stops at the first call that fails. The error then names the topics that were changed before it. */
async function sendAll(calls, isDry) {
  const answers = [];
  for (const call of calls) {
    try {
      answers.push(await send(call));
    } catch (error) {
      throw Object.assign(error, { lines: calls.slice(0, isDry ? 0 : answers.length).map(({ topic }) => `Already done for ${topic}`) });
    }
  }
  return answers;
}

/** The settings that each of several calls changes would only repeat each other. */
const linesOfAll = (calls, answers) =>
  answers.flatMap((answer, index) => {
    const { topic } = calls[index];
    if (!topic) return linesOf(answer);
    const lines = linesOf({ ...answer, applied: '', settings: [] }).map((line) => (line.startsWith(`${topic} `) ? line : `${topic}: ${line}`));
    return lines.length ? lines : [topic];
  });

/** Adds a line to the command for each topic after the first. */
function repeatCommand(form) {
  const [code, topics] = [form.querySelector('.command code'), form.querySelector('[data-kind=topics]:valid')];
  code.querySelector('.repeated')?.remove();
  if (!topics) return;
  const line = (topic) => [...code.childNodes].map((node) => (node.dataset?.words === topics.name ? option(topics.dataset.option, topic) : node.textContent));
  code.append(element('span', { className: 'repeated' }, ...names(topics.value).slice(1).map((topic) => `\n${line(topic).join('')}`)));
}

/** Shows the command and the call for what is filled in, and enables the buttons that may be pressed. */
function reflect(form) {
  for (const words of form.querySelectorAll('[data-words]')) words.textContent = '';
  for (const input of filled(form)) {
    const words = KINDS[input.dataset.kind].words(input.dataset.option, input.value.trim());
    form.querySelector(`[data-words="${input.name}"]`).textContent = words;
  }
  repeatCommand(form);
  const calls = callsOf(form, false).map(({ method, path, body }) => `${method} ${path}${body === '{}' ? '' : `\n${body}`}`);
  form.querySelector('[data-call]').textContent = calls.join('\n');
  const confirmation = form.querySelector('[data-expects]');
  const loses = form.elements.unsent?.value === 'drop' || (form.elements.accept_loss?.checked ?? 'loses' in form.dataset);
  form.querySelector('[data-confirmation]')?.toggleAttribute('hidden', !loses);
  form.querySelector('[value=do]').classList.toggle('danger', loses);
  const isConfirmed = !loses || confirmation.value.trim() === confirmation.dataset.expects;
  const isPreviewed = !('risky' in form.dataset) || form.dataset.previewed === requestOf(form);
  for (const button of form.querySelectorAll('[type=submit]')) {
    button.disabled = 'waiting' in form.dataset || (button.value === 'do' && !(isPreviewed && isConfirmed));
  }
}

/** Counts requests, so that a slow preview does not replace a newer one. */
let newest = 0;
let typing;

/** Leads from a refusal to the option that it advises. */
function offerOption(form, refusal) {
  const input = [...form.querySelectorAll('[data-options] input')].find(({ dataset }) => refusal.includes(dataset.option));
  if (!input) return;
  input.closest('details').open = true;
  form.querySelector('.outcome').append(element('button', { type: 'button', onclick: () => input.focus() }, `Go to ${input.dataset.option}`));
}

async function preview(form, result, isCurrent) {
  const [calls, asked] = [callsOf(form, true), requestOf(form)];
  delete form.dataset.previewed;
  const answers = await sendAll(calls, true);
  const [answer] = answers;
  const plan = 'way_back' in answer && (await previewOfPlan(answer, Boolean(form.elements.topics?.value.trim()), form.elements.unsent?.value));
  if (!isCurrent()) return;
  if (plan) result.replaceChildren(...plan);
  else reportPreview(result, linesOfAll(calls, answers));
  if (answer.refused) offerOption(form, answer.refused);
  else form.dataset.previewed = asked;
}

async function carryOut(form) {
  const calls = callsOf(form, false);
  const answers = await sendAll(calls, false);
  const [answer] = answers;
  const [title, lines] = [form.querySelector('h2').textContent, linesOfAll(calls, answers)];
  // Closing the dialog scrolls back to its button, so the announcement comes afterwards.
  form.closest('dialog').close();
  // The page itself shows how an operation gets on, and how it ends.
  if ('waits_for' in answer) byId('done').replaceChildren();
  else if (failedSteps(answer).length) announce(`Failed: ${title}`, lines, 'error');
  else announce(`${answer.ended_at_ms === null ? 'Started' : 'Done'}: ${title}`, lines);
  selected.clear();
  if (answer.kind === 'deleted') location.assign('/');
  else await refresh();
}

export async function submitDialog(form, isDry) {
  const [dialog, result] = [form.closest('dialog'), form.querySelector('[data-result]')];
  clearTimeout(typing);
  newest += 1;
  const own = newest;
  const isCurrent = () => own === newest;
  form.dataset.waiting = isDry ? 'preview' : 'change';
  reflect(form);
  if (!result.hasChildNodes()) report(result, 'Waiting for the answer');
  try {
    await (isDry ? preview(form, result, isCurrent) : carryOut(form));
  } catch (error) {
    if (isCurrent() && dialog.open) {
      report(result, failureOf(error, isDry), error.lines, 'error');
      result.scrollIntoView({ block: 'nearest' });
    } else if (!isDry) announce(failureOf(error, isDry), error.lines, 'error');
  }
  if (!isCurrent()) return;
  delete form.dataset.waiting;
  if (dialog.open) reflect(form);
}

export function openDialog(dialog) {
  const form = dialog.querySelector('form');
  const [topics, picker] = [form.querySelector('[data-kind=topics]'), form.querySelector('[data-picker]')];
  clearTimeout(typing);
  newest += 1;
  form.reset();
  delete form.dataset.previewed;
  delete form.dataset.waiting;
  form.querySelector('[data-result]').replaceChildren();
  for (const details of form.querySelectorAll('details')) details.open = false;
  if (picker) loadPicker(picker, topics, { method: 'PATCH', path: form.dataset.path.split('/topics/')[0], settings: ALL_TOPICS });
  else if (topics) topics.value = [...selected].join(', ');
  reflect(form);
  dialog.showModal();
  // On a phone, the keyboard would cover the preview.
  if ('previewsAtOnce' in form.dataset) submitDialog(form, true);
  else form.querySelector('input:not([type=hidden])')?.focus({ preventScroll: true });
}

export function onDialogInput(form, input) {
  reflect(form);
  if (!('previewsAtOnce' in form.dataset) || !input.dataset.kind || 'parameter' in input.dataset || form.dataset.waiting === 'change') return;
  clearTimeout(typing);
  typing = setTimeout(() => submitDialog(form, true), TYPING_MS);
}

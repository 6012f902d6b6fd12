// The form that creates or edits a flow. It sends only the keys that were changed, and only what was previewed.

import { linesOf, report, reportPreview } from './answers.js';
import { failureOf, send } from './calls.js';
import { option, quoted } from './commands.js';
import { element } from './elements.js';
import { byId } from './page.js';
import { loadPicker } from './picker.js';

/** The keys that make up a flow's id. */
const ENDS = ['source', 'target'];
/** The status of a change whose `If-Match` no longer holds. */
const OUTDATED = 412;

/** For each kind of field its value as JSON. Numbers stay text, because they may have more digits than a number here. */
const JSON_OF = {
  text: (text) => JSON.stringify(text),
  literal: (text) => text.trim() || 'null',
  lines: (text) => JSON.stringify(text.split('\n').map((line) => line.trim()).filter(Boolean)),
  json: (text) => text.trim().replace(/\s*\n\s*/g, ' ') || 'null',
};

const fields = (form) => [...form.querySelectorAll('[data-kind]')];
const initial = (field) => (field.options ? [...field.options].find((one) => one.defaultSelected).value : field.defaultValue);

function checkJson(field) {
  try {
    JSON.parse(JSON_OF.json(field.value));
    field.setCustomValidity('');
  } catch (error) {
    field.setCustomValidity(`This is not JSON: ${error.message}`);
  }
}

/** The changed keys, each with its value as JSON and as the command takes it. Null removes an earlier change. */
function changes(form) {
  return fields(form).flatMap((field) => {
    const { name, value, dataset: { kind } } = field;
    if (field.disabled) return [{ name, json: 'null' }];
    const json = JSON_OF[kind](value);
    const isChanged = json !== JSON_OF[kind](initial(field)) && (json !== 'null' || form.dataset.flow);
    return isChanged ? [{ name, json, typed: kind === 'text' ? value : json }] : [];
  });
}

const bodyOf = (form) => `{${changes(form).map(({ name, json }) => `"${name}": ${json}`).join(', ')}}`;
const reason = () => byId('reason').value.trim();

function commandOf(form) {
  const flow = form.dataset.flow ?? ENDS.map((end) => form.elements[end].value || end.toUpperCase()).join('--');
  // The id names source and target, unless an alias has two hyphens itself.
  const keys = changes(form).filter(({ name }) => !ENDS.includes(name) || flow.split('--').length > 2);
  const words = keys.map(({ name, json, typed }) => (json === 'null' ? option('--unset', name) : ` ${quoted(`${name}=${typed}`)}`));
  const verb = form.dataset.flow ? 'update' : 'create';
  return `strait flow ${verb} ${quoted(flow)}${words.join('')}${reason() ? option('--reason', reason()) : ''}`;
}

function listTopics(form) {
  const [source, target] = ENDS.map((end) => form.elements[end].value);
  const change = { method: 'POST', path: form.dataset.path, settings: { source, target } };
  if (source && target) loadPicker(form.querySelector('[data-picker]'), form.elements.topics, change);
}

/** Follows what is typed: the command, and whether the preview still holds. */
export function onFormInput(form, input) {
  if (ENDS.includes(input?.name)) listTopics(form);
  for (const box of form.querySelectorAll('[data-unset]')) byId(`key-${box.dataset.unset}`).disabled = box.checked;
  for (const field of fields(form)) if (field.dataset.kind === 'json') checkJson(field);
  form.querySelector('[data-command]').textContent = commandOf(form);
  if (form.dataset.previewed && form.dataset.previewed !== bodyOf(form)) {
    delete form.dataset.previewed;
    report(form.querySelector('[data-result]'), 'The values have changed since the preview.', [], 'note');
  }
  form.querySelector('[value=do]').disabled = !form.dataset.previewed || 'waiting' in form.dataset;
}

function offerReload(result) {
  report(result, 'Not done: The flow was changed meanwhile. Reload the form to see its current settings, and enter your changes again.', [], 'error');
  result.append(element('button', { type: 'button', onclick: () => location.assign(location.pathname) }, 'Reload'));
}

export async function submitForm(form, isDry) {
  const { method, path, tag } = form.dataset;
  const [body, result] = [bodyOf(form), form.querySelector('[data-result]')];
  const query = new URLSearchParams({ ...(isDry && { dry_run: true }), ...(reason() && { reason: reason() }) });
  delete form.dataset.previewed;
  form.dataset.waiting = '';
  onFormInput(form);
  report(result, 'Waiting for the answer');
  try {
    const answer = await send({ method, path: query.size ? `${path}?${query}` : path, body, tag });
    if (!isDry) {
      location.assign(`/console/flows/${encodeURIComponent(answer.flow)}${form.dataset.flow ? '/settings' : ''}`);
      return;
    }
    reportPreview(result, linesOf(answer));
    if (body !== '{}') form.dataset.previewed = body;
  } catch (error) {
    if (error.status === OUTDATED) offerReload(result);
    else report(result, failureOf(error, isDry), [], 'error');
  }
  delete form.dataset.waiting;
  onFormInput(form);
  result.scrollIntoView({ block: 'nearest' });
}

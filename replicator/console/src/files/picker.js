// @ts-check
// The topic picker. It lists the topics that a dry run would add, and writes the chosen ones into a field that can also be typed in.

import { send } from './calls.js';
import { element, plural, prose } from './elements.js';

const MOST_BOXES = 200;
const EVERYTHING = '.*';

/** @typedef {HTMLInputElement | HTMLTextAreaElement} Field A text area takes a pattern on each line, and an input names between commas. */

/**
 * @param {string[]} topics
 * @param {Field} field
 */
function controls(topics, field) {
  const takesPatterns = field instanceof HTMLTextAreaElement;
  const entryOf = (/** @type {string} */ topic) => (takesPatterns ? topic.replaceAll('.', '\\.') : topic);
  const entries = () => new Set(field.value.split(takesPatterns ? '\n' : ',').map((entry) => entry.trim()).filter(Boolean));
  const choose = (/** @type {string[]} */ changed, /** @type {boolean} */ isChosen) => {
    const chosen = entries();
    for (const entry of changed) chosen[isChosen ? 'add' : 'delete'](entry);
    field.value = [...chosen].join(takesPatterns ? '\n' : ', ');
    field.dispatchEvent(new Event('input', { bubbles: true }));
  };
  const choice = (/** @type {string} */ label, /** @type {string} */ value) => {
    const box = element('input', { type: 'checkbox', value });
    box.addEventListener('change', () => choose([value], box.checked));
    return element('label', { className: 'choice' }, box, element('span', {}, label));
  };
  const filter = element('input', { type: 'search', placeholder: 'Filter by name', ariaLabel: 'Filter by name' });
  const matching = () => topics.filter((topic) => topic.toLowerCase().includes(filter.value.trim().toLowerCase()));
  const all = element('button', { type: 'button', onclick: () => choose(matching().map(entryOf), true) });
  const list = element('div', { className: 'boxes', role: 'group', ariaLabel: 'Available at the source', tabIndex: 0 });
  const whole = element('div', {}, element('div', { className: 'filter' }, filter, all), list);
  if (takesPatterns) whole.prepend(choice('All topics, including those that are created later', EVERYTHING));
  const reflect = () => {
    const chosen = entries();
    for (const box of whole.querySelectorAll('input')) {
      box.disabled = chosen.has(EVERYTHING) && list.contains(box);
      box.checked = box.disabled || chosen.has(box.value);
    }
  };
  const fill = () => {
    const found = matching();
    const note = found.length ? `Filter to find the other ${plural(found.length - MOST_BOXES, 'topic')}.` : 'There are no such topics.';
    list.replaceChildren(...found.slice(0, MOST_BOXES).map((topic) => choice(topic, entryOf(topic))));
    if (found.length === 0 || found.length > MOST_BOXES) list.append(element('p', { className: 'note' }, note));
    Object.assign(all, { textContent: `Select ${found.length.toLocaleString('en')}`, disabled: found.length === 0 });
    reflect();
  };
  filter.addEventListener('input', fill);
  filter.addEventListener('keydown', (event) => event.key === 'Enter' && event.preventDefault());
  field.oninput = reflect;
  fill();
  return whole;
}

/**
 * @param {Element} place
 * @param {Field} field
 * @param {{ method: string, path: string, settings: object }} change A change of a flow that would select every topic.
 */
export async function loadPicker(place, field, { method, path, settings }) {
  // A later call removes this from the page, so that a slow answer replaces nothing.
  const waiting = element('p', { className: 'note' }, 'Asking the source for its topics');
  place.replaceChildren(waiting);
  try {
    /** @type {{ topics?: { added: { topic: string }[] } }} */
    const { topics } = await send({ method, path: `${path}?dry_run=true`, body: JSON.stringify(settings) });
    if (!topics) throw new Error('the source did not answer');
    if (waiting.isConnected) waiting.replaceWith(controls(topics.added.map(({ topic }) => topic).sort(), field));
  } catch (error) {
    const reason = error instanceof Error ? error.message : error;
    waiting.replaceWith(element('p', { className: 'error', role: 'alert' }, ...prose(`The topics cannot be listed: ${reason}`)));
  }
}

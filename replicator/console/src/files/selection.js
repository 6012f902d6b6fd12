// @ts-check
// The topics that are selected in a list. The selection outlasts refreshes, filters and pages of that list.

import { plural } from './elements.js';

/** @type {Set<string>} */
export const selected = new Set();

const boxes = () => [...document.querySelectorAll('input')].filter((box) => box.dataset.select);

export function showSelection() {
  const bar = document.getElementById('selection');
  const [all, shown] = [bar?.querySelector('input'), boxes()];
  if (!bar || !all) return;
  for (const box of shown) box.checked = selected.has(box.dataset.select ?? '');
  all.checked = shown.length > 0 && shown.every((box) => box.checked);
  for (const button of bar.querySelectorAll('[data-dialog]')) button.toggleAttribute('disabled', selected.size === 0);
  const [status, text] = [document.getElementById('selected'), selected.size ? `${plural(selected.size, 'topic')} selected` : ''];
  if (status && status.textContent !== text) status.textContent = text;
}

/** @param {HTMLInputElement} changed The box of a topic, or the one for all. */
export function onSelect(changed) {
  for (const box of changed.dataset.select ? [changed] : boxes()) selected[changed.checked ? 'add' : 'delete'](box.dataset.select ?? '');
  showSelection();
}

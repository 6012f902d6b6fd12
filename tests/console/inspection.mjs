// What is checked of every page: axe finds nothing serious, it fits the screen, and no word or number is broken.

import assert from 'node:assert/strict';

/** Runs in the page. Commands may wrap anywhere, and a name that is too long for a phone has <wbr> in it. */
function brokenWords() {
  const broken = [];
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  const range = document.createRange();
  while (texts.nextNode()) {
    const node = texts.currentNode;
    if (node.parentElement.closest('pre, textarea') || !node.parentElement.checkVisibility()) continue;
    for (const { 0: word, index } of node.data.matchAll(/[0-9]+([,.][0-9]+)+|[\p{L}\p{N}]+/gu)) {
      range.setStart(node, index);
      range.setEnd(node, index + word.length);
      if (new Set([...range.getClientRects()].map(({ top }) => Math.round(top))).size > 1) broken.push(word);
    }
    if (node.data.includes('`')) broken.push(`backticks in ${node.data}`);
  }
  return broken;
}

export async function inspect(page, axe) {
  const { violations } = await page.evaluate(`${axe}; axe.run(document, { resultTypes: ['violations'] })`);
  const serious = violations.filter(({ impact }) => ['serious', 'critical'].includes(impact));
  const found = serious.flatMap(({ id, nodes }) => nodes.slice(0, 3).map((node) => `${id}: ${node.html} ${node.failureSummary}`));
  assert.deepEqual(found, []);
  const wider = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
  assert.ok(wider <= 0, `the page is ${wider} pixels too wide`);
  assert.deepEqual(await page.evaluate(brokenWords), []);
}

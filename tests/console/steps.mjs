// What tasks are made of.

import { readFileSync } from 'node:fs';

export const heading = (page, name) => page.getByRole('heading', { name, exact: true }).waitFor();

export async function openFlow(page) {
  await page.getByRole('rowheader', { name: /east . west/ }).getByRole('link').click();
  await page.getByRole('navigation', { name: 'Flow' }).waitFor();
}

export async function section(page, name) {
  await page.getByRole('navigation', { name: 'Flow' }).getByRole('link', { name }).click();
  await page.locator('[aria-current=page]', { hasText: name }).waitFor();
  await page.waitForLoadState();
}

export async function signIn(page, token) {
  await page.goto('/');
  await page.getByLabel('Access token').fill(token);
  await page.keyboard.press('Enter');
  await heading(page, 'Flows');
}

/** The text of the file that a link saves. */
export async function downloaded(page, link) {
  const [download] = await Promise.all([page.waitForEvent('download'), link.click()]);
  return readFileSync(await download.path(), 'utf8');
}

/** Opens an action's dialog, fills it in, and gives it and the calls that it sends. */
export async function action(page, name, fields) {
  const calls = [];
  const keep = (request) => {
    if (request.method() === 'GET') return;
    const url = new URL(request.url());
    calls.push({ call: `${request.method()} ${url.pathname}`, query: Object.fromEntries(url.searchParams), body: request.postData() });
  };
  page.on('request', keep);
  await page.getByRole('button', { name, exact: true }).first().click();
  const dialog = page.getByRole('dialog');
  for (const [label, text] of Object.entries(fields)) await dialog.getByLabel(label).fill(text);
  const command = await dialog.locator('.command code').textContent();
  const shown = await dialog.locator('[data-call]').textContent();
  return {
    dialog, command: command.trim(), shown, calls,
    preview: () => dialog.getByRole('button', { name: 'Show what it would do' }).click(),
    async confirm() {
      await dialog.getByRole('button', { name, exact: true }).click();
      await dialog.waitFor({ state: 'hidden' });
      page.off('request', keep);
      return calls.at(-1);
    },
  };
}

// What tasks are made of.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

/** Some situations need a lag to build up, or a lease to end. */
const SITUATION_MS = 120000;

export const heading = (page, name) => page.getByRole('heading', { name, exact: true }).waitFor();

export const press = (place, name) => place.getByRole('button', { name, exact: true }).click();
export const pairOf = (page) => page.getByRole('article', { name: 'east and west' });
export const nextStep = (page) => pairOf(page).getByRole('group', { name: 'Next step' });

/** Fills in a new flow from east to west that keeps the names of these topics. */
export async function pickTopics(page, topics) {
  await page.getByRole('link', { name: 'New flow' }).click();
  await page.waitForURL(/new$/);
  await page.getByLabel('Source', { exact: true }).selectOption('east');
  await page.getByLabel('Target', { exact: true }).selectOption('west');
  for (const name of topics) await page.getByRole('checkbox', { name, exact: true }).check();
  await page.getByLabel('Topic names at the target').selectOption('Keep the names');
}

export async function openFlow(page) {
  await pairOf(page).getByRole('heading').getByRole('link').click();
  await page.getByRole('navigation', { name: 'Flow' }).waitFor();
}

/** Opens a tab, and then one of its sections if that is named. */
export async function section(page, ...names) {
  for (const [level, name] of names.entries()) {
    const links = page.getByRole('navigation', { name: ['Flow', 'Section'][level] });
    await links.getByRole('link', { name }).click();
    await links.locator('[aria-current]', { hasText: name }).waitFor();
    await page.waitForLoadState();
  }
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

/** Opens the dialog of an action on a page or in a part of it, fills it in, and gives it and the calls that it sends. */
export async function action(place, name, fields) {
  const page = place.page?.() ?? place;
  await page.waitForLoadState();
  const calls = [];
  const keep = (request) => {
    if (request.method() === 'GET') return;
    const url = new URL(request.url());
    calls.push({ call: `${request.method()} ${url.pathname}`, query: Object.fromEntries(url.searchParams), body: request.postData() });
  };
  page.on('request', keep);
  await place.getByRole('button', { name, exact: true }).first().click();
  const dialog = page.getByRole('dialog');
  for (const [label, text] of Object.entries(fields)) await dialog.getByLabel(label).fill(text);
  const command = await dialog.locator('.command code').textContent();
  const shown = await dialog.locator('[data-call]').textContent();
  return {
    dialog, command: command.trim(), shown, calls,
    preview: () => dialog.getByRole('button', { name: 'Preview' }).click(),
    async confirm() {
      await dialog.getByRole('button', { name, exact: true }).click();
      await dialog.waitFor({ state: 'hidden' });
      page.off('request', keep);
      return calls.at(-1);
    },
  };
}

/** Waits until the pair's row has this verdict, and clients work at this cluster. */
export async function stands(page, verdict, cluster) {
  const clients = page.getByRole('group', { name: cluster }).getByText('clients work here');
  await pairOf(page).filter({ has: clients, hasNot: page.getByRole('progressbar') }).getByText(verdict, { exact: true }).waitFor();
}

/** Changes something by the REST API, as another operator would. */
export async function call(page, method, path, data = {}) {
  const response = await page.request.fetch(`/v1/flows/${path}`, { method, data });
  assert.ok(response.ok(), await response.text());
}

/** The codes of the problems in the metrics, on which the alerts rest. */
export async function problemCodes(page) {
  const metrics = await (await page.request.get('/metrics')).text();
  return [...metrics.matchAll(/^strait_problem\{.*code="(\w+)"/gm)].map(([, code]) => code);
}

/** Runs each situation as a check on the widest screen. It gets that page, and a function that inspects the page on all screens. */
export async function inSituations({ check, open, look, screens }, address, situations, world) {
  for (const [name, situation] of Object.entries(situations)) {
    const { context, page } = await open(screens.at(-1), address());
    page.setDefaultTimeout(SITUATION_MS);
    const lookOnAll = async (state) => {
      for (const screen of screens) {
        await page.setViewportSize(screen.viewport);
        await page.emulateMedia({ colorScheme: screen.colorScheme });
        await look(page, screen, state);
      }
    };
    await check(name, async () => {
      await page.goto('/');
      await situation(page, lookOnAll, world);
    });
    await context.close();
  }
}

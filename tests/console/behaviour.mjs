// What holds for pages whatever they show.

import assert from 'node:assert/strict';
import { downloaded, openFlow, pairOf } from './steps.mjs';
import { TOKENS } from './world.mjs';

const FLOW = '/console/flows/east--west';

/** Without a script there are the same numbers, and commands in place of buttons. */
export async function readableWithoutScript(open) {
  const { context, page } = await open({ javaScriptEnabled: false });
  await page.goto(FLOW);
  await page.getByRole('figure', { name: 'Lag in records' }).getByText(/^Latest/).waitFor();
  assert.equal(await page.getByRole('button', { name: 'Pause' }).count(), 0);
  await page.getByRole('group', { name: 'Flow actions' }).getByText('Command lines', { exact: true }).click();
  await page.getByText('strait flow pause east--west').first().waitFor();
  await context.close();
}

/** A refresh keeps focus, what is open, and what was typed. */
export async function keepsItsPlace(open) {
  const { context, page, complaints } = await open({});
  await page.goto(`${FLOW}/topics`);
  const search = page.getByRole('searchbox');
  await search.fill('ord');
  // A heading that was changed is as before once the page is refreshed.
  const refreshed = async () => {
    const heading = page.getByRole('heading', { level: 1 });
    const text = await heading.innerText();
    await heading.evaluate((element) => { element.textContent = 'old'; });
    await page.evaluate(() => document.dispatchEvent(new Event('visibilitychange')));
    await page.getByRole('heading', { name: text }).waitFor();
  };
  await refreshed();
  assert.equal(await search.inputValue(), 'ord');
  assert.equal(await page.evaluate(() => document.activeElement.id), 'find');
  await page.goto(`${FLOW}/settings`);
  await page.getByText(/^[0-9]+ defaults$/).click();
  await refreshed();
  assert.ok(await page.getByRole('table', { name: 'Defaults' }).isVisible());
  assert.deepEqual(complaints, []);
  await context.close();
}

/** Where data needs a token, a page without data asks for it once for all tabs. */
export async function askedForToken(open, { addressWithTokens }) {
  const { context, page } = await open({ baseURL: addressWithTokens });
  assert.doesNotMatch(await (await context.request.get('/console/flows/east--west')).text(), /refused|orders|standby/);
  assert.equal((await context.request.get('/v1/console/flows/east--west')).status(), 401);
  await page.goto('/');
  const token = page.getByLabel('Access token');
  await token.fill('wrong');
  await page.keyboard.press('Enter');
  await page.getByRole('alert').getByText(/token/).waitFor();
  await token.fill(TOKENS.carol);
  await page.keyboard.press('Enter');
  await openFlow(page);
  assert.ok(await token.isHidden());
  await page.getByRole('banner').getByText(/carol \(viewer\) closed . version [0-9]/).waitFor();
  await page.getByText("The role viewer can't change anything here.").waitFor();
  assert.equal(await page.getByRole('main').getByRole('button').count(), 0);
  assert.match(await downloaded(page, page.getByRole('link', { name: 'Metrics' })), /^strait_/m);
  const otherTab = await context.newPage();
  await otherTab.goto('/');
  await pairOf(otherTab).waitFor();
  await otherTab.getByRole('button', { name: 'Sign out' }).click();
  await otherTab.getByLabel('Access token').waitFor();
  await token.waitFor();
  await context.close();
}

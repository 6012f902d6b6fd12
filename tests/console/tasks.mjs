// What an operator does with the console. Each task begins at the page of all flows.

import assert from 'node:assert/strict';
import { HOSTILE_GROUP } from './world.mjs';

const FLOW = '/v1/flows/east--west';

const heading = (page, name) => page.getByRole('heading', { name, exact: true }).waitFor();
const openFlow = async (page) => {
  await page.getByRole('rowheader', { name: /east . west/ }).getByRole('link').click();
  await page.getByRole('navigation', { name: 'Flow' }).waitFor();
};
const section = (page, name) => page.getByRole('navigation', { name: 'Flow' }).getByRole('link', { name }).click();
const openTopic = async (page, topic) => {
  await openFlow(page);
  await section(page, 'Topics');
  await page.getByRole('searchbox').fill(topic);
  await page.keyboard.press('Enter');
  await page.getByRole('rowheader').getByRole('link', { name: topic }).click();
  await heading(page, topic);
};

/** Opens an action's dialog, fills it in, and gives it and the calls that it sends. */
async function action(page, name, fields) {
  const calls = [];
  const keep = (request) => {
    if (request.method() === 'GET') return;
    const url = new URL(request.url());
    calls.push({ call: `${request.method()} ${url.pathname}`, query: Object.fromEntries(url.searchParams), body: request.postData() });
  };
  page.on('request', keep);
  await page.getByRole('region', { name: 'Actions' }).getByRole('button', { name, exact: true }).click();
  const dialog = page.getByRole('dialog');
  for (const [label, text] of Object.entries(fields)) await dialog.getByLabel(label).fill(text);
  for (const folded of await dialog.locator('details:not([open]) summary').all()) await folded.click();
  const command = await dialog.getByRole('region', { name: 'Command line' }).innerText();
  const shown = await dialog.getByRole('region', { name: 'Call', exact: true }).innerText();
  return {
    dialog, command: command.trim(), shown, calls,
    preview: () => dialog.getByRole('button', { name: 'Show what it would do' }).click(),
    async confirm() {
      await dialog.getByRole('button', { name, exact: true }).click();
      await page.getByText(/^(Done|Asked for): /).waitFor();
      page.off('request', keep);
      return calls.at(-1);
    },
  };
}

export const TASKS = {
  async 'see whether something needs attention'(page) {
    await page.getByText('The flow needs attention').waitFor();
    const row = page.getByRole('table', { name: /^Flows/ }).getByRole('row', { name: /east . west/ });
    await row.getByText('refused', { exact: true }).waitFor();
    await row.getByText('not ready', { exact: true }).waitFor({ timeout: 30000 });
    await row.getByText('east', { exact: true }).waitFor();
  },

  async 'open a flow by keyboard'(page) {
    await page.keyboard.press('Tab');
    assert.equal(await page.evaluate(() => document.activeElement.textContent), 'Skip to the content');
    await page.keyboard.press('Enter');
    await page.keyboard.press('Tab');
    await page.keyboard.press('Enter');
    await page.getByRole('navigation', { name: 'Flow' }).waitFor();
  },

  async 'see lag and rate of the last hour'(page) {
    await openFlow(page);
    for (const chart of ['Lag', 'Lag in records', 'Records per second', 'Bytes per second']) {
      await page.getByRole('img', { name: new RegExp(`^${chart} in the last hour: at most`) }).waitFor();
    }
  },

  async 'find the partition that is stopped, and why'(page) {
    await openFlow(page);
    const row = page.getByRole('table', { name: /^Partitions/ }).getByRole('row', { name: /invoices 0/ });
    assert.match(await row.innerText(), /refused[^]*needs a batch of [0-9]+ bytes/);
  },

  async 'skip the refused record'(page) {
    await openTopic(page, 'invoices');
    const skip = await action(page, 'Skip a record', { Reason: 'not needed' });
    assert.equal(skip.command, "strait flow topic skip east--west invoices --partition 0 --reason 'not needed'");
    assert.ok(await skip.dialog.getByRole('button', { name: 'Skip a record', exact: true }).isDisabled(), 'the effect is shown first');
    await skip.preview();
    await skip.dialog.getByText(/offsets never copied/).waitFor();
    assert.equal(skip.calls.at(-1).query.dry_run, 'true');
    const call = await skip.confirm();
    assert.deepEqual(call, { call: `POST ${FLOW}/topics/invoices/skip`, query: { reason: 'not needed' }, body: '{"partition": 0}' });
  },

  async 'rehearse a failover and read its report'(page) {
    page.setDefaultTimeout(60000);
    await openFlow(page);
    await section(page, 'Failover');
    await (await action(page, 'Rehearse', { Reason: 'every quarter' })).confirm();
    const report = page.getByRole('region', { name: 'Drills' }).getByRole('group').first();
    await report.locator('summary').click();
    await page.getByRole('row', { name: /canary records through the flow passed/ }).waitFor();
  },

  async 'ask for a failover and abort it'(page) {
    await openFlow(page);
    await section(page, 'Failover');
    const failover = await action(page, 'Fail over', { Reason: 'fire' });
    assert.equal(failover.command, 'strait flow failover east--west --reason fire');
    await failover.dialog.getByText('orders is east.orders at the target').waitFor();
    assert.match(await failover.dialog.getByRole('listitem').first().innerText(), /^Records that would be lost/);
    assert.ok(await failover.dialog.getByRole('button', { name: 'Fail over', exact: true }).isDisabled(), 'the id is typed first');
    await failover.dialog.getByLabel('To confirm').fill('east--west');
    await failover.confirm();
    const current = page.getByRole('region', { name: 'Current operation' });
    await current.getByText('awaiting approval').waitFor();
    const abort = await action(page, 'Abort', {});
    await abort.preview();
    await abort.dialog.getByText('It would do this').waitFor();
    await abort.confirm();
    await current.waitFor({ state: 'detached' });
  },

  async 'pause a flow and resume it'(page) {
    await openFlow(page);
    const pause = await action(page, 'Pause', { Reason: "the team's maintenance" });
    assert.equal(pause.command, `strait flow pause east--west --reason 'the team'\\''s maintenance'`);
    assert.equal(pause.shown.trim(), `POST ${FLOW}/pause?reason=the+team%27s+maintenance`);
    const paused = await pause.confirm();
    assert.deepEqual(paused, { call: `POST ${FLOW}/pause`, query: { reason: "the team's maintenance" }, body: '{}' });
    const resumed = await (await action(page, 'Resume', {})).confirm();
    assert.deepEqual(resumed, { call: `POST ${FLOW}/resume`, query: {}, body: '{}' });
  },

  async 'restart a flow'(page) {
    await openFlow(page);
    const restart = await action(page, 'Restart', { Reason: 'stuck' });
    assert.deepEqual(await restart.confirm(), { call: `POST ${FLOW}/restart`, query: { reason: 'stuck' }, body: '{}' });
    assert.equal(await page.evaluate(() => document.activeElement.id), 'open-restart');
  },

  async 'limit the rate of a flow'(page) {
    await openFlow(page);
    const limit = await action(page, 'Limit rate', { 'Bytes per second': '1000000' });
    assert.equal(limit.command, 'strait flow limit east--west 1000000');
    assert.deepEqual(await limit.confirm(), { call: `PATCH ${FLOW}`, query: {}, body: '{"rate_limit_bytes": 1000000}' });
    await (await action(page, 'Limit rate', { 'Bytes per second': '0' })).confirm();
  },

  async 'pause some partitions of a topic and resume them'(page) {
    await openTopic(page, 'orders');
    const pause = await action(page, 'Pause', { Partitions: '0, 2' });
    assert.equal(pause.command, 'strait flow topic pause east--west orders --partition 0 --partition 2');
    assert.deepEqual(await pause.confirm(), { call: `POST ${FLOW}/topics/orders/pause`, query: {}, body: '{"partitions": [0, 2]}' });
    await (await action(page, 'Resume', { Partitions: '0, 2' })).confirm();
  },

  async 'copy a topic again from a time'(page) {
    await openTopic(page, 'orders');
    const time = '2026-01-31T08:00:00Z';
    const reset = await action(page, 'Reset', { 'Copy from': time, Reason: 'restored' });
    assert.equal(reset.command, `strait flow topic reset east--west orders --to-datetime ${time} --reason restored`);
    await reset.preview();
    await reset.dialog.getByText(/offsets copied again/).first().waitFor();
    const call = await reset.confirm();
    assert.deepEqual(call, { call: `POST ${FLOW}/topics/orders/reset`, query: { reason: 'restored' }, body: `{"to": "${time}"}` });
  },

  async 'see why groups are not synced, and sync them'(page) {
    await openFlow(page);
    await section(page, 'Groups');
    await page.getByRole('rowheader', { name: HOSTILE_GROUP, exact: true }).waitFor();
    const sync = await action(page, 'Sync groups', {});
    assert.equal(sync.command, 'strait group sync east--west');
    await sync.preview();
    await sync.dialog.getByText(/^billing: /).waitFor();
    assert.deepEqual(sync.calls.at(-1), { call: `POST ${FLOW}/groups:sync`, query: {}, body: '{"dry_run": true}' });
    await sync.confirm();
  },

  async 'look up losses, events and settings'(page) {
    await openFlow(page);
    for (const name of ['Losses', 'Events', 'Settings']) {
      await section(page, name);
      await heading(page, name);
      assert.equal(await page.locator('[aria-current=page]').innerText().then((text) => text.split(' ')[0]), name);
    }
  },
};

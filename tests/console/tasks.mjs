// What an operator does with the console. Each task begins at the page of all flows.

import assert from 'node:assert/strict';
import { action, downloaded, heading, openFlow, section } from './steps.mjs';
import { HOSTILE_GROUP } from './world.mjs';

const FLOW = '/v1/flows/east--west';

const openTopic = async (page, topic) => {
  await openFlow(page);
  await section(page, 'Topics');
  await page.getByRole('searchbox').fill(topic);
  await page.keyboard.press('Enter');
  await page.getByRole('rowheader').getByRole('link', { name: topic }).click();
  await heading(page, topic);
};

export const TASKS = {
  async 'see whether something needs attention'(page) {
    await page.getByText('The flow needs attention').waitFor();
    const row = page.getByRole('table', { name: /^Flows/ }).getByRole('row', { name: /east . west/ });
    await row.getByText('1 partition stopped', { exact: true }).waitFor();
    await row.getByText('not ready', { exact: true }).waitFor({ timeout: 30000 });
    await row.getByText('east', { exact: true }).waitFor();
  },

  async 'open a flow by keyboard'(page) {
    await page.keyboard.press('Tab');
    assert.equal(await page.evaluate(() => document.activeElement.textContent), 'Skip to the content');
    await page.keyboard.press('Enter');
    for (let presses = 0; !/east . west/.test(await page.evaluate(() => document.activeElement.closest('a')?.textContent)); presses += 1) {
      assert.ok(presses < 12, 'the flow is among the first links');
      await page.keyboard.press('Tab');
    }
    await page.keyboard.press('Enter');
    await page.getByRole('navigation', { name: 'Flow' }).waitFor();
  },

  async 'read a value from a chart, and choose its range'(page) {
    await openFlow(page);
    await page.getByRole('link', { name: '5 minutes', exact: true }).click();
    await page.locator('[aria-current]', { hasText: /^5 minutes$/ }).waitFor();
    assert.equal(await page.locator('.chart canvas').count(), 4);
    const area = page.getByRole('img', { name: /^Lag in records: Latest/ }).locator('.u-over');
    await area.hover({ position: { x: (await area.boundingBox()).width - 2, y: 20 } });
    await page.getByRole('figure', { name: 'Lag in records' }).getByText(/^[0-9]+ at [0-9:]{8}$/).waitFor();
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
    await page.getByRole('navigation', { name: 'Breadcrumbs' }).getByRole('link').first().click();
    await section(page, 'Losses');
    await page.getByRole('row', { name: /invoices 0 refused Skipped by anonymous: not needed.* offset [0-9]+/ }).first().waitFor();
  },

  async 'rehearse a failover and read its report'(page) {
    page.setDefaultTimeout(60000);
    await openFlow(page);
    await section(page, 'Failover');
    await (await action(page, 'Rehearse', { Reason: 'every quarter' })).confirm();
    const report = page.getByRole('region', { name: 'Drills' }).locator('.report').first();
    await report.locator('summary').click();
    await page.getByRole('row', { name: /canary records through the flow passed/ }).waitFor();
    assert.match(await downloaded(page, report.getByRole('link', { name: 'Markdown' })), /every quarter/);
  },

  async 'compare both sides'(page) {
    await openFlow(page);
    await section(page, 'Verification');
    const verify = await action(page, 'Verify', { Topics: 'payments', Percent: '100' });
    assert.equal(verify.command, 'strait flow verify east--west --topic payments --sample 100%');
    assert.deepEqual(await verify.confirm(), { call: `POST ${FLOW}/verify`, query: {}, body: '{"topics": ["payments"], "sample": 1}' });
    await page.getByRole('definition').getByText('passed').waitFor();
    await page.getByRole('definition').getByText('300', { exact: true }).waitFor();
  },

  async 'see what the other drills would do'(page) {
    await openFlow(page);
    await section(page, 'Failover');
    const isolate = await action(page, 'Isolate', { Minutes: '5' });
    assert.equal(isolate.command, 'strait flow run-drill east--west isolate --for 5m');
    await isolate.preview();
    await isolate.dialog.getByText('It would do this').waitFor();
    assert.equal(isolate.calls.at(-1).body, '{"mode": "isolate", "isolate_ms": 300000}');
    await page.keyboard.press('Escape');
    await (await action(page, 'Switchover drill', {})).dialog.getByText('orders is east.orders at the target').waitFor();
  },

  async 'ask for a failover and abort it'(page) {
    await openFlow(page);
    await section(page, 'Failover');
    const failover = await action(page, 'Fail over', { Reason: 'fire' });
    assert.equal(failover.command, 'strait flow failover east--west --reason fire');
    await failover.dialog.getByText('orders is east.orders at the target').waitFor();
    assert.match(await failover.dialog.getByRole('status').innerText(), /^Records that would be lost/);
    await failover.dialog.getByText(/^Moves clients to west \(127.0.0.1:[0-9]+\)/).waitFor();
    assert.ok(await failover.dialog.getByRole('button', { name: 'Fail over', exact: true }).isDisabled(), 'the id is typed first');
    await failover.dialog.getByLabel('To confirm').fill('east--west');
    await failover.confirm();
    const current = page.getByRole('group', { name: 'Current operation' });
    await current.getByText('awaiting approval').waitFor();
    const abort = await action(page, 'Abort', {});
    await abort.preview();
    await abort.dialog.getByText('It would do this').waitFor();
    await abort.confirm();
    await current.waitFor({ state: 'detached' });
  },

  async 'pause a flow and resume it'(page) {
    await openFlow(page);
    const pause = await action(page, 'Pause', { Minutes: '30', Reason: "the team's maintenance" });
    assert.equal(pause.command, `strait flow pause east--west --for 30m --reason 'the team'\\''s maintenance'`);
    assert.equal(pause.shown.trim(), `POST ${FLOW}/pause?duration_ms=1800000&reason=the+team%27s+maintenance`);
    const paused = await pause.confirm();
    assert.deepEqual(paused, { call: `POST ${FLOW}/pause`, query: { duration_ms: '1800000', reason: "the team's maintenance" }, body: '{}' });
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
    assert.deepEqual(await limit.confirm(), { call: `POST ${FLOW}/limit`, query: {}, body: '{"rate_limit_bytes": 1000000}' });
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
    assert.deepEqual(sync.calls.at(-1), { call: `POST ${FLOW}/groups:sync`, query: { dry_run: 'true' }, body: '{}' });
    await sync.confirm();
    await page.getByRole('link', { name: HOSTILE_GROUP, exact: true }).click();
    await heading(page, HOSTILE_GROUP);
    await page.getByRole('table', { name: 'Offsets' }).getByRole('row', { name: /^orders [0-9]/ }).first().waitFor();
  },

  async 'look up losses, ACLs, events and settings'(page) {
    await openFlow(page);
    for (const name of ['Losses', 'ACLs', 'Events', 'Settings']) {
      await section(page, name);
      await heading(page, name);
      assert.equal(await page.locator('[aria-current=page]').innerText().then((text) => text.split(' ')[0]), name);
    }
    await section(page, 'Configs');
    await page.getByRole('row', { name: /invoices.*max.message.bytes.*2000/ }).waitFor();
  },
};

// What an operator does with the console. Each task begins at the page of all flows.

import assert from 'node:assert/strict';
import { action, downloaded, heading, openFlow, pairOf, section } from './steps.mjs';
import { HOSTILE_GROUP } from './world.mjs';

const FLOW = '/v1/flows/east--west';

const openTopic = async (page, topic) => {
  await openFlow(page);
  await section(page, 'Topics');
  await page.getByRole('searchbox').pressSequentially(topic);
  await page.getByRole('rowheader').nth(1).waitFor({ state: 'detached' });
  await page.getByRole('rowheader').getByRole('link', { name: topic }).click();
  await heading(page, topic);
};

export const TASKS = {
  async 'see whether something needs attention'(page) {
    await page.getByText('The pair needs attention').waitFor();
    await pairOf(page).getByText(/has 1 partition in the state refused/).waitFor();
    await pairOf(page).getByText('unprotected', { exact: true }).waitFor();
    await pairOf(page).getByRole('group', { name: 'east' }).getByText('clients work here').waitFor();
  },

  async 'find five tabs in the top fifth of the screen'(page) {
    await openFlow(page);
    const tabs = page.getByRole('navigation', { name: 'Flow' });
    assert.equal(await tabs.getByRole('link').count(), 5);
    const { y, height } = await tabs.boundingBox();
    assert.ok(y + height < page.viewportSize().height / 5, `they end at ${y + height} pixels`);
  },

  async 'open a flow by keyboard'(page) {
    await page.keyboard.press('Tab');
    assert.equal(await page.evaluate(() => document.activeElement.textContent), 'Skip to the content');
    await page.keyboard.press('Enter');
    for (let presses = 0; !/east and west/.test(await page.evaluate(() => document.activeElement.closest('a')?.textContent)); presses += 1) {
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
    await page.getByRole('group', { name: 'Next step' }).getByRole('link', { name: 'Show partitions' }).click();
    const row = page.getByRole('table', { name: /^Partitions/ }).getByRole('row', { name: /invoices 0/ });
    assert.match(await row.innerText(), /refused[^]*needs a batch of [0-9]+ bytes/);
  },

  async 'skip the refused record'(page) {
    await openTopic(page, 'invoices');
    const skip = await action(page, 'Skip a record', { Reason: 'not needed' });
    assert.equal(skip.command, "strait repair skip east--west invoices --partition 0 --reason 'not needed'");
    assert.ok(await skip.dialog.getByRole('button', { name: 'Skip a record', exact: true }).isDisabled(), 'the effect is shown first');
    await skip.preview();
    await skip.dialog.getByText(/offsets never copied/).waitFor();
    assert.equal(skip.calls.at(-1).query.dry_run, 'true');
    const call = await skip.confirm();
    assert.deepEqual(call, { call: `POST ${FLOW}/topics/invoices/skip`, query: { reason: 'not needed' }, body: '{"partition": 0}' });
    await page.getByRole('navigation', { name: 'Breadcrumbs' }).getByRole('link').first().click();
    await section(page, 'Topics', 'Losses');
    await page.getByRole('row', { name: /invoices 0 refused Skipped by anonymous: not needed.* offset [0-9]+/ }).first().waitFor();
  },

  async 'rehearse a failover and read its report'(page) {
    page.setDefaultTimeout(60000);
    await openFlow(page);
    await section(page, 'Failover');
    const rehearse = await action(page, 'Rehearse', { Reason: 'every quarter' });
    const reports = page.getByRole('region', { name: 'Drills' }).locator('.report');
    // The run on the other screen may have left a report, which is the first until the page has been refreshed.
    const earlier = await reports.count();
    await rehearse.confirm();
    await reports.nth(earlier).waitFor();
    const report = reports.first();
    await report.locator('summary').click();
    await report.getByRole('row', { name: /canary records through the flow passed/ }).waitFor();
    assert.match(await downloaded(page, report.getByRole('link', { name: 'Markdown' })), /every quarter/);
  },

  async 'compare both sides'(page) {
    await openFlow(page);
    await section(page, 'Failover', 'Verification');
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
    assert.equal(isolate.command, 'strait failover drill east--west isolate --for 5m');
    await isolate.preview();
    await isolate.dialog.getByText('Strait would accept this request.').waitFor();
    assert.equal(isolate.calls.at(-1).body, '{"mode": "isolate", "isolate_ms": 300000}');
    await page.keyboard.press('Escape');
    await (await action(page, 'Switchover drill', {})).dialog.getByText('orders \u2192 east.orders').waitFor();
  },

  async 'ask for a failover and abort it'(page) {
    await openFlow(page);
    await section(page, 'Failover');
    const failover = await action(page, 'Force a failover to west', { Reason: 'fire' });
    assert.equal(failover.command, 'strait failover now east--west --reason fire');
    await failover.dialog.getByText('orders \u2192 east.orders').waitFor();
    assert.match(await failover.dialog.getByRole('status').innerText(), /^This move would lose/);
    await failover.dialog.getByText(/^Moves clients to west \(127.0.0.1:[0-9]+\)/).waitFor();
    assert.ok(await failover.dialog.getByRole('button', { name: 'Force a failover to west', exact: true }).isDisabled(), 'the id is typed first');
    await failover.dialog.getByLabel('To confirm').fill('east--west');
    await failover.confirm();
    const current = page.getByRole('group', { name: 'Current operation' });
    await current.getByText('awaiting approval').waitFor();
    const abort = await action(page, 'Abort', {});
    await abort.preview();
    await abort.dialog.getByText('Strait would accept this request.').waitFor();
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
    assert.equal(limit.command, 'strait flow update east--west --limit 1000000');
    assert.deepEqual(await limit.confirm(), { call: `POST ${FLOW}/limit`, query: {}, body: '{"rate_limit_bytes": 1000000}' });
    await (await action(page, 'Limit rate', { 'Bytes per second': '0' })).confirm();
  },

  async 'pause some partitions of a topic and resume them'(page) {
    await openTopic(page, 'orders');
    const pause = await action(page, 'Pause', { Partitions: '0, 2' });
    assert.equal(pause.command, 'strait flow pause east--west --topic orders --partition 0 --partition 2');
    assert.deepEqual(await pause.confirm(), { call: `POST ${FLOW}/topics/orders/pause`, query: {}, body: '{"partitions": [0, 2]}' });
    await (await action(page, 'Resume', { Partitions: '0, 2' })).confirm();
  },

  async 'pause and resume several topics'(page) {
    await openFlow(page);
    await section(page, 'Topics');
    for (const [verb, state] of [['Pause', 'paused'], ['Resume', 'running']]) {
      for (const topic of ['orders', 'payments']) await page.getByLabel(`Select ${topic}`).check();
      const change = await action(page.getByRole('group', { name: 'Selected topics' }), verb, {});
      assert.deepEqual(change.command.split('\n'), ['orders', 'payments'].map((topic) => `strait flow ${verb.toLowerCase()} east--west --topic ${topic}`));
      await change.confirm();
      for (const topic of ['orders', 'payments']) await page.getByRole('row', { name: `east.${topic} ${state}` }).waitFor();
    }
  },

  async 'remove a topic, add it again and recopy it'(page) {
    await openFlow(page);
    await section(page, 'Topics');
    const row = page.getByRole('row', { name: 'east.shipments running' });
    await page.getByLabel('Select shipments').check();
    const remove = await action(page, 'Remove', {});
    await remove.preview();
    await remove.dialog.getByText('shipments is no longer copied').waitFor();
    await remove.confirm();
    await row.waitFor({ state: 'detached' });
    const add = await action(page, 'Add topics', {});
    await add.dialog.getByRole('checkbox', { name: 'shipments' }).check();
    assert.equal((await add.confirm()).call, `POST ${FLOW}/topics/shipments/add`);
    await row.getByRole('link').click();
    await heading(page, 'shipments');
    const recopy = await action(page, 'Recopy', { Reason: 'damaged', 'To confirm': 'shipments' });
    await recopy.dialog.getByText('east.shipments is deleted at the target, offsets: 300').waitFor();
    await recopy.confirm();
    await page.getByText('Done: Recopy').waitFor();
  },

  async 'copy a topic again from a time'(page) {
    await openTopic(page, 'orders');
    const time = '2026-01-31T08:00:00Z';
    const reset = await action(page, 'Reset', { 'Copy from': time, Reason: 'restored' });
    assert.equal(reset.command, `strait repair reset east--west orders --to-datetime ${time} --reason restored`);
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
    assert.equal(sync.command, 'strait tools group sync east--west');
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
    await page.getByRole('link', { name: 'All events' }).click();
    await page.waitForURL(/events$/);
    await heading(page, 'Events');
    for (const names of [['Topics', 'Losses'], ['Topics', 'ACLs'], ['Settings']]) {
      await section(page, ...names);
      await heading(page, names.at(-1));
    }
    await section(page, 'Topics', 'Configs');
    await page.getByRole('row', { name: /invoices.*max.message.bytes.*2000/ }).waitFor();
  },
};

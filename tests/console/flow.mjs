// One flow with a record that the target refuses: every page, and the everyday tasks.

import assert from 'node:assert/strict';
import { askedForToken, keepsItsPlace, readableWithoutScript } from './behaviour.mjs';
import { TASKS } from './tasks.mjs';
import { HOSTILE_GROUP, fillOrders, inWorld, prepareRefusal, strait } from './world.mjs';

const FLOW = '/console/flows/east--west';
const SECTIONS = ['topics', 'partitions', 'groups', 'losses', 'configs', 'acls', 'verification', 'readiness', 'failover', 'events', 'settings', 'edit'];
const PAGES = {
  flows: '/',
  clusters: '/console/clusters',
  workers: '/console/workers',
  new: '/console/new',
  flow: FLOW,
  ...Object.fromEntries(SECTIONS.map((name) => [name, `${FLOW}/${name}`])),
  topic: `${FLOW}/topics/invoices`,
  group: `${FLOW}/groups/billing`,
  missing: '/console/flows/other',
};

export const oneFlow = ({ check, open, look, screens, waitForText }) =>
  inWorld(async ({ broker, daemon }) => {
    const [east, west] = await Promise.all([broker('east'), broker('west')]);
    fillOrders(east, ['billing', HOSTILE_GROUP]);
    // No task resets payments, so that its verification can pass.
    for (const topic of ['payments', 'shipments']) {
      strait(east, null, 'topic', 'create', topic, '--partitions', '1');
      strait(east, 'record\n'.repeat(300), 'produce', topic);
    }
    const refuseRecord = prepareRefusal(east, west, 'east.invoices');
    const flows = [['east', 'west', 'refresh_interval_ms = 1000\noperations_need_approval = true']];
    const address = await daemon('open', { clusters: { east, west }, flows });
    const stopAtRefusedRecord = async () => {
      refuseRecord();
      await waitForText(address, '/flows/east--west/partitions', 'needs a batch of');
    };
    await waitForText(address, '/flows/east--west/groups', 'billing');
    for (const screen of screens) {
      await stopAtRefusedRecord();
      for (const [name, task] of Object.entries(TASKS)) {
        await check(`${screen.name}: ${name}`, async () => {
          const { context, page, complaints } = await open(screen, address);
          await page.goto('/');
          await task(page);
          assert.deepEqual(complaints, []);
          await context.close();
        });
      }
    }
    await stopAtRefusedRecord();
    for (const screen of screens) {
      const { context, page } = await open(screen, address);
      for (const [name, path] of Object.entries(PAGES)) {
        await page.goto(path);
        for (const report of await page.locator('.report:first-of-type > summary').all()) await report.click();
        await look(page, screen, name);
      }
      await page.goto(PAGES.topic);
      await page.getByRole('button', { name: 'Reset', exact: true }).click();
      await look(page, screen, 'dialog');
      await context.close();
    }
    const addressWithTokens = await daemon('closed', { clusters: { east, west }, flows, hasTokens: true });
    for (const behaviour of [readableWithoutScript, keepsItsPlace, askedForToken]) {
      await check(behaviour.name, () => behaviour((options) => open({ ...screens.at(-1), ...options }, address), { addressWithTokens }));
    }
  });

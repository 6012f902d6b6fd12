// @ts-check
// An incident without the command line: create a flow, move it while its source dies, and bring it back. Commands only play the applications.

import assert from 'node:assert/strict';
import { action, pairOf, pickTopics, press, section, stands } from './steps.mjs';
import { HOSTILE_GROUP, fillOrders, inWorld, prepareRefusal, strait } from './world.mjs';

/**
 * @typedef {import('playwright-core').Page} Page
 * @typedef {(name: string) => Promise<void>} Look Takes a screenshot, and inspects the page.
 * @typedef {{ name: string }} Screen
 *
 * @typedef {object} Tools
 * @property {Screen[]} screens
 * @property {(name: string, task: () => Promise<void>) => Promise<void>} check
 * @property {(screen: Screen, address: string) => Promise<{ page: Page, complaints: string[] }>} open
 * @property {(page: Page, screen: Screen, name: string) => Promise<void>} look
 *
 * @typedef {object} World
 * @property {(name: string, address?: string) => Promise<string>} broker
 * @property {(name: string) => Promise<void>} kill
 * @property {(name: string, settings: object) => Promise<string>} daemon
 */

/**
 * Inspects the first page and the tabs of the flow that the pair's row leads to.
 * @param {Page} page
 * @param {Look} look
 * @param {string} state
 */
async function tour(page, look, state) {
  await look(state);
  await pairOf(page).getByRole('heading').getByRole('link').click();
  for (const tab of ['Summary', 'Topics', 'Groups', 'Failover']) {
    await section(page, tab);
    if (tab === 'Summary') {
      const unplanned = page.getByRole('button', { name: /^Unplanned move/ }).first();
      await (state === 'no-copy' ? page.getByText('Clients cannot move to a cluster that is down.') : unplanned).waitFor();
      assert.equal(await page.getByRole('button', { name: 'Resume' }).count(), 0);
    }
    await look(`${state}-${tab.toLowerCase()}`);
  }
  await page.goto('/');
}

/**
 * @param {Page} page
 * @param {Look} look
 */
async function create(page, look) {
  await pickTopics(page, ['orders', 'invoices']);
  await press(page, 'Preview');
  await page.getByText('orders is copied as orders').waitFor();
  await look('new-flow');
  await press(page, 'Create flow');
  await section(page, 'Groups');
  await page.getByRole('row', { name: /^billing synced.* 280 / }).waitFor();
  await page.goto('/');
  await pairOf(page).getByRole('link', { name: 'Show differences' }).click();
  await (await action(page.getByRole('row', { name: /max\.message\./ }), 'Accept', { Reason: 'invoices are small' })).confirm();
  await page.goto('/');
  await stands(page, 'protected', 'east');
  const { dialog } = await action(pairOf(page), 'Move to west', {});
  await dialog.getByText(/^[0-9]+ steps$/).click();
  for (const text of [/^This is a planned move/, /has no authorizer/, 'orders', 'billing', HOSTILE_GROUP, 'Close east to writes']) {
    await dialog.getByText(text, { exact: true }).waitFor();
  }
  await look('preview');
  await press(dialog, 'Cancel');
}

/**
 * The target refuses a record, so the move needs force and cannot end.
 * @param {Page} page
 * @param {Look} look
 */
async function beginMove(page, look) {
  await pairOf(page).getByText(/in the state refused/).first().waitFor();
  const move = await action(pairOf(page), 'Move to west', { Reason: 'east is unstable' });
  await move.dialog.getByText('It would not begin').waitFor();
  await look('refusal');
  await move.dialog.getByLabel('--force').check();
  assert.deepEqual(JSON.parse((await move.confirm()).body), { to: 'west', force: true });
  await pairOf(page).getByText(/Now: drain/).waitFor();
  await pairOf(page).getByRole('button', { name: 'Unplanned move to west' }).waitFor();
  await look('moving');
}

/**
 * @param {Page} page
 * @param {Look} look
 */
async function moveWithoutSource(page, look) {
  const next = pairOf(page).getByRole('group', { name: 'Next step' });
  await next.getByRole('button', { name: 'Unplanned move to west' }).waitFor();
  await pairOf(page).getByRole('link', { name: 'promote' }).waitFor();
  await tour(page, look, 'source-dead');
  const move = await action(next, 'Unplanned move to west', { Reason: 'east is lost' });
  assert.equal(move.command, "strait move east--west --to west --accept-loss --reason 'east is lost'");
  await move.dialog.getByText(/^This move would lose about 1 record /).waitFor();
  assert.ok(await move.dialog.getByRole('button', { name: 'Unplanned move to west', exact: true }).isDisabled(), 'the id is typed first');
  await move.dialog.getByLabel('To confirm').fill('east--west');
  await look('unplanned');
  await move.confirm();
  await stands(page, 'unprotected', 'west');
  await pairOf(page).getByText('no copy', { exact: true }).waitFor();
  await tour(page, look, 'no-copy');
}

/**
 * @param {Page} page
 * @param {Look} look
 */
async function moveBack(page, look) {
  await stands(page, 'protected', 'west');
  await page.getByText('2 of 2 pairs are protected').waitFor();
  await tour(page, look, 'returned');
  const move = await action(pairOf(page), 'Move to east', { Reason: 'east is back' });
  assert.deepEqual(JSON.parse((await move.confirm()).body), { to: 'east' });
  await stands(page, 'protected', 'east');
  await look('home');
}

/**
 * @param {Page} page
 * @param {Look} look
 */
async function moveOneTopic(page, look) {
  const move = await action(pairOf(page), 'Move to west', { Reason: 'one at a time' });
  await move.dialog.getByText('Options', { exact: true }).click();
  await move.dialog.getByLabel('Only these topics').fill('orders');
  await move.dialog.getByText('1 topic', { exact: true }).waitFor();
  await move.confirm();
  await stands(page, 'protected', 'west');
  await stands(page, 'protected', 'east');
  await look('one-topic');
}

/**
 * @param {Tools} tools
 * @param {Screen} screen
 * @param {World} world
 */
async function story(tools, screen, { broker, kill, daemon }) {
  const [east, west, north] = await Promise.all(['east', 'west', 'north'].map((name) => broker(name)));
  fillOrders(east, ['billing', HOSTILE_GROUP]);
  for (const cluster of [east, north]) strait(cluster, null, 'topic', 'create', 'shipments', '--partitions', '1');
  const refuseRecord = prepareRefusal(east, west, 'invoices');
  const address = await daemon('strait-1', { clusters: { east, west, north }, flows: [['north', 'west', '']] });
  const { page, complaints } = await tools.open(screen, address);
  /** @type {Look} */
  const look = (name) => tools.look(page, screen, `incident-${name}`);
  await page.goto('/');
  await create(page, look);
  refuseRecord();
  await beginMove(page, look);
  await kill('east');
  await moveWithoutSource(page, look);
  strait(west, 'written at west', 'produce', 'orders');
  await broker('east', east);
  await moveBack(page, look);
  assert.match(strait(east, null, 'consume', 'orders', '--from', 'beginning', '--max-messages', '301'), /written at west/);
  assert.match(strait(west, null, 'consume', 'invoices.unsent', '--from', 'beginning', '--max-messages', '1'), /large/);
  await moveOneTopic(page, look);
  assert.deepEqual(complaints, []);
  await page.context().close();
}

/** @param {Tools} tools */
export async function incident(tools) {
  for (const screen of tools.screens) {
    const name = `${screen.name}: create a flow, move it while its source dies, and bring it back`;
    await inWorld((/** @type {World} */ world) => tools.check(name, () => story(tools, screen, world)));
  }
}

// The life of a flow: create and edit it, find a stuck partition, lose the source, fail over with a
// second person's approval, and fail back.

import assert from 'node:assert/strict';
import { action, downloaded, heading, pairOf, pickTopics, press, section, signIn } from './steps.mjs';
import { TOKENS, fillOrders, inWorld, prepareRefusal, strait } from './world.mjs';

const field = (page, key) => page.getByLabel(key, { exact: true });
const preview = (page) => page.getByRole('region', { name: 'Preview' });

async function createFlow(page, look) {
  await pickTopics(page, []);
  await page.getByLabel('Selected topics').fill('orders(');
  await press(page, 'Preview');
  await preview(page).getByText(/^No preview: .*topics/).waitFor();
  await page.getByLabel('Selected topics').fill('orders\ninvoices');
  for (const title of ['Advanced settings', 'Failover']) await page.locator('summary', { hasText: title }).click();
  await field(page, 'operations_need_approval').selectOption('true');
  assert.ok(await page.getByRole('button', { name: 'Create flow' }).isDisabled(), 'the preview comes first');
  await press(page, 'Preview');
  await preview(page).getByText('orders is copied as orders').waitFor();
  const command = `strait flow create east--west 'topics=["orders","invoices"]' rename=identity operations_need_approval=true`;
  assert.equal(await page.getByRole('region', { name: 'Command line' }).innerText(), command);
  await look('create');
  await press(page, 'Create flow');
  await page.getByRole('heading', { name: /east . west/ }).waitFor();
}

async function editFlow(page, look) {
  const edit = async (change, expected) => {
    await section(page, 'Settings');
    await page.getByRole('link', { name: 'Edit' }).click();
    await page.locator('summary', { hasText: 'Monitoring' }).click();
    await change();
    await press(page, 'Preview');
    await preview(page).getByText(expected).waitFor();
  };
  await edit(() => field(page, 'rpo_target_ms').fill('300000'), /^rpo_target_ms: 60000 . 300000$/);
  await press(page, 'Apply');
  await page.getByRole('row', { name: /rpo_target_ms.*300000.*REST by alice/ }).waitFor();
  await edit(() => page.getByLabel(/^Remove this change.*rpo_target_ms/).check(), /^rpo_target_ms: 300000 . 60000$/);
  await look('change');
  // Somebody else changes the flow before this change is applied.
  const headers = { Authorization: `Bearer ${TOKENS.bob}` };
  assert.ok((await page.request.post('/v1/flows/east--west/limit', { headers, data: { rate_limit_bytes: 10000000 } })).ok());
  await press(page, 'Apply');
  await preview(page).getByText(/^Not done: The flow was changed meanwhile/).waitFor();
}

async function findStuckPartition(page) {
  await page.goto('/');
  await pairOf(page).getByRole('group', { name: 'Next step' }).getByRole('link', { name: 'Show partitions' }).click();
  await page.getByRole('row', { name: /invoices 0 refused.*needs a batch of/ }).getByRole('link').click();
  await heading(page, 'invoices');
  const skip = await action(page, 'Skip a record', { Reason: 'too large' });
  await skip.preview();
  await skip.confirm();
  await page.getByRole('row', { name: /^0 running/ }).waitFor();
}

/** The second person finds the operation as the next step on the first page. */
async function approve(page, kind, look) {
  await page.goto('/');
  await page.getByText(`A ${kind} is awaiting approval. alice asked`).getByRole('link').click();
  await heading(page, 'Operations');
  await look(`approve-${kind}`, page);
  const approval = await action(page, 'Approve', {});
  await approval.confirm();
  if (kind === 'failback') {
    await page.getByRole('progressbar', { name: 'Progress of the failback' }).waitFor();
    await look('progress', page);
  }
  await page.locator('summary', { hasText: new RegExp(`${kind} +passed`) }).waitFor();
}

async function story({ open, look: lookAt }, screen, { broker, kill, daemon }) {
  const [east, west, north] = await Promise.all(['east', 'west', 'north'].map((name) => broker(name)));
  fillOrders(east, ['billing']);
  prepareRefusal(east, west, 'invoices')();
  const address = await daemon('first', { clusters: { east, west, north }, flows: [['north', 'west', '']], hasTokens: true });
  const [alice, bob] = [await open(screen, address), await open(screen, address)];
  const { page } = alice;
  const look = (name, shown = page) => lookAt(shown, screen, name);
  await signIn(page, TOKENS.alice);
  await signIn(bob.page, TOKENS.bob);
  assert.equal(await bob.page.getByRole('link', { name: 'New flow' }).count(), 0, 'an operator creates no flows');

  await createFlow(page, look);
  await editFlow(page, look);
  await findStuckPartition(page);
  await page.goto('/console/flows/east--west/groups');
  await page.getByRole('row', { name: /^billing synced/ }).waitFor();

  await kill('east');
  await section(page, 'Summary');
  await page.getByRole('definition').getByText('unreachable').waitFor();
  await look('source-down');
  await section(page, 'Failover');
  const failover = await action(page, 'Force a failover to west', { Reason: 'east is lost', 'To confirm': 'east--west' });
  await failover.dialog.getByText(/^This move would lose/).waitFor();
  await look('fail-over');
  await failover.confirm();
  await approve(bob.page, 'failover', look);
  await page.goto('/');
  await pairOf(page).getByRole('group', { name: 'west' }).getByText('clients work here').waitFor();
  await page.getByText('alice failed over to west').waitFor();
  await look('failed-over');
  strait(west, 'written at west', 'produce', 'orders');

  await broker('east', east);
  await page.goto('/console/clusters');
  await page.getByRole('row', { name: /^east .* up / }).waitFor();
  await page.goto('/console/flows/east--west/failover');
  await page.locator('summary', { hasText: /reverse +passed/ }).waitFor();
  await look('copy-back');
  await pairOf(page).filter({ hasNotText: /not yet checked|is not ready for|reverse is/ }).getByText('current copy').waitFor();
  const failback = await action(page, 'Move to east', { Reason: 'east is back' });
  await failback.dialog.getByText('Options', { exact: true }).click();
  await failback.dialog.getByLabel('Replay them').check();
  await failback.confirm();
  await approve(bob.page, 'failback', look);
  const report = bob.page.locator('.report').first();
  await report.locator('summary').click();
  assert.match(await downloaded(bob.page, report.getByRole('link', { name: 'Markdown' })), /east is back/);
  await page.goto('/');
  await page.getByText('alice failed back to east').waitFor();
  await pairOf(page).getByRole('group', { name: 'east' }).getByText('clients work here').waitFor();
  await pairOf(page).getByText('current copy').waitFor();
  await look('failed-back');
  const records = strait(east, null, 'consume', 'orders', '--from', 'beginning', '--max-messages', '301');
  assert.match(records, /written at west/);
  for (const { context, complaints } of [alice, bob]) {
    // Chromium reports each refused call: here the missing token, the wrong pattern and the outdated form.
    assert.deepEqual(complaints.filter((complaint) => !/status of (401|422|412)/.test(complaint)), []);
    await context.close();
  }
}

export async function failoverAndBack(tools) {
  for (const screen of tools.screens) {
    const name = `${screen.name}: create a flow, find a stuck partition, fail over with approval, and fail back`;
    await inWorld((world) => tools.check(name, () => story(tools, screen, world)));
  }
}

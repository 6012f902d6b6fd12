// What the console says in states that are easy to misread: pauses, drills, a restart, a first copy, a deleted topic and wrong input.
// The situations share two clusters and a daemon.

import assert from 'node:assert/strict';
import { action, call, heading, inSituations, nextStep, openFlow, pairOf, press, problemCodes, section, stands } from './steps.mjs';
import { TOKENS, inWorld, prepareRefusal, strait } from './world.mjs';

const FLOW = '/console/flows/east--west';
const TIME = '[0-9-]{10}T[0-9:]{8}Z';

const figure = (page, title) => page.locator('dl.numbers > div', { has: page.getByRole('term').getByText(title, { exact: true }) }).getByRole('definition');
const isValid = (field) => field.evaluate((input) => input.checkValidity());
const resetGroup = (cluster, offset) => strait(cluster, null, 'group', 'reset', 'billing', '--topic', 'orders', '--to-offset', String(offset), '--yes');

function fill(cluster, topic, records) {
  strait(cluster, null, 'topic', 'create', topic, '--partitions', '1');
  strait(cluster, 'record\n'.repeat(records), 'produce', topic);
}

const SITUATIONS = {
  async 'a group has its real offsets under the names of both clusters'(page, look, { east, west }) {
    await stands(page, 'protected', 'east');
    resetGroup(east, 100);
    await page.goto(`${FLOW}/groups`);
    await page.getByRole('row', { name: /^billing synced 3,900 / }).getByRole('link').click();
    resetGroup(west, 3000);
    await page.getByRole('row', { name: /^orders 0 100 3,900 3,000 100 / }).waitFor();
    const titles = await page.getByRole('columnheader').allInnerTexts();
    assert.deepEqual(titles.slice(1, 4), ['Offset at east', 'Lag at east', 'Offset at west']);
    await look('group-ahead');
  },

  async 'the card leads to the differences between the clusters, and one can be accepted there'(page, look, { east, west }) {
    await pairOf(page).getByRole('link', { name: /^[0-9]+ differences?$/ }).click();
    await heading(page, 'Differences');
    const row = page.getByRole('row', { name: /^group\/billing/ });
    await row.waitFor();
    await look('differences');
    const accept = await action(row, 'Accept', { Reason: 'a test' });
    assert.match(accept.command, /^strait repair accept east--west group\/billing\S* --reason 'a test'$/);
    await accept.confirm();
    await row.getByText('accepted', { exact: true }).waitFor();
    resetGroup(east, 3000);
    resetGroup(west, 3000);
    await page.goto('/');
    await stands(page, 'protected', 'east');
  },

  async 'a timed pause shows its end, and says that the offsets of groups are old'(page, look, { east }) {
    await openFlow(page);
    const pause = await action(page, 'Pause', { Minutes: '30' });
    await pause.preview();
    await pause.dialog.getByText(new RegExp(`^The flow resumes at ${TIME}`)).waitFor();
    assert.doesNotMatch(await pause.dialog.getByRole('status').innerText(), /paused_until_ms/);
    await pause.confirm();
    strait(east, 'record\n'.repeat(70), 'produce', 'orders');
    await page.goto('/');
    await pairOf(page).getByText(new RegExp(`is paused until ${TIME}`)).waitFor();
    await look('timed-pause');
    await page.goto(`${FLOW}/groups`);
    await page.getByRole('row', { name: /^billing outdated unknown/ }).getByRole('link').click();
    await page.getByText(/so these offsets date from [0-9:]{8}/).waitFor();
    assert.equal(await page.getByRole('button', { name: 'Sync group' }).count(), 0);
    const refusal = await page.request.post('/v1/flows/east--west/groups/billing/sync', { data: {} });
    assert.match(await refusal.text(), /is paused/);
    await look('paused-group');
  },

  async 'a restart does not shorten the lag of a paused flow, or deny its groups'(page, look, { restart }) {
    const longLag = /^up to ([3-5][0-9] s|[0-9]+ min .*)$/;
    await page.goto(FLOW);
    await figure(page, 'Lag').getByText(longLag).waitFor();
    const address = await restart();
    await page.goto(`${address}${FLOW}`);
    await figure(page, 'Lag in records').getByText('70', { exact: true }).waitFor();
    assert.match(await figure(page, 'Lag').innerText(), new RegExp(`${longLag.source}|^unknown$`));
    await look('restarted');
    await section(page, 'Groups');
    await page.getByText(/^The groups are not known/).waitFor();
    assert.doesNotMatch(await page.getByRole('main').innerText(), /No groups/);
    await look('restarted-groups');
    await section(page, 'Summary');
    await (await action(page, 'Resume', {})).confirm();
  },

  async 'a deleted topic is a problem, and the next step restores it'(page, look, { east }) {
    await stands(page, 'protected', 'east');
    strait(east, null, 'topic', 'delete', 'refunds', '--yes');
    await pairOf(page).getByText('east no longer has the topic refunds, but west still has its copy.').waitFor();
    assert.deepEqual(await problemCodes(page), ['topic_deleted']);
    await look('topic-deleted');
    const restore = await action(nextStep(page), 'Restore', { Reason: 'a mistake', 'To confirm': 'refunds' });
    await restore.dialog.getByText('Records that are produced at the source: 50').waitFor();
    await restore.confirm();
    await stands(page, 'protected', 'east');
    assert.equal(strait(east, null, 'consume', 'refunds', '--from', 'beginning', '--max-messages', '50').match(/record/g).length, 50);
  },

  async 'accepting the deletion of a topic ends the problem, and so does pruning its copy'(page, _, { east }) {
    const remedies = { drafts: ['differences:accept', { name: 'topic/drafts' }], notes: ['topics/notes/prune', {}] };
    for (const [topic, [path, body]] of Object.entries(remedies)) {
      strait(east, null, 'topic', 'delete', topic, '--yes');
      await pairOf(page).getByText(`east no longer has the topic ${topic}, but`).waitFor();
      await call(page, 'POST', `east--west/${path}`, body);
      await stands(page, 'protected', 'east');
    }
  },

  async 'the first copy of a backlog shows what is left, and is no critical problem'(page, look, { east }) {
    await call(page, 'PATCH', 'east--west', { rate_limit_bytes: 50000, rpo_target_ms: 5000, topics_exclude: ['history'] });
    strait(east, null, 'topic', 'create', 'history', '--partitions', '1');
    strait(east, `${'x'.repeat(999)}\n`.repeat(20000), 'produce', 'history');
    await call(page, 'PATCH', 'east--west', { topics_exclude: null });
    await pairOf(page).getByText(/is making its first copy of 1 topic, with [0-9]+ records left/).waitFor();
    const problems = await problemCodes(page);
    assert.ok(problems.includes('first_copy') && !problems.includes('rpo_breached'), problems.join());
    await look('first-copy');
    await call(page, 'PATCH', 'east--west', { rate_limit_bytes: null, rpo_target_ms: null });
    await stands(page, 'protected', 'east');
  },

  async 'a drill that isolates the flow is not called an indefinite pause'(page, look) {
    await page.goto(`${FLOW}/failover`);
    const isolate = await action(page, 'Isolate', { Minutes: '1' });
    await isolate.confirm();
    await page.goto('/');
    await pairOf(page).getByText(new RegExp(`^A drill runs until ${TIME}`)).waitFor();
    assert.doesNotMatch(await pairOf(page).innerText(), /indefinitely|Resume/);
    await look('isolated');
    await stands(page, 'protected', 'east');
  },

  async 'a topic that is deleted after a move is a problem too'(page, look, { west }) {
    await (await action(pairOf(page), 'Move to west', { Reason: 'a test' })).confirm();
    await stands(page, 'protected', 'west');
    strait(west, null, 'topic', 'delete', 'refunds', '--yes');
    await pairOf(page).getByText('west no longer has the topic refunds, but east still has its copy.').waitFor();
    await look('topic-deleted-after-move');
    const restore = await action(nextStep(page), 'Restore', { Reason: 'a mistake', 'To confirm': 'refunds' });
    await restore.dialog.getByText('Records that are produced at the source: 50').waitFor();
    await restore.confirm();
    await stands(page, 'protected', 'west');
    await (await action(pairOf(page), 'Move to east', { Reason: 'a test' })).confirm();
    await stands(page, 'protected', 'east');
  },

  async 'a reason of spaces and a percentage above 100 are refused in their fields'(page) {
    const reason = (await action(pairOf(page), 'Move to west', { Reason: '   ' })).dialog.getByLabel('Reason');
    assert.equal(await isValid(reason), false);
    await reason.fill(' a test ');
    assert.equal(await isValid(reason), true);
    await page.goto(`${FLOW}/verification`);
    const percent = (await action(page, 'Verify', {})).dialog.getByLabel('Percent');
    for (const [text, expected] of [['101', false], ['100.5', false], ['0', false], ['0.5', true], ['100', true]]) {
      await percent.fill(text);
      assert.equal(await isValid(percent), expected, text);
    }
  },

  async 'an outdated form asks for a reload, and shows no ETag'(page, look) {
    await page.goto(`${FLOW}/edit`);
    await page.locator('summary', { hasText: 'Monitoring' }).click();
    await page.getByLabel('rpo_target_ms', { exact: true }).fill('300000');
    await call(page, 'POST', 'east--west/limit', { rate_limit_bytes: 10000000 });
    await press(page, 'Preview');
    const result = page.locator('[data-result]');
    await result.getByText(/Reload the form/).waitFor();
    assert.doesNotMatch(await result.innerText(), /ETag|"/);
    await look('outdated-form');
    await press(page, 'Reload');
    await result.getByText(/Reload the form/).waitFor({ state: 'detached' });
  },

  async 'a failed rehearsal is announced as failed, where the operator sees it'(page, look, { east, west }) {
    prepareRefusal(east, west, 'invoices')();
    await pairOf(page).getByText(/in the state refused/).first().waitFor();
    await page.setViewportSize({ width: 390, height: 500 });
    await page.goto(`${FLOW}/failover`);
    await (await action(page, 'Rehearse', {})).confirm();
    const { y } = await page.locator('#done .error', { hasText: /^Failed: Rehearse/ }).boundingBox();
    assert.ok(y >= 0 && y < 500, `the announcement is at ${y} pixels`);
    await look('failed-rehearsal');
  },

  async 'no move is offered to a standby that is down'(page, look, { kill }) {
    await kill('west');
    await page.goto(FLOW);
    await page.getByText('Clients cannot move to a cluster that is down.').waitFor();
    assert.equal(await page.getByRole('button', { name: /move to/i }).count(), 0);
    await look('standby-down');
  },

  async 'a token with a euro sign is called wrong, and the right one still works'(page, look, { daemon, east, west }) {
    await page.goto(await daemon('closed', { clusters: { east, west }, flows: [['east', 'west', '']], hasTokens: true }));
    await page.getByLabel('Access token').fill('12\u20ac');
    await press(page, 'Continue');
    await page.getByRole('alert').getByText(/^The token is wrong/).waitFor();
    await look('wrong-token');
    await page.getByLabel('Access token').fill(TOKENS.carol);
    await press(page, 'Continue');
    await heading(page, 'Flows');
  },
};

export const unusualStates = (tools) =>
  inWorld(async ({ broker, kill, daemon }) => {
    const [east, west] = await Promise.all([broker('east'), broker('west')]);
    for (const [topic, records] of Object.entries({ orders: 4000, refunds: 50, drafts: 1, notes: 1 })) fill(east, topic, records);
    strait(east, null, 'consume', 'orders', '--group', 'billing', '--from', 'beginning', '--max-messages', '20');
    const flows = [['east', 'west', 'rename = "identity"\nrefresh_interval_ms = 1000\nsync_group_offsets_interval_ms = 1000']];
    const start = () => daemon('open', { clusters: { east, west }, flows });
    let address = await start();
    const restart = async () => {
      await kill('open');
      address = await start();
      return address;
    };
    await inSituations(tools, () => address, SITUATIONS, { east, west, kill, daemon, restart });
  });

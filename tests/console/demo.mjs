// What the console says while clients run: limits, aborted moves, a dead gateway, failovers and the way back.
// The situations share one `strait demo --gateway`, and each leaves it protected with clients at east.

import assert from 'node:assert/strict';
import { action, call, inSituations, nextStep, openFlow, pairOf, problemCodes, section, stands } from './steps.mjs';
import { inDemo } from './world.mjs';

const FLOW = '/console/flows/east--west';

const limit = (page, bytes) => call(page, 'POST', 'east--west/limit', { rate_limit_bytes: bytes });
const waitForBacklog = (page) => pairOf(page).getByText(/ records of the last (1[2-9]|[2-9][0-9]) s$/).waitFor();

async function move(page, cluster) {
  await page.goto('/');
  const planned = await action(pairOf(page), `Move to ${cluster}`, { Reason: 'a test' });
  await planned.confirm();
  await stands(page, 'protected', cluster);
}

/** Loses east with a backlog, fails over, and brings east back. */
async function failOver(page, look, { demo }) {
  await limit(page, 3000);
  await waitForBacklog(page);
  demo('kill', 'east', '--stay-down');
  await nextStep(page).getByRole('button', { name: 'Unplanned move to west' }).waitFor();
  const unplanned = await action(nextStep(page), 'Unplanned move to west', { Reason: 'east is lost', 'To confirm': 'east--west' });
  const [, estimate] = (await unplanned.dialog.getByText(/^This move would lose/).innerText()).match(/about ([0-9]+) records/);
  await unplanned.confirm();
  await stands(page, 'unprotected', 'west');
  await page.goto(`${FLOW}/failover`);
  const report = page.getByRole('region', { name: 'Operations' }).locator('.report').first();
  await report.locator('summary').click();
  assert.match(await report.innerText(), new RegExp(`the estimate was ${estimate}\\b`));
  // The demo would have started east again long ago.
  await pairOf(page).getByRole('group', { name: 'east' }).getByText('down', { exact: true }).waitFor();
  await look('failover-report');
  await limit(page, 0);
  demo('start', 'east');
  await page.goto('/');
  await stands(page, 'protected', 'west');
}

async function previewMoveBack(page) {
  const back = await action(pairOf(page), 'Move to east', { Reason: 'east is back' });
  await back.dialog.getByText('Options', { exact: true }).click();
  return { ...back, choose: (value) => back.dialog.locator(`[name=unsent][value=${value}]`).check() };
}

const SITUATIONS = {
  async 'the preview has a sentence for each step of the gateway'(page, look) {
    await stands(page, 'protected', 'east');
    const { dialog } = await action(pairOf(page), 'Move to west', {});
    await dialog.getByText(/^[0-9]+ steps$/).click();
    const steps = await dialog.locator('ol > li').allInnerTexts();
    assert.ok(steps.includes('Switch the gateway to the new side'), steps.join('\n'));
    assert.deepEqual(steps.filter((step) => !/^[A-Z]/.test(step)), []);
    await look('gateway-preview');
  },

  async 'the preview warns of a rate limit, and the abort of the move is a red notice with its reason and report'(page, look) {
    await limit(page, 3000);
    await waitForBacklog(page);
    const planned = await action(pairOf(page), 'Move to west', { Reason: 'a test' });
    await planned.dialog.getByText(/^The copy is [0-9]+ seconds behind/).waitFor();
    await planned.dialog.getByText(/rate limit of 3,000 bytes per second/).waitFor();
    assert.equal(await planned.dialog.locator('.outcome.good').count(), 0);
    await look('limited-preview');
    await planned.confirm();
    const notice = pairOf(page).locator('[role=alert].bad');
    await notice.getByText('Clients did not move to west.').waitFor();
    const [, reason] = (await notice.innerText()).match(/aborted at [0-9:]+: (.{20})/);
    const event = page.getByRole('listitem').filter({ hasText: 'was aborted' });
    assert.ok((await event.innerText()).includes(reason), 'the event has the reason too');
    await event.getByRole('link', { name: 'Report' }).waitFor();
    await look('aborted');
    await notice.getByRole('link', { name: 'Show the report' }).click();
    await page.locator('summary', { hasText: /promote +aborted/ }).waitFor();
  },

  async 'the rate limit is named as the cause of the lag, and the next step removes it'(page, look) {
    await limit(page, 3000);
    await pairOf(page).getByText(/Its rate limit of 3000 bytes per second holds it back/).waitFor();
    await look('limited');
    const remove = await action(nextStep(page), 'Limit rate', {});
    assert.equal(remove.command, 'strait flow update east--west --limit 0');
    await remove.confirm();
    await stands(page, 'protected', 'east');
  },

  async 'a gateway without a live instance is a problem on the first page and in the metrics'(page, look, { signal }) {
    signal('gateway', 'SIGSTOP');
    try {
      await pairOf(page).getByText(/^No instance of the gateway has reported/).waitFor();
      await page.getByText('The pair needs attention').waitFor();
      assert.deepEqual(await problemCodes(page), ['gateway_down']);
      await look('gateway-down');
    } finally {
      signal('gateway', 'SIGCONT');
    }
    await stands(page, 'protected', 'east');
  },

  async 'a pair has one history, and shows no heartbeats among its topics'(page, look) {
    await page.goto(`${FLOW}/failover`);
    await (await action(page, 'Rehearse', {})).confirm();
    await page.getByRole('region', { name: 'Drills' }).locator('summary', { hasText: /rehearse +passed/ }).waitFor();
    await section(page, 'Failover', 'Verification');
    await (await action(page, 'Verify', {})).confirm();
    await page.getByRole('definition').getByText('passed').waitFor();
    await move(page, 'west');
    assert.equal(await pairOf(page).getByRole('alert').count(), 0, 'a later move ends the notice of an abort');
    await openFlow(page);
    await page.getByRole('heading', { name: /^west . east$/ }).waitFor();
    await page.getByRole('region', { name: 'Events' }).getByText(/moved clients to west/).waitFor();
    await section(page, 'Failover');
    await page.locator('summary', { hasText: /promote +passed/ }).waitFor();
    const drill = page.getByRole('region', { name: 'Drills' }).locator('.report').first();
    await drill.locator('summary', { hasText: /rehearse +passed/ }).click();
    assert.ok((await page.request.get(await drill.getByRole('link', { name: 'JSON' }).getAttribute('href'))).ok());
    await look('history');
    await section(page, 'Failover', 'Verification');
    await page.getByRole('definition').getByText('passed').waitFor();
    await section(page, 'Topics');
    await page.getByRole('rowheader', { name: /orders/ }).waitFor();
    assert.doesNotMatch(await page.getByRole('main').innerText(), /heartbeats/);
    await page.goto('/');
    const { dialog } = await action(pairOf(page), 'Move to east', {});
    await dialog.getByText('1 topic', { exact: true }).waitFor();
    await move(page, 'east');
    await page.goto(`${FLOW}/topics`);
    await page.getByRole('rowheader', { name: /orders/ }).waitFor();
    assert.doesNotMatch(await page.getByRole('main').innerText(), /heartbeats/);
  },

  async 'a failover has one estimate, the preview says what each choice does with unsent records, and saved ones are named'(page, look, world) {
    await failOver(page, look, world);
    const back = await previewMoveBack(page);
    const start = back.dialog.getByRole('button', { name: 'Move to east', exact: true });
    for (const [choice, text] of [['replay', 'It replays'], ['drop', 'It gives up'], ['export', 'It leaves aside']]) {
      await back.choose(choice);
      await back.dialog.getByText(new RegExp(`^${text} [0-9,]+ records that only east has`)).waitFor();
      assert.equal(await back.dialog.getByLabel('To confirm').isVisible(), choice === 'drop');
      if (choice === 'drop') assert.ok(await start.isDisabled(), 'the id is typed first');
      await look(`unsent-${choice}`);
    }
    await back.confirm();
    await stands(page, 'protected', 'east');
    await page.goto(`${FLOW}/losses`);
    await page.getByRole('row', { name: /^orders 0 unsent .*They are saved in orders\.unsent at west/ }).waitFor();
    assert.doesNotMatch(await page.getByRole('table', { name: 'Losses' }).innerText(), /refused/);
    await look('saved');
  },

  async 'a move back that replays unsent records passes'(page, _, world) {
    await failOver(page, async () => {}, world);
    const back = await previewMoveBack(page);
    await back.choose('replay');
    await back.dialog.getByText(/^It replays/).waitFor();
    await back.confirm();
    await stands(page, 'protected', 'east');
  },

  async 'the live instance of the gateway is not listed among those that have crashed'(page, look, { demo }) {
    await openFlow(page);
    for (const silent of ['1 silent instance', '2 silent instances']) {
      demo('kill', 'gateway');
      await page.getByText(silent, { exact: true }).waitFor();
    }
    assert.equal(await page.getByRole('table', { name: 'Gateway instances' }).getByRole('rowheader').count(), 1);
    await page.getByRole('table', { name: 'Gateway instances' }).getByText('up', { exact: true }).waitFor();
    await look('silent-instances');
  },
};

export const runningClients = (tools) => inDemo((world) => inSituations(tools, () => world.address, SITUATIONS, world));

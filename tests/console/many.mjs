// Thirty flows that two workers share, with long names and a cluster that is down.

import assert from 'node:assert/strict';
import { action } from './steps.mjs';
import { inWorld, strait } from './world.mjs';

const SOURCES = ['berlin', 'lisbon', 'madrid', 'oslo', 'production-eu-central-1-payments', 'retired'];
const TARGETS = ['dr-east', 'dr-west', 'analytics', 'archive', 'lab'];
const LONG_TOPIC = 'com.example.payments.settlement_requests.v2.partitionedbymerchantandcurrency';

const verdicts = (page) => page.locator('#pairs .verdict').allInnerTexts();

export const manyFlows = ({ check, open, look, screens, waitForText }) =>
  inWorld(async ({ broker, kill, daemon }) => {
    const [source, target, retired] = await Promise.all([broker('source'), broker('target'), broker('retired')]);
    await kill('retired');
    const clusters = Object.fromEntries([
      ...SOURCES.map((alias) => [alias, alias === 'retired' ? retired : source]),
      ...TARGETS.map((alias) => [alias, target]),
    ]);
    const topicOf = (alias) => (alias === 'lab' ? LONG_TOPIC : `for-${alias}`);
    for (const alias of TARGETS) {
      strait(source, null, 'topic', 'create', topicOf(alias), '--partitions', '2');
      strait(source, 'record\n'.repeat(1234), 'produce', topicOf(alias));
    }
    const settings = (to) => `topics = ["${topicOf(to)}"]\nshards = 1\nheartbeat_interval_ms = 0\ncheckpoints = false\noffset_syncs = "off"`;
    const flows = SOURCES.flatMap((from) => TARGETS.map((to) => [from, to, `${settings(to)}\npaused = ${from === 'oslo' && to === 'lab'}`]));
    const address = await daemon('first', { clusters, flows });
    await waitForText(address, '/flows/berlin--lab', 'current copy');
    await waitForText(address, '/?state=unprotected', 'pair-retired--lab');

    const shared = { clusters: { source, target }, flows: [['source', 'target', 'topics = ["for-.*"]\nshards = 4']], more: 'worker_group = "strait"' };
    const [worker] = await Promise.all(['worker-1', 'worker-2'].map((name) => daemon(name, shared)));
    await waitForText(worker, '/workers', /(2 shards[^]*){2}/);

    for (const screen of screens) {
      const { context, page } = await open(screen, address);
      const pages = {
        'many-flows': '/',
        'many-clusters': '/console/clusters',
        'many-topics': `/console/flows/${SOURCES[4]}--lab/topics`,
        'many-workers': `${worker}/console/workers`,
      };
      for (const [name, path] of Object.entries(pages)) {
        await page.goto(path);
        await look(page, screen, name);
      }
      await check(`${screen.name}: drain a worker and undo it`, async () => {
        const drain = await action(page, 'Drain', {});
        assert.equal(drain.command, 'strait tools worker drain worker-1');
        await drain.confirm();
        await page.getByRole('row', { name: /^worker-1 .* drained/ }).waitFor();
        await (await action(page, 'Undo drain', {})).confirm();
        await page.getByRole('row', { name: /^worker-1 .* running/ }).waitFor();
      });
      await check(`${screen.name}: sort and filter 30 flows`, async () => {
        await page.goto('/');
        assert.equal((await verdicts(page)).length, 30);
        assert.equal((await verdicts(page))[0], 'unprotected');
        await page.getByRole('link', { name: 'By name' }).click();
        await page.getByRole('article').first().getByRole('heading', { name: 'berlin and analytics' }).waitFor();
        await page.getByRole('searchbox').pressSequentially('oslo');
        await page.getByRole('article').nth(TARGETS.length).waitFor({ state: 'detached' });
        assert.match(page.url(), /find=oslo/);
        assert.equal((await verdicts(page)).length, TARGETS.length);
      });
      await context.close();
    }
  });

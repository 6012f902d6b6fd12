// Runs all tasks on a phone and a wide screen, and checks each page in both with axe, dark and light.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { TASKS } from './tasks.mjs';
import { askedForToken, keepsItsPlace, readableWithoutScript } from './behaviour.mjs';
import { startWorld } from './world.mjs';

const folder = resolve(process.argv[2]);
const require = createRequire(`${folder}/`);
const { chromium } = require('playwright-core');
const axe = readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8');

const SCREENS = [
  { name: 'phone', viewport: { width: 360, height: 740 }, colorScheme: 'dark' },
  { name: 'wide', viewport: { width: 1440, height: 900 }, colorScheme: 'light' },
];
const PAGES = {
  flows: '/',
  flow: '/console/flows/east--west',
  topics: '/console/flows/east--west/topics',
  topic: '/console/flows/east--west/topics/invoices',
  partitions: '/console/flows/east--west/partitions',
  groups: '/console/flows/east--west/groups',
  losses: '/console/flows/east--west/losses',
  readiness: '/console/flows/east--west/readiness',
  failover: '/console/flows/east--west/failover',
  events: '/console/flows/east--west/events',
  settings: '/console/flows/east--west/settings',
  missing: '/console/flows/other',
};

let failures = 0;

async function check(name, task) {
  try {
    await task();
    console.log(`ok      ${name}`);
  } catch (error) {
    failures += 1;
    console.log(`FAILED  ${name}\n${error.stack}`);
  }
}

/** A page of its own, and everything that its console complains about. */
async function open(browser, options, address) {
  const context = await browser.newContext({ baseURL: address, reducedMotion: 'reduce', ...options });
  const page = await context.newPage();
  page.setDefaultTimeout(10000);
  const complaints = [];
  page.on('console', (message) => message.type() === 'error' && complaints.push(message.text()));
  page.on('pageerror', (error) => complaints.push(error.message));
  return { context, page, complaints };
}

async function isAccessible(page) {
  const { violations } = await page.evaluate(`${axe}; axe.run(document, { resultTypes: ['violations'] })`);
  const serious = violations.filter(({ impact }) => ['serious', 'critical'].includes(impact));
  const found = serious.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html} ${node.failureSummary}`));
  assert.deepEqual(found, []);
  const wider = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
  assert.ok(wider <= 0, `the page is ${wider} pixels too wide`);
}

async function runTasks(browser, address, screen) {
  for (const [name, task] of Object.entries(TASKS)) {
    await check(`${screen.name}: ${name}`, async () => {
      const { context, page, complaints } = await open(browser, screen, address);
      await page.goto('/');
      await task(page);
      assert.deepEqual(complaints, []);
      await context.close();
    });
  }
}

async function lookAtPages(browser, address, screen, colorScheme) {
  const { context, page } = await open(browser, { ...screen, colorScheme }, address);
  for (const [name, path] of Object.entries(PAGES)) {
    await check(`${screen.name}, ${colorScheme}: page ${name} is accessible`, async () => {
      await page.goto(path);
      for (const report of await page.locator('#operations + details summary, #drills + details summary').all()) await report.click();
      await page.screenshot({ path: join(folder, 'screenshots', `${name}-${screen.name}-${colorScheme}.png`), fullPage: true });
      await isAccessible(page);
    });
  }
  await check(`${screen.name}, ${colorScheme}: a dialog is accessible`, async () => {
    await page.goto(PAGES.topic);
    await page.getByRole('button', { name: 'Reset', exact: true }).click();
    await page.screenshot({ path: join(folder, 'screenshots', `dialog-${screen.name}-${colorScheme}.png`) });
    await isAccessible(page);
  });
  await context.close();
}

/** What the daemon finds out within some seconds. */
async function waitForText(browser, address, path, text) {
  const { context, page } = await open(browser, {}, address);
  const isThere = async () => (await (await context.request.get(`/v1/console/flows/east--west${path}`)).text()).includes(text);
  for (const until = Date.now() + 30000; !(await isThere()); ) {
    assert.ok(Date.now() < until, `the flow shows no \`${text}\``);
    await page.waitForTimeout(100);
  }
  await context.close();
}

const world = await startWorld();
let browser;
try {
  const executablePath = execFileSync('sh', ['-c', 'command -v chromium'], { encoding: 'utf8' }).trim();
  mkdirSync(join(folder, 'screenshots'), { recursive: true });
  browser = await chromium.launch({
    executablePath,
    // As root Chromium only starts without its sandbox.
    chromiumSandbox: process.getuid() !== 0,
    args: ['--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync'],
  });
  const { address } = world;
  for (const screen of SCREENS) {
    world.refuseRecord();
    await waitForText(browser, address, '/partitions', 'needs a batch of');
    await waitForText(browser, address, '/groups', 'billing');
    for (const colorScheme of ['dark', 'light']) await lookAtPages(browser, address, screen, colorScheme);
    await runTasks(browser, address, screen);
  }
  for (const behaviour of [readableWithoutScript, keepsItsPlace, askedForToken]) {
    await check(behaviour.name, () => behaviour((options) => open(browser, { ...SCREENS[1], ...options }, address), world));
  }
} finally {
  await browser?.close();
  world.stop();
}
process.exitCode = failures > 0 ? 1 : 0;

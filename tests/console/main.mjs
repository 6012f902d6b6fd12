// Runs the parts of the console's test on a phone in dark mode and on a wide screen in light mode.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { runningClients } from './demo.mjs';
import { failoverAndBack } from './failover.mjs';
import { oneFlow } from './flow.mjs';
import { incident } from './incident.mjs';
import { inspect } from './inspection.mjs';
import { manyFlows } from './many.mjs';
import { unusualStates } from './states.mjs';

const folder = resolve(process.argv[2]);
const require = createRequire(`${folder}/`);
const { chromium } = require('playwright-core');
const axe = readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8');

const FILES = 'replicator/console/src/files';
const LIMIT_MS = 40000;
const PARTS = { flow: oneFlow, incident, failover: failoverAndBack, many: manyFlows, demo: runningClients, states: unusualStates };
const screens = [
  { name: 'phone', viewport: { width: 390, height: 844 }, colorScheme: 'dark' },
  { name: 'wide', viewport: { width: 1440, height: 900 }, colorScheme: 'light' },
].filter(({ name }) => name === (process.env.STRAIT_CONSOLE_SCREEN ?? name));
assert.ok(screens.length > 0, 'the screens are phone and wide');

const counts = { ok: 0, failed: 0 };
let browser;
/** For a screenshot of a failure. */
let newestPage;

const screenshot = (page, name, fullPage = true) => page.screenshot({ path: join(folder, 'screenshots', `${name}.png`), fullPage });

async function check(name, task) {
  try {
    await task();
    counts.ok += 1;
    console.log(`ok      ${name}`);
  } catch (error) {
    counts.failed += 1;
    console.log(`FAILED  ${name}\n${error.stack}`);
    if (newestPage && !newestPage.isClosed()) await screenshot(newestPage, `failure-${name.replace(/\W+/g, '-')}`);
  }
}

/** A page of its own, and everything that its console complains about. */
async function open(options, address) {
  const context = await browser.newContext({ baseURL: address, reducedMotion: 'reduce', ...options });
  if (process.env.STRAIT_CONSOLE_FILES) {
    await context.route(/\/console\/\w+\.(js|css)$/, (route) => route.fulfill({ path: join(FILES, route.request().url().split('/').at(-1)) }));
  }
  const page = await context.newPage();
  page.setDefaultTimeout(LIMIT_MS);
  const complaints = [];
  page.on('load', () => { newestPage = page; });
  page.on('console', (message) => ['error', 'warning'].includes(message.type()) && complaints.push(message.text()));
  page.on('pageerror', (error) => complaints.push(error.message));
  return { context, page, complaints };
}

/** Takes a screenshot of the page as it is now, and inspects it. */
const look = (page, screen, name) =>
  check(`${screen.name}: page ${name} is accessible and whole`, async () => {
    await screenshot(page, `${name}-${screen.name}`, (await page.getByRole('dialog').count()) === 0);
    await inspect(page, axe);
  });

/** Waits for what a daemon finds out within some seconds. */
async function waitForText(address, path, text) {
  const isThere = async () => (await (await fetch(`${address}/v1/console${path}`)).text()).match(text);
  for (const until = Date.now() + LIMIT_MS; !(await isThere()); await sleep(200)) {
    assert.ok(Date.now() < until, `${path} does not show ${text}`);
  }
}

await check('the chart library is that of its package', () => {
  for (const file of ['dist/uPlot.iife.min.js', 'dist/uPlot.min.css', 'LICENSE']) {
    const vendored = readFileSync(join(FILES, 'uplot', file.replace('dist/', '')));
    assert.ok(vendored.equals(readFileSync(join(folder, 'node_modules/uplot', file))), file);
  }
});
const parts = process.argv.length > 3 ? process.argv.slice(3) : Object.keys(PARTS);
assert.deepEqual(parts.filter((part) => !(part in PARTS)), [], `the parts are ${Object.keys(PARTS).join(', ')}`);
mkdirSync(join(folder, 'screenshots'), { recursive: true });
// So that brokers and daemons end with this script.
process.once('SIGTERM', () => process.exit(143));
browser = await chromium.launch({
  executablePath: execFileSync('sh', ['-c', 'command -v chromium'], { encoding: 'utf8' }).trim(),
  // As root Chromium only starts without its sandbox.
  chromiumSandbox: process.getuid() !== 0,
  args: ['--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync'],
});
try {
  for (const part of parts) await PARTS[part]({ check, open, look, screens, waitForText });
} finally {
  await browser.close();
}
console.log(`${counts.ok} checks passed, ${counts.failed} failed`);
process.exitCode = counts.failed > 0 ? 1 : 0;

// Clusters and daemons for the console to show.

import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const PROGRAM = process.env.STRAIT_BIN;
const START_MS = 20000;

/** A name that must stay text wherever it is shown. */
export const HOSTILE_GROUP = `it's <b>"$(id)"</b>`;

export const TOKENS = { alice: 'the-token-of-an-admin', bob: 'the-token-of-an-operator', carol: 'the-token-of-a-viewer' };
const ROLES = { alice: 'admin', bob: 'operator', carol: 'viewer' };

let port = Number(process.env.STRAIT_FIRST_PORT ?? 0);
/** A broker also takes the port after its own. */
const nextAddress = () => `127.0.0.1:${port && (port += 2) - 2}`;

/** Starts a process and waits until its log has the address on which it listens. */
function start(processes, folder, listening, ...words) {
  const child = spawn(PROGRAM, words, { cwd: folder, env: { ...process.env, NO_COLOR: '1', STRAIT_CACHE_DIR: join(folder, `cache-${processes.length}`) }, stdio: ['ignore', 'pipe', 'pipe'] });
  processes.push(child);
  let log = '';
  return new Promise((resolve, reject) => {
    const fail = (reason) => reject(new Error(`strait tools ${words.join(' ')}: ${reason}\n${log}`));
    const timer = setTimeout(() => fail('it does not listen'), START_MS);
    child.once('exit', (code, signal) => {
      if (!child.killed) console.log(`strait ${words.join(' ')} has ended with ${code ?? signal}:\n${log}`);
      fail('it has ended');
    });
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (part) => {
        log = (log + part).slice(-20000);
        const address = log.match(listening)?.[1];
        if (!address) return;
        clearTimeout(timer);
        resolve(address);
      });
    }
  });
}

export function strait(bootstrap, input, ...words) {
  const ended = spawnSync(PROGRAM, ['tools', ...words, '--bootstrap', bootstrap], { input, encoding: 'utf8', timeout: START_MS });
  if (ended.status !== 0) throw new Error(`strait ${words.join(' ')}: ${ended.stderr}`);
  return ended.stdout;
}

/** Runs `act` with functions that start brokers and daemons, and ends all of them afterwards. */
export async function inWorld(act) {
  const folder = mkdtempSync(join(tmpdir(), 'strait-console-'));
  const processes = [];
  const stop = () => {
    for (const child of processes) child.removeAllListeners('exit').kill('SIGKILL');
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  };
  process.once('exit', stop);
  const tokens = join(folder, 'tokens');
  writeFileSync(tokens, Object.entries(TOKENS).map(([name, token]) => `${name} ${ROLES[name]} ${token}\n`).join(''), { mode: 0o600 });
  const named = new Map();
  const broker = (name, listen = nextAddress()) => {
    const address = start(processes, folder, /listening name="PLAINTEXT" address="([^"]+)"/, 'broker', '--data', name, '--listen', listen);
    named.set(name, processes.at(-1));
    return address;
  };
  const kill = (name) => new Promise((resolve) => named.get(name).once('exit', resolve).kill('SIGKILL'));
  const daemon = async (name, { clusters, flows, hasTokens = false, more = '' }) => {
    const lines = [
      `instance_id = "${name}"\n${more}\n[http]\nlisten = "${nextAddress()}"`,
      hasTokens ? `tokens_file = "${tokens}"` : '',
      ...Object.entries(clusters).map(([alias, address]) => `[clusters.${alias}]\nbootstrap = ["${address}"]`),
      ...flows.map(([source, target, settings]) => `[[flows]]\nsource = "${source}"\ntarget = "${target}"\n${settings}`),
    ];
    writeFileSync(join(folder, `${name}.toml`), lines.join('\n'));
    const address = start(processes, folder, /http listening address=(\S+)/, 'replicate', '--config', `${name}.toml`);
    named.set(name, processes.at(-1));
    return `http://${await address}`;
  };
  try {
    await act({ broker, kill, daemon });
  } finally {
    process.off('exit', stop);
    stop();
  }
}

/** Runs `act` with the console's address of `strait demo --gateway`, the demo's own commands, and a way to signal its processes. */
export async function inDemo(act) {
  const [folder, processes] = [mkdtempSync(join(tmpdir(), 'strait-console-')), []];
  const running = () => JSON.parse(readFileSync(join(folder, 'running.json'), 'utf8')).processes;
  const demo = (...words) => {
    const ended = spawnSync(PROGRAM, ['demo', ...words, '--keep', folder], { encoding: 'utf8', timeout: START_MS });
    if (ended.status !== 0) throw new Error(`strait demo ${words.join(' ')}: ${ended.stderr}`);
  };
  const address = await start(processes, folder, /^strait +(http:\S+) /m, 'demo', '--gateway', '--keep', folder);
  const stop = () => {
    processes[0].removeAllListeners('exit').kill('SIGKILL');
    // One of them may be down.
    spawnSync('kill', ['-KILL', ...Object.values(running()).map(String)]);
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  };
  process.once('exit', stop);
  try {
    await act({ address, demo, running, signal: (name, signal) => process.kill(running()[name], signal) });
  } finally {
    process.off('exit', stop);
    stop();
  }
}

/** Creates the topic orders with 300 records, and groups that have read some of them. */
export function fillOrders(bootstrap, groups) {
  strait(bootstrap, null, 'topic', 'create', 'orders', '--partitions', '3');
  strait(bootstrap, Array.from({ length: 300 }, (_, number) => `order ${number}`).join('\n'), 'produce', 'orders');
  for (const group of groups) strait(bootstrap, null, 'consume', 'orders', '--group', group, '--from', 'beginning', '--max-messages', '20');
}

/** Creates the topic invoices, and returns a function that writes a record to it which the target refuses. */
export function prepareRefusal(source, target, remoteTopic) {
  strait(source, null, 'topic', 'create', 'invoices', '--partitions', '1');
  strait(target, null, 'topic', 'create', remoteTopic, '--partitions', '1', '--config', 'max.message.bytes=2000');
  return () => strait(source, 'large '.repeat(1000), 'produce', 'invoices');
}

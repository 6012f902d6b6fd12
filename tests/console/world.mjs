// Two clusters and a flow between them, with one record that the target refuses.

import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const PROGRAM = process.env.STRAIT_BIN;
const START_MS = 20000;

/** A name that must stay text wherever it is shown. */
export const HOSTILE_GROUP = `it's <b>"$(id)"</b>`;

export const TOKEN = 'a-token-of-the-test';

/** Starts a process and waits until its log has the address on which it listens. */
function start(processes, folder, listening, ...words) {
  const child = spawn(PROGRAM, words, { cwd: folder, env: { ...process.env, NO_COLOR: '1' }, stdio: ['ignore', 'pipe', 'pipe'] });
  processes.push(child);
  let log = '';
  return new Promise((resolve, reject) => {
    const fail = (reason) => reject(new Error(`strait ${words.join(' ')}: ${reason}\n${log}`));
    const timer = setTimeout(() => fail('it does not listen'), START_MS);
    child.once('exit', (code) => fail(`it ended with ${code}`));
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

function strait(bootstrap, input, ...words) {
  const ended = spawnSync(PROGRAM, [...words, '--bootstrap', bootstrap], { input, encoding: 'utf8', timeout: START_MS });
  if (ended.status !== 0) throw new Error(`strait ${words.join(' ')}: ${ended.stderr}`);
}

/** Two daemons for the same flow, of which the second one asks for a token; a refused record; and how to end it all. */
export async function startWorld() {
  const folder = mkdtempSync(join(tmpdir(), 'strait-console-'));
  const processes = [];
  const stop = () => {
    for (const child of processes) child.removeAllListeners('exit').kill('SIGKILL');
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  };
  try {
    const broker = (name) =>
      start(processes, folder, /listening name="PLAINTEXT" address="([^"]+)"/, 'broker', '--data', name, '--listen', '127.0.0.1:0');
    const [east, west] = await Promise.all([broker('east'), broker('west')]);
    strait(east, null, 'topic', 'create', 'orders', '--partitions', '3');
    strait(east, null, 'topic', 'create', 'invoices', '--partitions', '1');
    strait(west, null, 'topic', 'create', 'east.invoices', '--partitions', '1', '--config', 'max.message.bytes=2000');
    strait(east, Array.from({ length: 300 }, (_, number) => `order ${number}`).join('\n'), 'produce', 'orders');
    for (const group of ['billing', HOSTILE_GROUP]) {
      strait(east, null, 'consume', 'orders', '--group', group, '--from', 'beginning', '--max-messages', '20');
    }
    const clusters = `[clusters.east]\nbootstrap = ["${east}"]\n[clusters.west]\nbootstrap = ["${west}"]\n`;
    const flow = '\n[[flows]]\nsource = "east"\ntarget = "west"\nrefresh_interval_ms = 1000\noperations_need_approval = true\n';
    const daemon = async (name, http) => {
      const configuration = `instance_id = "${name}"\n[http]\nlisten = "127.0.0.1:0"\n${http}\n${clusters}${flow}`;
      writeFileSync(join(folder, `${name}.toml`), configuration);
      return `http://${await start(processes, folder, /http listening address=(\S+)/, 'replicate', '--config', `${name}.toml`)}`;
    };
    writeFileSync(join(folder, 'tokens'), `alice viewer ${TOKEN}\n`, { mode: 0o600 });
    const address = await daemon('open', '');
    const addressWithTokens = await daemon('closed', `tokens_file = "${join(folder, 'tokens')}"`);
    const refuseRecord = () => strait(east, 'large '.repeat(1000), 'produce', 'invoices');
    return { address, addressWithTokens, refuseRecord, stop };
  } catch (error) {
    stop();
    throw error;
  }
}

/**
 * Switched power strips, as a second way to power off a node. Each node has one supply on every strip, and is off when all of
 * them are. Their agent is `fence_strip` in this directory.
 */
import { spawn } from 'node:child_process';
import { openSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import type { Lab } from './lab.ts';
import { must, run } from './run.ts';
import { until } from './until.ts';

const PORT = 161;

export interface Strip {
  /** The attributes of its <fencedevice>. Each outlet is named after its node. */
  readonly fence: Readonly<Record<string, string>>;
  /** The commands that it has received (`n2 off`), oldest first, with times in ms. */
  orders(): Promise<readonly { readonly at: number; readonly order: string }[]>;
  /** A welded outlet acknowledges "off" and stays on. */
  setWelded(node: string, welded: boolean): Promise<void>;
}

/** Adds strip number `index` (0 ..) with all its outlets on. It is removed with the lab. */
export async function addStrip(lab: Lab, index: number): Promise<Strip> {
  // The lab's guard searches this directory for processes to kill.
  const directory = `${lab.directory}/bmc/strip${index}`;
  const sw = `${(await readFile(`${lab.directory}/prefix`, 'utf8')).trim()}sw`;
  const address = `10.77.2.${index + 201}`;
  const password = 'str1p';
  await mkdir(`${directory}/outlets`, { recursive: true });
  await writeFile(`${directory}/password`, password, { mode: 0o600 });
  for (const node of lab.nodes) await writeFile(`${directory}/outlets/${node}`, 'on');
  await must(['ip', '-n', sw, 'addr', 'add', `${address}/24`, 'dev', 'bmc']);
  const out = openSync(`${directory}/out`, 'a');
  const program = `${lab.directory}/bin/strip.py`;
  const child = spawn('ip', ['netns', 'exec', sw, program, lab.directory, directory, address, String(PORT)], {
    detached: true,
    stdio: ['ignore', out, out],
  });
  child.unref();
  await writeFile(`${directory}/pid`, `${child.pid}\n`);
  const agent = `${lab.directory}/bin/fence_strip`;
  const input = `action=status\nip=${address}\nplug=${lab.nodes[0]}\npassword=${password}\n`;
  await until(
    `power strip ${index}`,
    async () => ((await run(['ip', 'netns', 'exec', sw, agent], { input })).code === 0 ? true : undefined),
    10_000,
    () => readFile(`${directory}/out`, 'utf8'),
  );
  return {
    fence: { agent, ip: address, ipport: String(PORT), password },
    async orders() {
      const text = await readFile(`${directory}/log`, 'utf8').catch(() => '');
      const lines = text.split('\n').slice(0, -1);
      return lines.map((line) => {
        const [at = '', ...order] = line.split(' ');
        return { at: Number(at), order: order.join(' ') };
      });
    },
    setWelded: (node, welded) =>
      welded
        ? writeFile(`${directory}/welded-${node}`, '')
        : rm(`${directory}/welded-${node}`, { force: true }),
  };
}

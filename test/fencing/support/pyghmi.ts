/** Runs pyghmi's BMC, an independent implementation of IPMI 2.0, until the test finishes. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { onTestFinished } from 'vitest';
import type { FenceDevice } from '#src/config/model.ts';
import { BMC_PASSWORD } from './bmc.ts';
import { device } from './world.ts';

export interface PyghmiBmc {
  /** The built-in fence_ipmi for this BMC. */
  ipmi(attributes?: Readonly<Record<string, string>>): FenceDevice;
  /** The power commands that the BMC has executed. */
  readonly orders: readonly string[];
}

export async function startPyghmi(): Promise<PyghmiBmc> {
  const args = [`${import.meta.dirname}/pyghmi-bmc.py`, 'admin', BMC_PASSWORD];
  const child = spawn('/usr/bin/python3', args, { stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill());
  const lines = createInterface({ input: child.stdout });
  const ipport = await new Promise<string>((resolve, reject) => {
    lines.once('line', resolve);
    child.once('error', reject);
    child.once('exit', () => reject(new Error('pyghmi exited; is python3-pyghmi installed?')));
  });
  const orders: string[] = [];
  lines.on('line', (line) => orders.push(line));
  const login = { ip: '127.0.0.1', ipport, username: 'admin', password: BMC_PASSWORD };
  return {
    orders,
    ipmi: (attributes = {}) =>
      device({ agent: 'fence_ipmi', timeout: 60_000, attributes: { ...login, ...attributes } }),
  };
}

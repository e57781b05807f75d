/** Which drivers `picket init` and `node add` load for the BMC timer. test/vm covers a real kernel. */
import { expect, test } from 'vitest';
import { findObstacle } from '#src/admin/setup/bmc-watchdog.ts';
import type { SetupHost } from '#src/admin/setup/hosts.ts';
import { parseHostInventory } from '#src/admin/setup/inventory.ts';
import { applyBmcWatchdogs, planBmcWatchdogs } from '#src/apps/cli/setup/bmc-watchdogs.ts';
import { clusterXml, read } from '#test/whatif/support.ts';

const BMC = '== local-bmc\nyes\n';
const XML = clusterXml().replaceAll('fence_ipmilan', 'fence_ipmi');

const FENCE = read(XML).nodes[0]?.fence ?? [];
const SELF = { name: 'self', devices: [], self: true } as const;

const running = (action: string): string =>
  `${BMC}== bmc-timer\nWatchdog Timer Is:      Started/Running\nWatchdog Timer Action:  ${action}\n`;

function obstacle(output: string, fencesItself = false): string | undefined {
  const fence = fencesItself ? [...FENCE, SELF] : FENCE;
  return findObstacle(parseHostInventory(output).watchdogs, { fence })?.why;
}

test('<bmc_timer> works with self-fencing, and replaces a timer without an action', () => {
  for (const output of [BMC, running('No action (0x00)')]) expect(obstacle(output, true)).toBeUndefined();
});

test.each([
  ['', /no local BMC/],
  [running('Hard Reset (0x01)'), /uses the BMC timer as a watchdog/],
])('the driver is not loaded for %j', (output, expected) => {
  expect(obstacle(output)).toMatch(expected);
});

function host(name: string, output: string, fails = false): SetupHost & { readonly scripts: string[] } {
  const scripts: string[] = [];
  const run = async (script: string) => {
    scripts.push(script);
    return fails ? { code: 1, stdout: 'Module not found\n' } : { code: 0, stdout: '' };
  };
  const inventory = parseHostInventory(output);
  return { name, ips: [], reach: name, inventory, shell: { run, close() {} }, scripts };
}

test('an obstacle on one host, or an agent that cannot read the timer, prevents all changes', () => {
  const notes: string[] = [];
  const report = (text: string): void => void notes.push(text);
  const hosts = [host('node1', BMC), host('node2', '')];
  expect(planBmcWatchdogs(read(XML), hosts, report)).toEqual([]);
  expect(planBmcWatchdogs(read(clusterXml()), [host('node1', BMC)], report)).toEqual([]);
  expect(notes.join('\n')).toMatch(/node2: it has no local BMC.*node1: .*requires fence_ipmi/s);
});

test('if one host fails, no file is changed on any host', async () => {
  const hosts = [host('node1', BMC), host('node2', BMC, true)];
  const notes: string[] = [];
  const changes = planBmcWatchdogs(read(XML), hosts, () => {});
  expect(await applyBmcWatchdogs(changes, (text) => notes.push(text))).toBe(false);
  expect(notes).toEqual([expect.stringContaining('node2: Module not found')]);
  for (const { scripts } of hosts) expect(scripts.join()).not.toContain('/etc/');
});

/** Which drivers `picket init` and `node add` load for the BMC timer. test/vm covers a real kernel. */
import { expect, test } from 'vitest';
import { findObstacle, type TimerDriver } from '#src/admin/setup/bmc-watchdog.ts';
import type { SetupHost } from '#src/admin/setup/hosts.ts';
import { parseHostInventory } from '#src/admin/setup/inventory.ts';
import { applyBmcWatchdogs, planBmcWatchdogs, timerDriverOf } from '#src/apps/cli/setup/bmc-watchdogs.ts';
import { clusterXml, read } from '#test/whatif/support.ts';

const BMC = '== local-bmc\nyes\n';
const CHIPSET = `${BMC}== other-watchdog\nyes\n== systemd-watchdog\n0\n`;
const LOADED = `${BMC}== bmc-device\nyes\n`;
const SYSTEMD = `${BMC}== systemd-watchdog\n30s\n`;
const XML = clusterXml().replaceAll('fence_ipmilan', 'fence_ipmi');

const FENCE = read(XML).nodes[0]?.fence ?? [];
const SELF = { name: 'self', devices: [], self: true } as const;

const running = (action: string): string =>
  `${BMC}== bmc-timer\nWatchdog Timer Is:      Started/Running\nWatchdog Timer Action:  ${action}\n`;

function obstacle(driver: TimerDriver, output: string, fencesItself = false): string | undefined {
  const fence = fencesItself ? [...FENCE, SELF] : FENCE;
  return findObstacle(driver, parseHostInventory(output).watchdogs, { fence })?.why;
}

test('<bmc_timer> works next to any other watchdog, and with self-fencing', () => {
  for (const output of [BMC, CHIPSET, LOADED, SYSTEMD, running('No action (0x00)')])
    expect(obstacle('ipmi_devintf', output, true)).toBeUndefined();
});

test.each<[TimerDriver, string, RegExp]>([
  ['ipmi_devintf', '', /no local BMC/],
  ['ipmi_devintf', running('Hard Reset (0x01)'), /uses the BMC timer as a watchdog/],
  ['ipmi_watchdog', running('Hard Reset (0x01)'), /uses the BMC timer as a watchdog/],
  ['ipmi_watchdog', CHIPSET, /another driver provides/],
  ['ipmi_watchdog', SYSTEMD, /systemd is configured/],
  ['ipmi_watchdog', `${BMC}== watchdog-options\noptions ipmi_watchdog start_now=1\n`, /start_now=1/],
])('%s is not loaded for %j', (driver, output, expected) => {
  expect(obstacle(driver, output)).toMatch(expected);
});

test('ipmi_watchdog is never loaded for self-fencing', () => {
  expect(obstacle('ipmi_watchdog', BMC)).toBeUndefined();
  expect(obstacle('ipmi_watchdog', BMC, true)).toContain('self-fencing');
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
  expect(planBmcWatchdogs('ipmi_devintf', read(XML), hosts, report)).toEqual([]);
  expect(planBmcWatchdogs('ipmi_devintf', read(clusterXml()), [host('node1', BMC)], report)).toEqual([]);
  expect(notes.join('\n')).toMatch(/node2: it has no local BMC.*node1: .*requires fence_ipmi/s);
});

test('if one host fails, no file is changed on any host', async () => {
  const hosts = [host('node1', CHIPSET), host('node2', CHIPSET, true)];
  const notes: string[] = [];
  const changes = planBmcWatchdogs('ipmi_devintf', read(XML), hosts, () => {});
  expect(await applyBmcWatchdogs(changes, (text) => notes.push(text))).toBe(false);
  expect(notes).toEqual([expect.stringContaining('node2: Module not found')]);
  for (const { scripts } of hosts) expect(scripts.join()).not.toContain('/etc/');
});

test('a new host feeds its timer in the same way as the members', () => {
  const driverOf = (elements: string, member: string): TimerDriver | undefined =>
    timerDriverOf(read(XML.replace('<rm>', `${elements}<rm>`)), [host('node1', member)]);
  expect(driverOf('<bmc_timer/>', CHIPSET)).toBe('ipmi_devintf');
  expect(driverOf('<watchdog timeout="60s"/>', LOADED)).toBe('ipmi_watchdog');
  expect(driverOf('<watchdog timeout="60s"/>', CHIPSET)).toBeUndefined();
  expect(driverOf('', LOADED)).toBeUndefined();
});

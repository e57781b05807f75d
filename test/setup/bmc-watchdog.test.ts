/** Which watchdogs `picket init` may replace, and that it changes all hosts or none. test/vm covers a real kernel. */
import { expect, test } from 'vitest';
import { applyBmcWatchdogs, planBmcWatchdogs, usesBmcWatchdog } from '#src/apps/cli/setup/bmc-watchdogs.ts';
import type { SetupHost } from '#src/apps/cli/setup/hosts.ts';
import { planWatchdog } from '#src/apps/setup/bmc-watchdog.ts';
import { parseHostInventory } from '#src/apps/setup/inventory.ts';
import { clusterXml, read } from '#test/whatif/support.ts';

const BMC = '== local-bmc\nyes\n';
const CHIPSET = `${BMC}== watchdogs\ninactive:iTCO_wdt:iTCO_wdt\n== systemd-watchdog\n0\n`;
const LOADED = `${BMC}== bmc-device\nyes\n`;
const XML = clusterXml().replaceAll('fence_ipmilan', 'fence_ipmi');

const FENCE = read(XML).nodes[0]?.fence ?? [];
const SELF = { name: 'self', devices: [], self: true } as const;

const plan = (output: string, fencesItself = false) =>
  planWatchdog(parseHostInventory(output).watchdogs, { fence: fencesItself ? [...FENCE, SELF] : FENCE });

test('a free name or an unused chipset driver leads to a change', () => {
  expect(plan(BMC)).toEqual({ loads: true, replaces: [] });
  expect(plan(CHIPSET)).toEqual({ loads: true, replaces: ['iTCO_wdt'] });
  expect(plan(LOADED)).toEqual({ loads: false, replaces: [] });
});

test.each([
  ['', /no local BMC/],
  [`${BMC}== systemd-watchdog\n30s\n`, /RuntimeWatchdogSec=off/],
  [`${CHIPSET}== watchdog-holders\nwatchdog-mux\n`, /watchdog-mux is using/],
  [`${BMC}== bmc-timer\nWatchdog Timer Is:      Started/Running\n`, /already running/],
  [`${BMC}== watchdog-options\noptions ipmi_watchdog start_now=1\n`, /start_now=1/],
  [`${BMC}== watchdogs\nactive:iTCO_wdt:iTCO_wdt\n`, /may be running/],
  [`${BMC}== watchdogs\n::\n`, /unknown.*may be running/],
  [`${BMC}== watchdogs\ninactive:hpwdt:HPE iLO2+ HW Watchdog Timer\n`, /blacklist hpwdt/],
])('an obstacle is reported instead of a change: %j', (output, expected) => {
  expect(Object.values(plan(output)).join(' ')).toMatch(expected);
});

test('the BMC watchdog is never set up for self-fencing', () => {
  for (const output of [CHIPSET, BMC, LOADED])
    expect(plan(output, true)).toEqual({ why: expect.stringContaining('self-fencing') });
});

function host(name: string, output: string, fails = false): SetupHost & { readonly scripts: string[] } {
  const scripts: string[] = [];
  const run = async (script: string) => {
    scripts.push(script);
    return fails && scripts.length === 1
      ? { code: 1, stdout: 'Module is in use\n' }
      : { code: 0, stdout: '' };
  };
  const inventory = parseHostInventory(output);
  return { name, ips: [], reach: name, inventory, shell: { run, close() {} }, scripts };
}

test('an obstacle on one host, or an agent that cannot read the timer, prevents all changes', () => {
  const notes: string[] = [];
  const report = (text: string): void => void notes.push(text);
  expect(planBmcWatchdogs(read(XML), [host('node1', BMC), host('node2', '')], report)).toEqual([]);
  expect(planBmcWatchdogs(read(clusterXml()), [host('node1', BMC)], report)).toEqual([]);
  expect(notes.join('\n')).toMatch(/node2: it has no local BMC.*node1: .*requires fence_ipmi/s);
});

test('if one host fails, all hosts get their drivers back and nothing is stored', async () => {
  const hosts = [host('node1', CHIPSET), host('node2', CHIPSET, true)];
  const notes: string[] = [];
  const changes = planBmcWatchdogs(read(XML), hosts, () => {});
  expect(await applyBmcWatchdogs(changes, (text) => notes.push(text))).toBe(false);
  expect(notes).toEqual([expect.stringContaining('node2: Module is in use')]);
  for (const { scripts } of hosts) {
    expect(scripts.at(-1)).toMatch(/rmmod ipmi_watchdog\nmodprobe iTCO_wdt$/);
    expect(scripts.join()).not.toContain('/etc/');
  }
});

test('a new host follows the members only if cluster.xml has a watchdog and theirs is the BMC', () => {
  const config = read(XML.replace('<rm>', '<watchdog timeout="60s"/><rm>'));
  expect(usesBmcWatchdog(config, [host('node1', LOADED)])).toBe(true);
  expect(usesBmcWatchdog(config, [host('node1', CHIPSET)])).toBe(false);
  expect(usesBmcWatchdog(read(XML), [host('node1', LOADED)])).toBe(false);
});

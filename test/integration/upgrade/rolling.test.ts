/** A pair of version 0.3.0 is upgraded. Its cluster.xml states none of the protections, so it gets them from the upgrade alone. */
import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { clusterFile } from '#test/lab/picket.ts';
import { releasedPair, WITHIN } from './released-pair.ts';

const missing = await libvirtMissing();
const BOTH_DIRECTIONS = [
  ['n1', 'n2'],
  ['n2', 'n1'],
] as const;

test.skipIf(missing)(
  'a rolling upgrade restarts no guest, and the half-upgraded pair migrates, stops and fails over in both directions',
  async () => {
    const { hosts, lab, upgrade } = await releasedPair();
    const file = await readFile(clusterFile(lab), 'utf8');
    expect(file).not.toMatch(/keepalive|fast_failover|optional|lease/);
    const keepaliveOf = async (node: string) => (await hosts.status(node)).timing?.keepalive;
    const eventsOf = async (node: string): Promise<string> =>
      (await hosts.picket(node, 'events', '--json')).stdout;
    const powerLogs = () => Promise.all(lab.nodes.map((node) => lab.powerLog(node)));

    async function runsOn(node: string, boots: number): Promise<void> {
      await hosts.started('db', node);
      await hosts.watch.seenOn('db', node);
      await hosts.guest('db').ticks();
      await expect.poll(() => hosts.boots('db'), WITHIN).toBe(boots);
    }

    await upgrade('n2');
    await expect.poll(() => keepaliveOf('n2'), WITHIN).toBe(1_000);
    await runsOn('n1', 1);

    for (const [source, target] of BOTH_DIRECTIONS) {
      expect(await hosts.picket('n2', 'migrate', 'db', target), `from ${source}`).toMatchObject({ code: 0 });
      await runsOn(target, 1);
    }

    // The node that stays becomes the coordinator, so each version performs each role.
    for (const [leaving, staying] of BOTH_DIRECTIONS) {
      await lab.exec(leaving, ['sh', '-c', 'touch /run/held; kill -TERM $(cat /run/picketd.pid)']);
      await runsOn(staying, 1);
      await expect.poll(() => lab.output(leaving), WITHIN).toMatch(/picketd ended with 0\n$/);
      await lab.exec(leaving, ['rm', '/run/held']);
      await hosts.together();
    }
    for (const node of lab.nodes) expect(await lab.orders(node)).toEqual([]);
    expect(await powerLogs()).toMatchObject([[{ what: 'boot' }], [{ what: 'boot' }]]);

    for (const [index, [victim, survivor]] of BOTH_DIRECTIONS.entries()) {
      await lab.setBootDelay(victim, 'never');
      await lab.kill(victim);
      await runsOn(survivor, 2 + index);
      expect(await lab.orders(victim)).not.toEqual([]);
      await lab.setBootDelay(victim, 0);
      await hosts.boot(victim);
      await hosts.together();
    }

    const before = await powerLogs();
    await upgrade('n1');
    for (const node of lab.nodes) await expect.poll(() => keepaliveOf(node), WITHIN).toBe(500);

    // Only an optional witness can be replaced by the two-node rule.
    await lab.setBootDelay('w', 'never');
    await lab.kill('w');
    const allEvents = async (): Promise<string> => (await Promise.all(lab.nodes.map(eventsOf))).join();
    await expect.poll(allEvents, WITHIN).toContain('witness.suspended');
    await runsOn('n1', 3);
    expect(await powerLogs()).toEqual(before);
    expect(await readFile(clusterFile(lab), 'utf8')).toBe(file);

    // The daemon of n2 started next to version 0.3.0, and now has fast failover too.
    await lab.setBootDelay('n1', 'never');
    await lab.powerOff('n1');
    await runsOn('n2', 4);
    expect(await eventsOf('n2')).toMatch(/"peer\.dead".*"evidence"/);
    await hosts.neverTwice();
  },
  360_000,
);

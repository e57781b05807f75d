/** One fault and no operator: what a client of the reference pair sees, with the fault on either host. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { clusterText } from '#src/admin/setup/cluster-text.ts';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { statusText } from '#src/views/status/text.ts';
import { sample } from '#test/runner/full-length.ts';
import { AS_IN_THE_GUIDE, NODES, pairXml, RECOMMENDED } from '#test/simulator/pair/config.ts';
import { FAULTS } from '#test/simulator/pair/faults.ts';
import { OPERATIONS } from '#test/simulator/pair/operations.ts';
import { runTrial, type Trial, UNAFFECTED } from '#test/simulator/pair/trial.ts';
import { WITNESS_FAULTS } from '#test/simulator/pair/witness-faults.ts';
import { readSimulationConfig } from '#test/simulator/scenario/config.ts';

/** The number of the step in docs/acceptance.md, and the host that the step affects. */
const STEPS: Readonly<Record<string, { readonly step: number; readonly host: number }>> = {
  'a BMC loses its cable': { step: 1, host: 1 },
  'the witness fails': { step: 2, host: 1 },
  'picketd is killed': { step: 3, host: 1 },
  'the replication cable fails': { step: 4, host: 1 },
  "a host's LAN cable fails": { step: 5, host: 1 },
  'the switch restarts': { step: 6, host: 1 },
  'a kernel crashes': { step: 8, host: 1 },
  'a host is powered off': { step: 9, host: 2 },
  'all cords of a host are pulled, and there is a witness': { step: 10, host: 1 },
};
const PLAIN = { good: String, bad: String, careful: String, heading: String, dim: String };
const CHECKLIST = readFileSync('docs/acceptance.md', 'utf8');
/** The checklist's times exclude the BMC and the copying of memory, which the limits include. */
const EXCLUDED_MS = 4_000;

function rowOf(step: number): { readonly client: string; readonly quotes: readonly string[] } {
  const row = CHECKLIST.split('\n').find((line) => line.startsWith(`| ${step} |`)) ?? '';
  const [, , , client = '', status = ''] = row.split('|');
  return { client, quotes: status.match(/(?<=`)\w[^`]*\w(?=`)/g) ?? ['a quote from the status'] };
}

describe.each(FAULTS)('$name', (fault) => {
  // The first host is the coordinator. The random scenarios of `npm run sim -- --calm` cover the other combinations.
  const listed = STEPS[fault.name];
  const cases = [
    ...NODES.map((node) => ({ node, setup: 'the recommended setup', wiring: RECOMMENDED })),
    { node: 1 + (FAULTS.indexOf(fault) % 2), setup: 'two hosts alone', wiring: AS_IN_THE_GUIDE },
  ];
  const offset = listed === undefined ? FAULTS.indexOf(fault) : listed.host - 1;
  test.each(sample(cases, 3, offset))('on host $node of $setup', async ({ node, wiring }) => {
    let shown = '';
    const undo: Trial['undo'] = (pair) => {
      const status = pair.world.host(3 - node).daemon?.status();
      if (status) shown = statusText(status, { width: 1_000, palette: PLAIN });
      return fault.undo?.(pair, node);
    };
    const { violation, log } = await runTrial({ ...fault, undo }, wiring, node, node);
    expect(violation, log.join('\n')).toBeUndefined();
    if (wiring === RECOMMENDED && listed?.host === node)
      for (const quote of rowOf(listed.step).quotes) expect(shown).toContain(quote);
  });
});

test.each(Object.entries(STEPS))('the acceptance checklist has the limits for: %s', (name, { step }) => {
  const { own, others } = FAULTS.find((fault) => fault.name === name) as Trial;
  const { client } = rowOf(step);
  expect(client.includes('boots')).toBe(own.boots === true);
  expect(client.includes('No interruption')).toBe(own === UNAFFECTED && others === UNAFFECTED);
  if (own === UNAFFECTED || name === 'the switch restarts') return;
  const excluded = own.gap - 1_000 * Number(/(\d+) s\b/.exec(client)?.[1]);
  expect(excluded).toBeGreaterThanOrEqual(0);
  expect(excluded).toBeLessThanOrEqual(EXCLUDED_MS);
});

describe.each(WITNESS_FAULTS)('$name', (faults) => {
  test.each(sample(NODES, 2, WITNESS_FAULTS.indexOf(faults)))('beginning on host %i', async (node) => {
    const { violation, log } = await runTrial(faults, AS_IN_THE_GUIDE, node, node);
    expect(violation, log.join('\n')).toBeUndefined();
  });
});

describe.each([AS_IN_THE_GUIDE, RECOMMENDED])('with a witness: $witness', (wiring) => {
  test.each(sample(OPERATIONS, 2, Number(wiring.witness)))(
    '$name completes without disturbing the client',
    async (operation) => {
      const { violation, log } = await runTrial(operation, wiring, 1, 1);
      expect(violation, log.join('\n')).toBeUndefined();
    },
  );
});

describe('the rule', () => {
  async function detailOf(trial: Pick<Trial, 'inject'> & Partial<Trial>): Promise<string | undefined> {
    const harmless = { name: 'a harmless fault', own: UNAFFECTED, others: UNAFFECTED, ...trial };
    const { violation } = await runTrial(harmless, AS_IN_THE_GUIDE, 1, 1);
    expect(violation?.rule).toBe('L4');
    return violation?.detail;
  }

  test('detects suspended I/O in a guest that keeps running', async () => {
    const detail = await detailOf({
      inject({ world }, node) {
        world.apply({ kind: 'device', node, mode: 'shares-power' });
        world.apply({ kind: 'power-off', node });
      },
    });
    expect(detail).toMatch(/service:guest2 acknowledged no write for 7\d\.\d s/);
  });

  test('detects a boot and a power loss', async () => {
    const detail = await detailOf({ inject: ({ world }, node) => world.apply({ kind: 'reset', node }) });
    expect(detail).toContain('node1 has lost power');
    expect(detail).toContain('service:guest1 has booted once');
  });

  test('detects a guest that writes but is unreachable', async () => {
    const detail = await detailOf({
      inject: ({ lan }) => [lan.set('host1', 'down'), lan.set('host2', 'down')],
    });
    expect(detail).toContain('service:guest1 acknowledged no write');
  });

  test('detects a pair that does not become ready again', async () => {
    const detail = await detailOf({ inject: ({ lan }) => lan.set('bmc1', 'down') });
    expect(detail).toContain('waiting for "Failover ready"');
  });
});

test.each([AS_IN_THE_GUIDE, RECOMMENDED, { ...AS_IN_THE_GUIDE, cable: false, watchdog: 'none' as const }])(
  'the pair has the settings that picket init writes for %j',
  (wiring) => {
    const { config } = readSimulationConfig(pairXml(wiring), 'pair.xml');
    const isFallback = wiring.watchdog === 'fallback';
    const text = clusterText({
      name: config.name,
      links: config.heartbeat.links,
      replicationLink: wiring.cable ? 'cable' : undefined,
      nodes: config.nodes.map(({ id, name, addresses }) => ({
        name,
        ips: addresses.map(({ ip }) => ip),
        bmc: {
          ip: `10.20.1.${id}`,
          user: 'picket',
          password: 'secret',
          methods: [{ agent: 'fence_ipmi', attributes: {} }],
        },
        outlets: [],
        self: isFallback,
      })),
      ping: wiring.witness ? undefined : '10.20.0.254',
      witness: wiring.witness ? '10.20.0.250' : undefined,
      watchdog: isFallback,
      bmcWatchdog: wiring.watchdog !== 'none',
    });
    const settings = ({ nodes, services: _, heartbeat, watchdog, ...rest }: ClusterConfig): unknown => ({
      ...rest,
      heartbeat: { ...heartbeat, auth: '' },
      watchdog: [watchdog?.timeout, watchdog?.lease],
      methods: nodes.map(({ fence }) => fence.map(({ devices }) => devices.map(({ action }) => action))),
    });
    expect(settings(config)).toEqual(
      settings(loadConfig(text, 'cluster.xml', agents).config as ClusterConfig),
    );
  },
);

/**
 * Compares the predictions of `picket simulate --all` with two real daemons: which node is fenced, where services start, and
 * what needs an operator. `npm run test:lab` compares ten failures, and `npm test` the three that differ most.
 */
import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { failuresOf } from '#src/sim/whatif/failures.ts';
import { loadSimulatedConfig, whatIf } from '#src/sim/whatif/question.ts';
import type { Simulated } from '#src/sim/whatif/result.ts';
import { clusterFile } from '#test/lab/picket.ts';
import { bootBoth, freshHosts, type Hosts } from '../support/hosts.ts';

interface Row {
  /** The events as `--all` lists them. */
  readonly events: readonly string[];
  /** Causes the same failure on the hosts. */
  readonly happen: (hosts: Hosts) => Promise<unknown>;
}

/** Kills what the service runs on n2. */
async function killWeb({ lab }: Hosts): Promise<void> {
  const { stdout } = await lab.exec('n2', ['pgrep', '-f', 'web.log']);
  await lab.exec('n2', ['kill', ...stdout.trim().split('\n')]);
}

const ROWS: readonly Row[] = [
  { events: ['n2 crashes'], happen: ({ lab }) => lab.kill('n2') },
  { events: ['n1 crashes'], happen: ({ lab }) => lab.kill('n1') },
  {
    events: ['unplug n2'],
    happen: async ({ lab }) => {
      await lab.setReach('n2', 'silent');
      await lab.powerOff('n2');
    },
  },
  {
    events: ['fence device power-n2 fails', 'n2 crashes at 60s'],
    happen: async ({ lab }) => {
      await lab.setReach('n2', 'refusing');
      await lab.kill('n2');
    },
  },
  { events: ['cut link lan1 of n2'], happen: ({ lab }) => lab.cutLinks('n2', { only: 'lan1' }) },
  { events: ['cut link lan0 of n1'], happen: ({ lab }) => lab.cutLinks('n1', { only: 'lan0' }) },
  {
    events: ['cut link lan1'],
    happen: ({ lab }) => Promise.all(lab.nodes.map((node) => lab.cutLinks(node, { only: 'lan1' }))),
  },
  { events: ['service:web fails'], happen: killWeb },
  {
    events: ['service:web does not start on n2'],
    happen: async (hosts) => {
      await hosts.lab.exec('n2', ['mount', '--bind', '/bin/false', `${hosts.lab.shared}/witness`]);
      await killWeb(hosts);
    },
  },
  {
    events: ['service:base fails'],
    happen: async ({ lab }) => {
      const { stdout } = await lab.exec('n1', ['pgrep', '-f', 'base.log']);
      await lab.exec('n1', ['kill', ...stdout.trim().split('\n')]);
    },
  },
];

/** Simulated events that must also occur on the real hosts. */
const COMPARED = /^(node\.(fenced|joined)|service\.started|fence\.failed|link\.down)$/;

const fixture = freshHosts();

test.each(ROWS)(
  'the real outcome matches the simulation: $events',
  { timeout: 180_000 },
  async ({ events, happen }) => {
    const { hosts } = fixture;
    await hosts.configure(1, { fence: { agent: 'fence_ipmi' } });
    const followed = await bootBoth(hosts);
    await hosts.together('n1');
    const today = await hosts.status('n1');
    const question = { text: await readFile(clusterFile(hosts.lab), 'utf8'), file: 'cluster.xml' };
    const placed = new Map(today.services.map(({ id, owner }) => [id, owner ?? '']));
    expect(failuresOf(loadSimulatedConfig(question), placed).map((failure) => failure.events)).toContainEqual(
      events,
    );
    const predicted = await whatIf({ ...question, today, bootTime: '1s' }, events);
    expect(predicted.notes).toEqual([]);

    const since = Date.now();
    await happen(hosts);
    const witness = events.some((text) => text.startsWith('n1 ')) ? 'n2' : 'n1';
    // A node reports no link events about itself.
    const lines = predicted.story.filter(
      ({ name, node }) => COMPARED.test(name) && !(name === 'link.down' && node === witness),
    );
    for (const line of lines) {
      const isSame = ({ at, name, node, service }: ClusterEvent): boolean =>
        at >= since && name === line.name && node === line.node && service === line.service;
      await followed[witness].wait(`the predicted event: ${line.text}`, isSame, 60_000);
    }
    expect(
      await outcome(
        hosts,
        witness,
        followed[witness].seen.filter(({ at }) => at >= since),
      ),
    ).toEqual(expected(predicted));
  },
);

interface Outcome {
  /** Node on which each service runs; null where none does. */
  readonly services: Readonly<Record<string, string | null>>;
  readonly fenced: readonly string[];
  readonly nodes: Readonly<Record<string, string>>;
}

function expected({ services, nodes, story: timeline }: Simulated): Outcome {
  return {
    services: Object.fromEntries(services.map(({ id, after }) => [id, after])),
    fenced: timeline.flatMap(({ name, node }) =>
      name === 'node.fenced' && node !== undefined ? [node] : [],
    ),
    nodes: Object.fromEntries(nodes.map(({ name, standing }) => [name, standing])),
  };
}

async function outcome(hosts: Hosts, witness: string, seen: readonly ClusterEvent[]): Promise<Outcome> {
  const { services, nodes } = await hosts.status(witness);
  const standings = Object.fromEntries(nodes.map(({ name, standing }) => [name, standing]));
  const runs = services.map(({ id, state, owner }) => {
    const isUp = state === 'started' && owner !== null && standings[owner] === 'member';
    return [id, isUp ? owner : null];
  });
  const fenced = seen.flatMap(({ name, node }) =>
    name === 'node.fenced' && node !== undefined ? [node] : [],
  );
  return { services: Object.fromEntries(runs), fenced, nodes: standings };
}

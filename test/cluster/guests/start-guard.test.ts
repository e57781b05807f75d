/** The verdicts for the libvirt hook: a guest starts only where and when the ledger allows it. */
import { expect, test } from 'vitest';
import { mayStartHere, objectionOf } from '#src/cluster/guests/start-guard.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const GUEST = { type: 'vm', name: 'web0', id: 'vm:web0' };
const base = clusterConfig({ nodes: 2, services: [{ name: 'disk' }] });
const [service] = base.services;
const resource = service?.resources[0];
if (service === undefined || resource === undefined) throw new Error('the sample has no service');
/** A guest in a service, together with the resources that it needs. */
const config = {
  nodes: base.nodes,
  services: [{ ...service, resources: [resource, { ...resource, ...GUEST }] }],
};

function verdict(
  entry: Partial<ServiceEntry> | undefined,
  { doubt, coming = false, guest = 'web0' }: { doubt?: string; coming?: boolean; guest?: string } = {},
) {
  const value = { state: 'stopped', owner: 0, frozen: false, why: 'because', ...entry };
  const stamp = { epoch: { number: 1, proposer: 1, incarnation: { boot: 'b', count: 1 } }, version: 1 };
  const record = { key: 'service:disk', value, stamp } as never;
  const ledger = new Map(entry === undefined ? [] : [['service:disk', record]]);
  const nodeName = (id: number): string => `node${id}`;
  return mayStartHere(guest, { config, self: 1, nodeName, ledger, doubt }, coming);
}

const DOUBT = 'this node is in no view of the cluster now';
const HERE = {
  state: 'migrating',
  owner: 2,
  migration: { to: 1, by: 'operator', since: 0, why: '' },
} as const;

test.each([[{ state: 'starting', owner: 1 }], [{ state: 'started', owner: 1 }]] as const)(
  '%o: the start is allowed',
  (entry) => {
    expect(verdict(entry).allowed).toBe(true);
    expect(verdict(entry, { coming: true }).allowed).toBe(true);
    expect(verdict(entry, { doubt: DOUBT }).allowed).toBe(false);
  },
);

test('an incoming migration is allowed even right after a daemon restart, but a start is not', () => {
  expect(verdict(HERE, { coming: true }).allowed).toBe(true);
  expect(verdict(HERE, { coming: true, doubt: DOUBT }).allowed).toBe(true);
  expect(verdict(HERE).message).toMatch(
    /: it is being migrated here from node2, and a second copy would destroy/,
  );
});

test.each([
  [{ state: 'started', owner: 2 }, /it is started on node2, .* picket migrate service:disk node1 /],
  [{ state: 'starting', owner: 2 }, /it is starting on node2/],
  [
    { state: 'migrating', owner: 2, migration: { to: 3, by: 'operator', since: 0, why: '' } },
    /it is migrating on node2/,
  ],
  [
    { state: 'migrating', owner: 1, migration: { to: 2, by: 'operator', since: 0, why: '' } },
    /it is migrating on this node/,
  ],
  [{ state: 'stopping', owner: 1 }, /it is stopping on this node/],
  [{ state: 'recovering', owner: 1 }, /it is recovering on this node/],
  [{ state: 'disabled' }, /it is disabled. To start it here: picket enable service:disk node1 /],
  [{ state: 'stopped', frozen: true }, /picket thaw service:disk, then picket enable/],
  [
    { state: 'failed', owner: 2 },
    /it is in the failed state \(because\. Fix the cause, stop its remaining resources on node2 .*, then run: picket disable service:disk;/,
  ],
  [
    { state: 'started', owner: 2, frozen: true },
    /To migrate it here: picket thaw service:disk, then picket migrate/,
  ],
  [undefined, /the cluster has not placed it yet/],
] as const)('%o: the start is refused', (entry, expected) => {
  const { allowed, message, steps = [] } = verdict(entry);
  expect(allowed).toBe(false);
  expect(verdict(entry, { coming: true })).toEqual({ allowed, message, steps });
  expect(steps.length).toBeGreaterThan(0);
  for (const step of steps) expect(message).toContain(commandLine(step));
  expect(message).toMatch(/^web0 is managed by Picket as service:disk: /);
  expect(message).toMatch(expected);
});

test('a guest that is not in cluster.xml is not restricted', () => {
  expect(verdict(undefined, { doubt: DOUBT, guest: 'other' })).toEqual({
    allowed: true,
    message: 'other is not in cluster.xml',
  });
});

test.each([
  [[false, false], undefined],
  [[undefined, true], /^web0 is already running on n3/],
  [[undefined, false], /^cannot verify that web0 is not running on n2/],
])('a manual start requires a denial from every other member: %j', (answers, refusal) => {
  const replies = answers.map((runs, index) => ({ node: `n${index + 2}`, runs }));
  expect(objectionOf('web0', replies)).toEqual(
    refusal && { allowed: false, message: expect.stringMatching(refusal) },
  );
});

/** The node from which a backup reads a guest, the events that invalidate it, and the settings that it records. */
import { expect, it } from 'vitest';
import { type CaptureDeps, previewBackup } from '#src/admin/backup/capture/capture.ts';
import { objection, type Placement, placeBackup } from '#src/admin/backup/capture/placement.ts';
import { settingsOf } from '#src/admin/backup/capture/settings.ts';
import { good } from '#src/admin/setup/cluster-files.ts';
import { fail } from '#src/admin/storage/node.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { Explanation } from '#src/api/types/shared-status.ts';
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { guestsOf } from '#src/config/guests.ts';

const node = (id: number): string =>
  `<clusternode name="n${id}" nodeid="${id}"><address ip="10.0.0.${id}"/></clusternode>`;
const TEXT = `<cluster name="c" config_version="1"><clusternodes>${node(1)}${node(2)}</clusternodes>
<fence_daemon allow_none="yes"/><rm>
  <service name="db" priority="5"><drbd name="db" resource="db"/><vm name="db" alive="agent"/></service>
</rm></cluster>`;
const config = good(TEXT);
const guest = guestsOf(config).get('db') ?? fail('there is no guest');

function status(service: Partial<ServiceStatus> = {}, peer = 'member'): StatusDocument {
  const stopped = {
    id: 'service:db',
    state: 'disabled',
    owner: null,
    lastOwner: 'n2',
    since: 1,
    frozen: false,
  };
  const nodes = [
    { id: 1, name: 'n1', standing: 'member' },
    { id: 2, name: 'n2', standing: peer },
  ];
  return { node: 'n1', nodes, services: [{ ...stopped, ...service }] } as unknown as StatusDocument;
}

function place(
  document: StatusDocument,
  ready: readonly (boolean | undefined)[] = [true, true],
): Placement | string {
  const ranks = ready.map((storageReady, index) => ({ node: `n${index + 1}`, storageReady }));
  return placeBackup(config, guest, document, ranks as unknown as Explanation['nodes']);
}

it('reads a stopped guest only from a copy that the cluster would start it from', () => {
  expect(place(status())).toMatchObject({ node: 'n2', isRunning: false });
  expect(place(status(), [true, false])).toMatchObject({ node: 'n1' });
  expect(place(status({}, 'fenced'))).toMatchObject({ node: 'n1' });
  for (const ready of [false, undefined])
    expect(() => place(status({}, 'fenced'), [ready])).toThrow('no member has a current copy');
});

it('waits for a guest in transit, and refuses one whose state is in doubt', () => {
  expect(place(status({ state: 'migrating', owner: 'n2' }))).toContain('still migrating');
  expect(place(status({ state: 'started', owner: 'n2' }, 'lost'))).toContain('not a member');
  for (const service of [{ state: 'failed' }, { state: 'unknown' }, { frozen: true }])
    expect(() => place(status(service))).toThrow(/picket|managed/);
});

it.each([
  [3, 'reached n2'],
  [Number.POSITIVE_INFINITY, 'the membership is changing'],
])('waits for a limited time while the membership changes (%d refusals)', async (refusals, outcome) => {
  let [calls, time] = [0, 0];
  function after(delay: number, run: () => void) {
    time += delay;
    queueMicrotask(run);
    return () => {};
  }
  async function explain() {
    if (calls++ < refusals)
      throw new ControlError('refused', 'the membership is changing', { code: 'QUORUM' });
    return [];
  }
  const deps = {
    client: { status: async () => status({ state: 'started', owner: 'n2' }), explain },
    clock: { after, now: () => time },
    readConfig: async () => ({ text: TEXT, config }),
    connect: async ({ name }: { name: string }) => fail(`reached ${name}`),
    interrupted: new AbortController().signal,
  } as unknown as CaptureDeps;
  await expect(previewBackup(deps, 'db')).rejects.toThrow(outcome);
});

it.each([
  ['member', [], 'reached n2'],
  ['member', ['n2'], 'reached n1'],
  ['left', ['n1'], 'on n1, the disk differs'],
])(
  'never reads a disk that the guest did not use last (n2: %s, other disks: %j)',
  async (peer, nodes, outcome) => {
    const otherData = nodes.map((name) => ({ node: name, cause: 'the disk differs' }));
    const deps = {
      client: {
        status: async () => status({}, peer),
        explain: async () => [{ nodes: ['n1', 'n2'].map((name) => ({ node: name, storageReady: true })) }],
        guests: { storedState: async () => ({ ok: true, otherData }) },
      },
      clock: { now: () => 0 },
      readConfig: async () => ({ text: TEXT, config }),
      connect: async ({ name }: { name: string }) => fail(`reached ${name}`),
      interrupted: new AbortController().signal,
    } as unknown as CaptureDeps;
    await expect(previewBackup(deps, 'db')).rejects.toThrow(outcome);
  },
);

it('discards the backup of a stopped guest that has run in the meantime', () => {
  const placement = place(status()) as Placement;
  expect(objection(placement, status())).toBeUndefined();
  expect(objection(placement, status({ since: 2 }))).toContain('was started');
  expect(objection(placement, status({}, 'lost'))).toContain('n2 has failed');
  const ranks = [{ node: 'n2', storageReady: false }] as unknown as Explanation['nodes'];
  expect(objection(placement, status(), ranks)).toContain('no longer current');
});

it('records the attributes of the service and of the guest', () => {
  expect(settingsOf(TEXT, guest)).toEqual({ attributes: { priority: '5', alive: 'agent' } });
});

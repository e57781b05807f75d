/** One round of synchronization on a node that does not run the guest, or should not. */
import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { checksum } from '#src/base/checksum.ts';
import type { Baseline } from '#src/cluster/guests/baselines.ts';
import { disksInUse, followAttachedDisks, syncDefinition } from '#src/cluster/guests/sync-definition.ts';
import { syncGuest } from '#src/cluster/guests/sync-guest.ts';
import { guestKey } from '#src/cluster/ledger/guest-records.ts';
import { createLibvirtModel } from '#src/libvirt/model.ts';
import { libvirtOf } from '#src/preflight/guests/local-definition.ts';
import { scriptLibvirt } from '#test/agents/vm/scripted-libvirt.ts';
import { entry } from '#test/resources/service-samples.ts';

test('the snapshots of a guest that was undefined here are no longer treated as current', async () => {
  const { operation, during } = scriptLibvirt({ dumpxml: [{ error: "failed to get domain 'g'" }] });
  let baseline: Baseline = { snapshots: { cluster: 'a', local: 'a' } };
  const context = {
    self: 1,
    guest: 'g',
    purpose: 'poll',
    ports: operation.ports,
    model: createLibvirtModel(operation.ports),
    virsh: await libvirtOf(operation.ports, operation.resource.attributes),
    ledger: () => new Map(),
    baselines: {
      get: async () => baseline,
      update: async (_guest: string, change: Baseline) => {
        baseline = { ...baseline, ...change };
      },
    },
  };
  expect(await during(syncGuest(context as never))).toEqual({ problems: [] });
  expect(baseline.snapshots).toBeUndefined();
});

const RUNNING = "<domain type='kvm' id='3'><name>g</name><devices></devices></domain>";

async function syncRunning(records: Record<string, object>, more: object) {
  const { operation, during } = scriptLibvirt({ dumpxml: [RUNNING], domstate: ['running'] });
  const updates: Baseline[] = [];
  const context = {
    self: 1,
    nodeName: 'n1',
    guest: 'g',
    service: 'vm:g',
    purpose: 'flush',
    ports: operation.ports,
    model: createLibvirtModel(operation.ports),
    virsh: await libvirtOf(operation.ports, operation.resource.attributes),
    ledger: () => new Map(Object.entries(records).map(([key, value]) => [key, { key, value }])),
    baselines: {
      get: async () => ({}),
      update: async (_guest: string, change: Baseline) => updates.push(change),
    },
    ...more,
  };
  return { result: await during(syncGuest(context as never)), updates };
}

test.each([
  ['started', 2],
  ['error', undefined],
] as const)('a second copy of a guest that is %s on another node records nothing', async (state, runsOn) => {
  const { result, updates } = await syncRunning({ 'vm:g': entry(state, { owner: 2 }) }, { runsOn });
  expect(result.problems).toEqual([]);
  expect(updates).toEqual([]);
});

test.each([
  ['n1', 'cannot get its newest state from n1: EIO'],
  ['n2', undefined],
])(
  'a disk error prevents a start elsewhere only on the node that ran the guest last (%s)',
  async (by, unrecorded) => {
    const baselines = { get: () => Promise.reject(new Error('EIO')) };
    const { result } = await syncRunning(
      { [guestKey('g', 'usage')]: { by, since: 1, disks: [], consoles: [] } },
      { baselines },
    );
    expect(result.outdated).toBe('cannot synchronize its state: EIO');
    expect(result.unrecorded).toBe(unrecorded);
  },
);

test.each([
  ['before the first record of the guest', undefined],
  ['right after its start', []],
])('a disk that is attached %s is added to the definition', async (_, booted) => {
  const disk = "<disk type='file' device='disk'><source file='/data'/><target dev='vdb'/></disk>";
  const live = RUNNING.replace('</devices>', `${disk}$&`);
  const defined: (string | undefined)[] = [];
  async function virsh([command]: readonly string[], input?: string) {
    if (command === 'define') defined.push(input);
    return { kind: 'done', stdout: defined[0] ?? RUNNING };
  }
  const context = { guest: 'g', virsh, ledger: () => new Map(), emit() {}, isShared: async () => true };
  const used = [{ target: 'vdb', source: '/data', backing: [], former: [] }];
  const local = { kind: 'known', definition: RUNNING, live } as const;
  const [after, disks] = await followAttachedDisks(context as never, local, used, booted);
  expect(after.definition).toContain("<source file='/data'>");
  expect(disks).toMatchObject([{ isAdopted: true }]);
});

test.each([true, false])(
  'a password that libvirt rejects prevents no start; the guest is defined here: %s',
  async (isDefined) => {
    const definition = "<domain><name>g</name><devices><graphics type='vnc'/></devices></domain>";
    const texts = { definition, passwords: JSON.stringify({ passwords: { vnc: 'refused' } }) };
    let stored = isDefined ? definition : undefined;
    async function virsh([verb, ...args]: readonly string[], input = '') {
      if (input.includes('refused')) return { kind: 'refused', stderr: '', message: 'invalid' };
      if (verb === 'define') stored = input;
      if (stored === undefined) return { kind: 'refused', stderr: "failed to get domain 'g'", message: '' };
      const shown = args.includes('--security-info') ? stored : stored.replace(/ passwd='.*?'/, '');
      return { kind: 'done', stdout: verb === 'dumpxml' ? shown : '' };
    }
    const records = (['definition', 'passwords'] as const).map((part) => [
      guestKey('g', part),
      { digest: checksum(texts[part]) },
    ]);
    const { result } = await syncRunning(Object.fromEntries(records), {
      purpose: 'start',
      virsh,
      ports: { clock: { wall: () => 0 }, random: { bytes: randomBytes } },
      store: {
        obtain: async (digest: string) => Object.values(texts).find((one) => checksum(one) === digest),
      },
      emit() {},
    });
    expect(result).toMatchObject({
      outdated: undefined,
      problems: ['cannot set its console password: invalid'],
    });
    expect(stored).toMatch(/ passwd='.{8}'/);
  },
);

test('an attached disk enters the definition only once the other nodes have it', async () => {
  const disk = "<disk type='block'><source dev='/dev/sdb'/><target dev='vdb'/></disk>";
  const local = {
    kind: 'known',
    definition: RUNNING,
    live: RUNNING.replace('</devices>', `${disk}$&`),
  } as const;
  const ledger = new Map<string, object>();
  let stored = RUNNING;
  async function virsh([command]: readonly string[], input = '') {
    if (command === 'define') stored = input;
    return { kind: 'done', stdout: stored };
  }
  for (const isShared of [false, false, true]) {
    const context = {
      guest: 'g',
      virsh,
      ledger: () => ledger,
      emit() {},
      isShared: async () => isShared,
    } as never;
    const [after, disks] = await followAttachedDisks(
      context,
      local,
      disksInUse(context, local.live, undefined),
    );
    ledger.set(guestKey('g', 'usage'), { value: { by: 'n1', since: 0, disks, consoles: [] } });
    expect(after.definition.includes('/dev/sdb')).toBe(isShared);
  }
});

test("libvirt's reindented copy of the cluster's definition is no conflict, even if the baseline has missed it", async () => {
  const indented = (spaces: string) => `<domain><metadata><a>\n${spaces}<b/></a></metadata></domain>`;
  const [newest, definition] = [indented('    '), indented('  ')];
  const record = { digest: checksum(newest), earlier: ['old'], by: 'n2' };
  const updates: Baseline[] = [];
  const context = {
    guest: 'g',
    nodeName: 'n1',
    ledger: () => new Map([[guestKey('g'), { value: record }]]),
    store: { obtain: async () => newest },
    baselines: {
      get: async () => ({ definition: { cluster: 'old', local: 'old' } }),
      update: async (_guest: string, change: Baseline) => updates.push(change),
      saveReplaced: () => expect.unreachable('a conflict was reported'),
    },
  };
  await syncDefinition(context as never, { kind: 'known', definition, live: undefined }, false);
  expect(updates).toEqual([{ definition: { cluster: record.digest, local: checksum(definition) } }]);
});

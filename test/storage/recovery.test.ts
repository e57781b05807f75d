/** `picket guest restore --all` onto hosts with other names. */
import { expect, test } from 'vitest';
import { CONFIG_FILE, configFile } from '#src/admin/backup/manifest.ts';
import { type RecoveryRequest, recoveryPlanner } from '#src/admin/backup/recovery/plan.ts';
import type { Backup, ListedBackup } from '#src/admin/backup/store.ts';
import type { DesignName } from '#src/admin/storage/designs/design.ts';
import { fail, type Node } from '#src/admin/storage/node.ts';
import type { Planner } from '#src/apps/cli/storage/run-plan.ts';
import { guestsOf } from '#src/config/guests.ts';
import { diskCreate, diskGrow, diskInit, diskRemove, guestCreate, guestRemove } from './commands.ts';
import { backupOf, type Contents, guestRestore } from './copies.ts';
import { configOf, reconcile } from './model/daemon.ts';
import { run } from './model/run.ts';
import { GIB, type World } from './model/state.ts';
import { bareWorld, contentsOf, DESIGNS, stateOf, succeed } from './worlds.ts';

interface Saved extends Contents {
  readonly rm?: string;
  readonly isStopped?: boolean;
  readonly isUnreadable?: boolean;
}

const RM = `<failoverdomains><failoverdomain name="second" ordered="1">
    <failoverdomainnode name="old2" priority="1"/><failoverdomainnode name="old1" priority="2"/>
  </failoverdomain></failoverdomains>
  <health name="router" ping="192.0.2.254"/><health name="raid" script="/usr/local/bin/raid"/>
  <service name="nfs"/><service name="snapshot-of-web" autostart="no"/>
  <vm name="web" domain="second" depend="service:sql service:nfs" depend_mode="soft" keep_apart="a" needs="router raid" xmlfile="/web.xml"/>
  <service name="sql" keep_apart="a"><vm name="db"/></service>
  <vm name="mail"/>`;
const GUESTS: readonly Saved[] = ['web', 'db', 'mail'].map((guest) => ({ guest, rm: RM, clusterId: 'lost' }));
const changed = (guest: string, change: Saved): readonly Saved[] =>
  GUESTS.map((one) => (one.guest === guest ? { ...one, ...change } : one));

function listedOf(local: Node, { rm, isStopped, isUnreadable, ...contents }: Saved): ListedBackup {
  const plain = backupOf(local, { ...contents, place: `/backup/${contents.guest}` });
  const config = Buffer.from(
    bareWorld()
      .clusterXml.replaceAll('"node', '"old')
      .replace('</rm>', `${rm}</rm><alert url="https://example.com/***" format="slack"/>`),
  );
  const backup: Backup = {
    ...plain,
    manifest: {
      ...plain.manifest,
      ...(rm && { config: configFile(config) }),
      ...(isStopped && { consistency: 'stopped' }),
    },
    readFile: async (file) => (file.name === CONFIG_FILE ? config : plain.readFile(file)),
  };
  const { source, manifest: label } = backup;
  const open = async (): Promise<Backup> => (isUnreadable ? fail('it is damaged') : backup);
  return { source, guest: label.guest, parts: [], origin: label, label, isPinned: false, size: 1, open };
}

function recovery(saved = GUESTS, request: RecoveryRequest = {}): Planner {
  return (cluster) =>
    recoveryPlanner(
      { location: '/backup', list: async () => saved.map((one) => listedOf(cluster.local, one)) },
      request,
    )(cluster);
}

async function newHosts(design: DesignName = 'drbd'): Promise<World> {
  const world = bareWorld();
  await succeed(world, diskInit(design));
  return world;
}

const guestsIn = ({ clusterXml }: World) => [...guestsOf(configOf(clusterXml)).keys()];
const serviceIn = ({ clusterXml }: World, name: string) =>
  configOf(clusterXml).services.find((one) => one.name === name);

test.each(DESIGNS)(
  'guests return in order with their settings, and a repetition changes nothing (%s)',
  async (design) => {
    const world = await newHosts(design);
    const command = recovery([...GUESTS, { guest: 'gone', day: 30, rm: `${RM}<vm name="gone"/>` }]);
    const { message } = await succeed(world, command);
    expect([...world.hosts[0].running.keys()]).toEqual(['db', 'web', 'mail']);
    expect(configOf(world.clusterXml).domains).toMatchObject([
      { members: [{ node: 2, priority: 1 }, { node: 1 }] },
    ]);
    expect(serviceIn(world, 'web')).toMatchObject({ domain: 'second', keepApart: 'a', needs: ['router'] });
    expect(serviceIn(world, 'web')?.depend).toContain(serviceIn(world, 'db')?.id);
    expect(serviceIn(world, 'db')?.keepApart).toBe('a');
    expect(world.clusterXml).not.toMatch(/xmlfile|raid/);
    for (const part of [
      'gone: it had been removed',
      '- service:nfs',
      'needs="raid" of web',
      'picket notify add',
      'picket guest schedule',
      'Z/cluster.xml',
    ])
      expect(message).toContain(part);
    expect(message).not.toContain('snapshot-of');

    expect((await succeed(world, command)).changes).toEqual([]);
    expect((await run(world, guestRestore({ yes: true }, { isLatest: true }))).message).toContain(
      'already recovered',
    );
    await succeed(world, guestRemove('mail'));
    expect((await succeed(world, command)).changes).toEqual([]);
  },
);

/** The pool has outlived the cluster, with these disks. */
async function survivingPool(design: DesignName, ...disks: readonly string[]): Promise<World> {
  const world = await newHosts(design);
  for (const name of disks) {
    await succeed(world, guestCreate(name));
    await succeed(world, guestRemove(name));
  }
  world.disabled = [];
  return world;
}

test.each(DESIGNS)(
  'surviving disks stop the recovery, and the guests start on them as offered (%s)',
  async (design) => {
    const start = await survivingPool(design, 'web', 'db');
    const refused = await run(start, recovery());
    expect(refused).toMatchObject({ ok: false, changes: [] });
    expect(refused.message).toContain(
      'To start db and web on these disks, add: --use-disk db --use-disk web',
    );

    const command = recovery(GUESTS, { useDisk: ['db', 'web'] });
    const whole = structuredClone(start);
    const { changes } = await succeed(whole, command);
    expect([...whole.hosts[0].running.keys()]).toEqual(['db', 'web', 'mail']);
    expect(serviceIn(whole, 'web')).toMatchObject({ domain: 'second' });
    expect(JSON.stringify(stateOf(whole))).not.toContain('web-r2');
    expect((await succeed(whole, command)).changes).toEqual([]);
    for (const crashAfter of design === 'gfs2' ? changes.keys() : []) {
      const world = structuredClone(start);
      await run(world, command, { crashAfter });
      await succeed(world, command);
      expect(world.clusterXml, changes[crashAfter]).toBe(whole.clusterXml);
      expect(contentsOf(world, 'web')).toEqual(contentsOf(start, 'web'));
    }
    expect(contentsOf(whole, 'web')).toEqual(contentsOf(start, 'web'));
  },
);

test('the tags of an interrupted restore do not hide a disk that the guest has used', async () => {
  const [start, command] = [await newHosts('gfs2'), guestRestore({ yes: true }, { day: 10 })];
  const { changes } = await succeed(structuredClone(start), command);
  for (const crashAfter of changes.keys()) {
    const world = structuredClone(start);
    await run(world, command, { crashAfter });
    if (guestsIn(world).length === 0) continue;
    await succeed(world, guestRemove('web'));
    world.disabled = [];
    const { message } = await run(world, recovery());
    expect(message, changes[crashAfter]).toContain('To start web on these disks, add: --use-disk web');
    await succeed(world, recovery(GUESTS, { useDisk: ['web'] }));
    expect(JSON.stringify(stateOf(world))).not.toContain('web-r2');
  }
});

test('the operator selects among the disks that a revert has left, or the backup', async () => {
  const world = await survivingPool('drbd', 'web');
  await succeed(world, diskCreate('web-s1'));
  for (const useDisk of [[], ['web', 'web-s1']])
    expect(await run(world, recovery(GUESTS, { useDisk }))).toMatchObject({
      changes: [],
      message: expect.stringMatching(/web and web-s1\nFor web, select the current disks/),
    });
  expect((await run(world, recovery(GUESTS, { useDisk: ['typo'] }))).message).toContain('typo is not a disk');
  for (const [request, disk] of [
    [{ useDisk: ['web-s1'] }, 'web-s1'],
    [{ rollback: true }, 'web-r2'],
  ] as const) {
    const copy = structuredClone(world);
    await succeed(copy, recovery(GUESTS, request));
    expect(copy.clusterXml).toContain(`<drbd name="${disk}"`);
  }
});

test('an unused disk that has the name of a guest does not grow, and each plan names the user', async () => {
  const world = await survivingPool('gfs2', 'web');
  expect((await succeed(world, guestRestore())).warnings?.join()).toContain('may have newer data: web');
  const usage = 'No guest uses the disk web; the guest web uses web-r2.';
  expect(await run(world, diskGrow('web', '+1G'))).toMatchObject({
    ok: false,
    changes: [],
    message: expect.stringContaining(usage),
  });
  expect((await succeed(world, diskGrow('web-r2', '+1G'))).warnings?.join()).toContain(
    'The guest web uses the disk web-r2',
  );
  await succeed(world, diskGrow('/images/web', '+1G'));
  expect((await succeed(world, diskRemove('web'))).warnings?.join()).toContain(usage);
});

test('backups without cluster.xml supply their own relations', async () => {
  const world = await newHosts();
  const service = {
    domain: 'second',
    attributes: { yields_to: 'vm:db', status_program: 'check --password=***' },
  };
  const saved = [{ guest: 'web', service }, { guest: 'db' }, { guest: 'old', day: 10 }, { guest: 'test' }];
  const { message } = await succeed(world, recovery(saved, { except: ['test'] }));
  expect(guestsIn(world)).toEqual(['db', 'web']);
  expect(serviceIn(world, 'web')?.yieldsTo).toEqual(['service:db']);
  expect(world.clusterXml).not.toContain('***');
  expect(message).toMatch(/restore \/backup\/old\/.*status_program.*domain="second" of web/s);
});

test.each([
  ['vda.qcow2 is damaged', changed('db', { damaged: 'vda' })],
  ['restore /backup/db/2026-01-30', [...changed('db', { isUnreadable: true }), { guest: 'db', day: 30 }]],
  ['contains no backup of it', GUESTS.filter(({ guest }) => guest !== 'db')],
  [
    '--allow-host-access',
    GUESTS.map((one) => ({ ...one, rm: RM.replace('"db"', '"db" status_program="/bin/x"') })),
  ],
])('a failure delays only the dependent guests: %s', async (cause, saved) => {
  const world = await newHosts();
  expect(await run(world, recovery(saved))).toMatchObject({
    ok: false,
    message: expect.stringContaining(cause),
  });
  expect(guestsIn(world)).toEqual(['mail']);
  await succeed(world, recovery());
  expect(guestsIn(world)).toEqual(['mail', 'db', 'web']);
});

test('a repetition finishes an interrupted recovery', async () => {
  const command = recovery(GUESTS, { except: ['mail'] });
  const [start, whole] = [await newHosts('gfs2'), await newHosts('gfs2')];
  const { changes } = await succeed(whole, command);
  for (const crashAfter of changes.keys()) {
    const world = structuredClone(start);
    await run(world, command, { crashAfter });
    await succeed(world, command);
    expect(world.clusterXml).toBe(whole.clusterXml);
    expect(stateOf(world.sharedFiles), changes[crashAfter]).toEqual(stateOf(whole.sharedFiles));
  }
});

test('the plan reports a pool that is too small, and a guest that would fail', async () => {
  const saved = changed('mail', { devices: '<hostdev/>' }).map((one) => ({ ...one, size: 40 * GIB }));
  const { warnings } = await run(await newHosts(), async (cluster) => ({
    ...(await recovery(saved)(cluster)),
    steps: [],
  }));
  expect(warnings?.join()).toMatch(
    /node1 replaces old1.*require 120.*mail: The restore is expected to fail/s,
  );
});

test('a shutdown ends the whole recovery', async () => {
  const world = await newHosts();
  expect((await run(world, recovery(), { shutdownDuring: /convert/ })).message).toBe('injected shutdown');
  expect(guestsIn(world)).toEqual([]);
});

test('a stopped guest and its dependents stay disabled', async () => {
  const world = await newHosts();
  const { changes } = await succeed(world, recovery(changed('db', { isStopped: true })));
  expect(world.disabled).toEqual(['service:db', 'service:web']);
  expect(changes.filter((one) => one.endsWith('picket enable'))).toHaveLength(1);
  expect(world.clusterXml).not.toContain('autostart');
});

test('guests that shared a service stay together', async () => {
  const world = await newHosts();
  const rm = '<service name="both" keep_apart="a"><vm name="db"/><vm name="web"/></service>';
  await succeed(world, recovery(['db', 'web'].map((guest) => ({ guest, rm }))));
  expect(configOf(world.clusterXml).services).toMatchObject([
    { keepTogether: 'both', keepApart: 'a' },
    { keepTogether: 'both' },
  ]);
});

test("the operator selects one of several clusters, and another cluster's newer backup is ignored", async () => {
  const world = await newHosts();
  const saved = [...GUESTS, { guest: 'db', day: 30, clusterId: 'other' }];
  expect(await run(world, recovery(saved))).toMatchObject({
    changes: [],
    message: expect.stringContaining('--cluster other'),
  });
  expect((await succeed(world, recovery(saved, { cluster: 'other' }))).message).toContain('db/2026-01-30');
  expect(guestsIn(world)).toEqual(['db']);
});

test.each([
  [{}, '--disk web:vda=PATH'],
  [{ except: ['wbe'] }, 'no guest wbe'],
  [{ cluster: 'x' }, '--cluster lost'],
  [{ disk: [{ guest: 'db', target: 'vdb', path: '/a' }] }, 'exactly one path. Specify: --disk db:vda=PATH'],
  [
    { disk: ['db', 'web'].map((guest) => ({ guest, target: 'vda', path: '/a' })) },
    '/a is specified for two disks',
  ],
])('without a pool, %j changes nothing', async (request, cause) => {
  const world = bareWorld();
  for (const { groups } of world.hosts) groups.clear();
  expect(await run(world, recovery(GUESTS, request))).toMatchObject({
    ok: false,
    changes: [],
    message: expect.stringContaining(cause),
  });
});

const LUN = '/dev/san/web';

function onLun(isStopped = false): { readonly world: World; readonly command: Planner } {
  const world = bareWorld();
  world.sharedFiles.set(LUN, { content: 'zeros', size: GIB, mode: 0o600 });
  const disk = [{ guest: 'web', target: 'vda', path: LUN }];
  return { world, command: recovery([{ guest: 'web', isStopped }], { disk, overwrite: true }) };
}

test('with --disk, a repetition fails while the guest has not started', async () => {
  const { world, command } = onLun();
  world.disabled = ['vm:web'];
  const { changes } = await succeed(structuredClone(world), command);
  await run(world, command, { failAt: changes.indexOf('node1: picket enable') });
  expect((await run(world, command)).ok).toBe(false);
  world.disabled = [];
  reconcile(world);
  await succeed(world, command);
  expect((await succeed(world, command)).changes).toEqual([]);
});

test('with --disk, a repetition removes the temporary autostart="no"', async () => {
  const { world, command } = onLun(true);
  const { changes } = await succeed(structuredClone(world), command);
  await run(world, command, { crashAfter: changes.lastIndexOf('node1: picket config push') });
  expect(world.clusterXml).toContain('autostart');
  await succeed(world, async (cluster) => {
    // The model reports a disabled service as stopped.
    const status = await cluster.client.status();
    const services = status.services.map((one) => ({ ...one, state: 'disabled' as const }));
    return command({
      ...cluster,
      client: { ...cluster.client, status: async () => ({ ...status, services }) },
    });
  });
  expect(world.clusterXml).not.toContain('autostart');
});

test('with --disk, a repetition after any interruption never overwrites a removed guest', async () => {
  const { world: start, command } = onLun();
  const { changes } = await succeed(structuredClone(start), command);
  const single = guestRestore(
    { disk: [{ target: 'vda', path: LUN }], overwrite: true, yes: true },
    { isLatest: true },
  );
  for (const crashAfter of changes.keys()) {
    const world = structuredClone(start);
    await run(world, command, { crashAfter });
    if (guestsIn(world).length === 0) await succeed(world, command);
    expect(world.hosts[0].running.has('web')).toBe(true);
    await succeed(world, guestRemove('web'));
    expect(await run(world, command)).toMatchObject({
      changes: [],
      message: expect.stringMatching(/removed after its recovery.*--disk vda=PATH/),
    });
    expect(await run(world, single)).toMatchObject({ ok: false, changes: [] });
  }
});

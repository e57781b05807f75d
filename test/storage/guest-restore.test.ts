/** `picket guest restore` as a rollback, a clone and a recovery. crashes.simulation.test.ts interrupts it. */
import { describe, expect, test } from 'vitest';
import type { RestoreRequest } from '#src/admin/backup/restore/guest-restore.ts';
import type { Planner } from '#src/apps/cli/storage/run-plan.ts';
import { heldGuests } from '#src/config/edit/held-guests.ts';
import { guestsOf } from '#src/config/guests.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { guestUuid } from '#test/lab/guest/guest.ts';
import { diskInit, diskRemove, guestRemove, pendingRebuild } from './commands.ts';
import {
  type Contents,
  diskElement,
  domainXml,
  firmwareOn,
  GENID,
  guestRestore,
  MAC,
  withFirmware,
  withOriginal,
} from './copies.ts';
import { configOf, reconcile } from './model/daemon.ts';
import { run } from './model/run.ts';
import { GIB, putFile, type World } from './model/state.ts';
import {
  bareWorld,
  contentsOf,
  copiesOf,
  DESIGNS,
  peerAway,
  peerReturns,
  populatedWorld,
  stateOf,
  succeed,
} from './worlds.ts';

const MEDIA = '/var/lib/libvirt/images/picket/web';
const RESTORED = ['restored nvram', 'restored tpm'];
const COPIES = ['copy of vda.qcow2', 'copy of vda.qcow2'];
const TWO = { targets: ['vda', 'vdb'] };

const definitionOf = ({ hosts }: World, name = 'web'): string => hosts[0].definitions.get(name) ?? '';
const sourcesOf = (world: World, name = 'web') =>
  parseDomain(definitionOf(world, name))?.disks.map(({ source }) => source);
const cdrom = (path: string): string =>
  `<disk type='file' device='cdrom'><source file='${path}'/><target dev='sdb' bus='sata'/><readonly/></disk>`;

async function newCluster(): Promise<World> {
  const world = bareWorld();
  await succeed(world, diskInit('drbd'));
  return world;
}

/** Returns the number of changes before the first one that matches. */
async function changesBefore(world: World, pattern: RegExp, command = guestRestore()): Promise<number> {
  return (await succeed(structuredClone(world), command)).changes.findIndex((change) => pattern.test(change));
}

describe('a rollback', () => {
  test.each(DESIGNS)(
    'keeps and names the present disks, and replaces the firmware state on all nodes (%s)',
    async (design) => {
      const world = await populatedWorld(design);
      withFirmware(world);
      const previous = definitionOf(world);
      const { message, changes } = await succeed(world, guestRestore({}, TWO));
      expect(message).toContain('Its previous disks are kept: web.');
      expect(changes.indexOf('node1: picket disable')).toBeGreaterThan(
        changes.findLastIndex((one) => one.includes('convert')),
      );
      for (const host of world.hosts) {
        expect(firmwareOn(host, 'web')).toEqual(RESTORED);
        const saved = ['definition.xml', 'web_VARS.fd', 'tpm2-00.permall'].map((name) =>
          host.files.get(`${MEDIA}/before-web-r2/${name}`),
        );
        expect(saved).toMatchObject(
          [previous, 'present', 'present'].map((content) => ({ content, mode: 0o600 })),
        );
      }
      expect(definitionOf(world)).toMatch(
        new RegExp(`${guestUuid('web')}.*<genid>(?!${GENID}).*${MAC}`, 's'),
      );
      expect(contentsOf(world, 'web')[0]).toBe('data of web');
      await succeed(world, diskRemove('web'));
    },
  );

  test('fails if the guest starts with its previous definition, and succeeds when repeated', async () => {
    const world = await populatedWorld('gfs2');
    const previous = definitionOf(world);
    const observe = (): void => {
      if (world.hosts[1].definitions.get('web')?.includes('web-r2') && !world.hosts[0].running.has('web'))
        world.hosts[0].definitions.set('web', previous);
    };
    expect(await run(world, guestRestore(), { observe })).toMatchObject({
      ok: false,
      message: expect.stringMatching(/web is running on node1 with another definition.*web-r2/),
    });
    world.hosts[1].definitions.set('web', previous.replaceAll('/web.', '/web-r2.'));
    await succeed(world, guestRestore());
    expect(sourcesOf(world)).toEqual([expect.stringContaining('web-r3')]);
  });

  test('keeps the present settings, the dependent services and the console password', async () => {
    const world = await populatedWorld();
    world.clusterXml = world.clusterXml
      .replace('<service name="db"', '<service name="db" depend="service:web"')
      .replace('<service name="web"', '<service name="web" priority="7"')
      .replace('<vm name="web"', '<vm name="web" migrate_options="--verbose"');
    const before = world.clusterXml;
    world.hosts[1].definitions.set(
      'web',
      definitionOf(world).replace('</devices>', "<graphics type='vnc' passwd='secret'/></devices>"),
    );
    const contents = {
      devices: "<graphics type='vnc' listen='0.0.0.0'/>",
      service: { attributes: { priority: '1' } },
    };
    const { warnings } = await succeed(world, guestRestore({}, contents));
    const normalized = (text: string): string =>
      text.replace(/config_version="\d+"/, '').replaceAll('web-r2', 'web');
    expect(normalized(world.clusterXml)).toBe(normalized(before));
    expect(warnings).toContainEqual(expect.stringMatching(/service:db may stop/));
    for (const { definitions } of world.hosts)
      expect(definitions.get('web')).toContain("listen='0.0.0.0' passwd='secret'");
  });

  test('keeps the other resources of the service, and a disk that they may need', async () => {
    const world = await populatedWorld();
    const others = '<ip address="192.0.2.9"/><drbd name="spare" resource="spare"/>';
    const vm = '<vm name="web"><!-- a note --></vm>';
    world.clusterXml = world.clusterXml.replace(
      /<drbd name="web".*?<vm name="web"\/>/s,
      `<drbd name="web" resource="web">${vm}${others}</drbd>`,
    );
    await succeed(world, guestRestore());
    expect(world.clusterXml).toMatch(`<drbd name="web-r2" resource="web-r2"/>\n      ${vm}${others}\n`);
    expect(guestsOf(configOf(world.clusterXml)).get('web')?.drbd).toEqual(['web-r2', 'spare']);
  });

  test('of a standalone guest keeps its dependent services waiting during an interruption', async () => {
    const world = await populatedWorld('gfs2');
    world.clusterXml = world.clusterXml.replace(/(<vm name="db" depend="[^"]*)/, '$1,vm:web');
    const before = world.clusterXml;
    await run(world, guestRestore(), { crashAfter: await changesBefore(world, /virsh define/) });
    expect(configOf(world.clusterXml).services.find(({ id }) => id === 'vm:db')?.depend).toContain(
      'service:restoring-web',
    );
    await succeed(world, guestRestore());
    expect(world.clusterXml.replace(/.*/, '')).toBe(before.replace(/.*/, ''));
  });

  test('on a shared volume finishes if the guest starts on the peer, which has the new definition', async () => {
    const world = await populatedWorld('clvm');
    const move = async () => Object.assign(copiesOf(world, 'web-r2')[0] ?? {}, { activeOn: ['node2'] });
    const command: Planner = async (cluster) => {
      const plan = await guestRestore()(cluster);
      return { ...plan, steps: plan.steps.toSpliced(-1, 0, { text: 'Move', run: move }) };
    };
    expect((await succeed(world, command)).changes).toContainEqual(
      expect.stringMatching(/^node2: virsh define/),
    );
  });

  test('does not resume the guest from its saved memory', async () => {
    const world = await populatedWorld();
    world.clusterXml = world.clusterXml.replace('<vm name="web"', '<vm name="web" snapshot="/saved"');
    const [{ files, running }] = world.hosts;
    putFile(files, '/saved/web', 'memory');
    await succeed(world, guestRestore());
    expect([running.has('web'), files.has('/saved/web')]).toEqual([true, false]);
  });

  test('that is continued with another backup keeps the console password', async () => {
    const world = await populatedWorld();
    world.hosts[1].definitions.set(
      'web',
      definitionOf(world).replace('</devices>', "<graphics type='vnc' passwd='secret'/>$&"),
    );
    await run(world, guestRestore(), { crashAfter: await changesBefore(world, /virsh define/) });
    const { message } = await succeed(world, guestRestore({}, { ...TWO, devices: "<graphics type='vnc'/>" }));
    expect(message).toContain('kept: web.');
    expect(definitionOf(world)).toContain("passwd='secret'");
  });

  test('to the same backup can be done again', async () => {
    const world = await populatedWorld();
    await succeed(world, guestRestore());
    for (const copy of copiesOf(world, 'web-r2')) copy.content = 'failed upgrade';
    expect((await succeed(world, guestRestore())).message).toContain('kept: web-r2.');
    expect(contentsOf(world, 'web-r3')).toEqual(COPIES);
    expect(guestsOf(configOf(world.clusterXml)).get('web')?.drbd).toEqual(['web-r3']);
  });

  test('never reuses a copy on which the guest has run', async () => {
    const world = await populatedWorld();
    await run(world, guestRestore(), { crashAfter: (await changesBefore(world, /picket enable/)) + 1 });
    for (const copy of copiesOf(world, 'web-r2')) copy.content = 'later writes';
    await succeed(world, guestRemove('web'));
    await succeed(world, guestRestore());
    expect(guestsOf(configOf(world.clusterXml)).get('web')?.drbd).toEqual(['web-r3']);
  });

  test.each([true, false])(
    'that failed at the start never claims a later rollback (running: %s)',
    async (isRunning) => {
      const world = await populatedWorld();
      await run(world, guestRestore(), { failAt: await changesBefore(world, /picket enable/) });
      if (isRunning) world.disabled = [];
      reconcile(world);
      for (const copy of copiesOf(world, 'web-r2')) copy.content = 'later writes';
      const { ok, message, time } = await run(world, guestRestore());
      expect([ok, time, world.hosts[0].running.has('web')]).toEqual([false, undefined, isRunning]);
      expect(message).toMatch(
        /not restored again.*picket enable service:web.*run: picket guest restore \/backup\/2026/s,
      );
      expect(message).not.toContain('have the state');
      expect((await succeed(world, guestRestore())).time).toBeDefined();
      expect(contentsOf(world, 'web-r3')).toEqual(COPIES);
    },
  );

  test('keeps a shared disk and its resource, which a clone does not get', async () => {
    const world = await populatedWorld('clvm');
    const path =
      definitionOf(world)
        .match(/\/dev\/\w+\/web/)?.[0]
        .replace('web', 'spare') ?? '';
    const devices = diskElement('vdb', path, 'raw', '<shareable/>');
    world.clusterXml = world.clusterXml.replace(
      /<clvm name="web".*?\/>/,
      (own) => own + own.replaceAll('web', 'spare'),
    );
    for (const { definitions } of world.hosts)
      definitions.set(
        'web',
        definitionOf(world).replace(/<\/disk>(?!.*<\/disk>)/s, (end) =>
          definitionOf(world).includes('shareable') ? end : end + devices,
        ),
      );
    expect((await succeed(world, guestRestore({}, { devices }))).message).toContain('kept: web.');
    expect(definitionOf(world)).toContain('<shareable');
    expect(guestsOf(configOf(world.clusterXml)).get('web')?.volumes).toContain(path);
    expect(world.clusterXml).not.toContain('<clvm name="web"');
    await succeed(world, guestRestore({ as: 'copy', allowHostAccess: true }, { devices }));
    expect(sourcesOf(world, 'copy')).not.toContain(path);
  });

  test('names the present disks after an interruption too', async () => {
    const world = await populatedWorld();
    await run(world, guestRestore(), { crashAfter: await changesBefore(world, /virsh define/) });
    const { message, changes } = await succeed(world, guestRestore());
    expect(message).toContain('kept: web.');
    expect(changes.join()).not.toContain('convert');
  });

  test('from a damaged backup leaves the guest running', async () => {
    const world = await populatedWorld();
    const { clusterXml } = world;
    const { message, changes } = await run(world, guestRestore({}, { ...TWO, damaged: 'vdb' }));
    expect(message).toContain('vdb.qcow2 is damaged');
    expect([world.clusterXml, contentsOf(world, 'web-r2-disk2')]).toEqual([clusterXml, []]);
    expect(changes.join()).not.toMatch(/disable|undefine/);
  });

  test('stops before the shutdown if the absent node returns, and includes it when it is repeated', async () => {
    const world = await populatedWorld();
    withFirmware(world);
    peerAway(world);
    const observe = (): void => {
      if (world.away !== undefined && contentsOf(world, 'web-r2')[0] === COPIES[0]) peerReturns(world);
    };
    expect((await run(world, guestRestore(), { observe })).message).toContain('node2 has rejoined');
    expect(world.hosts[0].running.has('web')).toBe(true);
    await succeed(world, pendingRebuild());
    await succeed(world, guestRestore());
    expect([firmwareOn(world.hosts[1], 'web'), contentsOf(world, 'web-r2')]).toEqual([RESTORED, COPIES]);
  });

  test('that the loss of the peer has interrupted continues on other disks', async () => {
    const world = await populatedWorld();
    await run(world, guestRestore(), { crashAfter: await changesBefore(world, /convert/) });
    peerAway(world);
    await succeed(world, guestRestore());
    expect(contentsOf(world, 'web-r3')).toEqual(COPIES.slice(1));
  });
});

describe('an interrupted rollback', () => {
  const OLDER = { ...TWO, day: 30, isLatest: true };
  const FINISH = 'run: picket guest restore /backup/2026-01-30T020000Z';

  async function interrupted(world: World, at: RegExp, command = guestRestore({}, OLDER)): Promise<string> {
    return (await run(world, command, { crashAfter: await changesBefore(world, at, command) })).message;
  }

  test.each([/convert/, /picket disable/, /virsh define/, /picket enable/])(
    'does not switch to a newer backup after %s',
    async (at) => {
      const world = await populatedWorld();
      expect(await interrupted(world, at)).toContain(FINISH);
      const { message, changes } = await run(world, guestRestore({}, { ...TWO, isLatest: true }));
      expect(message).toMatch(new RegExp(`${FINISH}\\n.*instead, run: .*/2026-01-31T020000Z`));
      expect(changes).toEqual([]);
      expect((await run(world, guestRestore({}, OLDER))).message).toContain('kept: web.');
      await succeed(world, guestRestore({}, { ...TWO, isLatest: true }));
    },
  );

  test('is continued with an exact other backup, which names the unused disks', async () => {
    const world = await populatedWorld();
    await interrupted(world, /virsh define/);
    await interrupted(world, /convert/, guestRestore({}, TWO));
    expect(heldGuests(world.clusterXml)).toMatchObject([{ args: ['/backup/2026-01-31T020000Z'] }]);
    const { message } = await succeed(world, guestRestore({}, TWO));
    expect(message).toContain('unused disks: web-r2 and web-r2-disk2.');
    await succeed(world, diskRemove('web-r2'));
  });

  test.each([
    ['drbd', 'service:web', '/mnt/a --> b%', '/mnt/a --> b%'],
    [
      'gfs2',
      'service:restoring-web',
      'restic:sftp:backup@nas:/srv#test:web',
      'restic:sftp:backup@nas:/srv#test:web',
    ],
    ['clvm', 'service:web', 'restic:rest:https://t0ken@nas/?key=1#test:web', 'restic:#test:web'],
  ] as const)('records its command without credentials (%s)', async (design, service, place, shown) => {
    const world = await populatedWorld(design);
    await interrupted(world, /virsh define/, guestRestore({ force: true }, { place }));
    expect(heldGuests(world.clusterXml)).toMatchObject([
      { name: 'web', service, pid: process.pid, args: [`${shown}/2026-01-31T020000Z`, '--force'] },
    ]);
  });
});

test('a guest that is defined only in libvirt is restored after the advised removal', async () => {
  const world = await populatedWorld();
  withOriginal(world);
  const command = guestRestore({}, { guest: 'old' });
  expect((await run(world, command)).message).toContain('picket guest remove old');
  await succeed(world, guestRemove('old'));
  await succeed(world, command);
});

test('a clone has its own identity and no network, and leaves the original alone', async () => {
  const world = await populatedWorld();
  withFirmware(world);
  const contents: Contents = {
    devices: `${cdrom(`${MEDIA}/cloud-init.iso`)}<graphics type='vnc' port='5901' autoport='no'/>`,
    edit: (text) =>
      text.replace(
        '<os>',
        `<sysinfo type='smbios'><system><entry name='uuid'>${guestUuid('web')}</entry></system></sysinfo><os>`,
      ),
    service: { attributes: { alive: 'ping:192.0.2.9', priority: '3', backup: 'no' } },
  };
  const { message } = await succeed(world, guestRestore({ as: 'copy' }, contents));
  const xml = definitionOf(world, 'copy');
  for (const old of [guestUuid('web'), GENID, MAC, 'web_VARS', 'cloud-init', '5901'])
    expect(xml).not.toContain(old);
  expect(xml).toMatch(/<mac address='52:54:00(:\w\w){3}'.*<link state='down'/);
  expect(message).toContain('Its network is disconnected');
  for (const host of world.hosts)
    expect([firmwareOn(host, 'copy', parseDomain(xml)?.uuid), firmwareOn(host, 'web')]).toEqual([
      RESTORED,
      ['present', 'present'],
    ]);
  expect(world.clusterXml).toContain('<service name="copy" priority="3">');
  expect(world.clusterXml).not.toMatch(/alive|backup=/);
  await succeed(world, guestRestore({ as: 'other', connect: true }));
  expect(definitionOf(world, 'other')).not.toContain('<link');
  expect([...world.hosts[0].running.keys()]).toEqual(['db', 'web', 'copy', 'other']);
});

describe('a recovery', () => {
  test.each([GIB + 512, 2052 * 2 ** 20])('gives the guest at least its %i bytes', async (size) => {
    const world = await newCluster();
    await succeed(world, guestRestore({}, { size }));
    expect(world.hosts[0].running.get('web')).toBeGreaterThanOrEqual(size);
  });

  test.each([
    [{ domain: 'left', attributes: {} }, 'domain'],
    [{ attributes: { depend: 'service:db' } }, 'depend'],
    [{ attributes: { needs: 'uplink' } }, 'needs'],
  ])('with the setting %j has a remedy', async (service, name) => {
    const world = await newCluster();
    expect(await run(world, guestRestore({}, { service }))).toMatchObject({
      message: expect.stringMatching(new RegExp(`--set ${name}=( |$)`)),
      changes: [],
    });
    await succeed(world, guestRestore({ attributes: { [name]: '' } }, { service }));
  });

  test('accepts dependencies that are separated by commas', async () => {
    const service = { attributes: { depend: 'service:db,service:web' } };
    await succeed(await populatedWorld(), guestRestore({}, { guest: 'app', service }));
  });

  test('leaves out a missing CD, a definition file, and every disk that is not in the backup', async () => {
    const world = await newCluster();
    putFile(world.hosts[0].files, '/srv/tools.iso', 'CD');
    const contents: Contents = {
      devices: cdrom('/srv/tools.iso') + diskElement('vdc', '/dev/sda'),
      edit: (text) =>
        text.replace(
          "<target dev='vda'",
          "<mirror file='/old'/><backingStore><source file='/old'/></backingStore>$&",
        ),
      service: { attributes: { xmlfile: '/etc/web.xml' } },
    };
    const { warnings } = await succeed(world, guestRestore({}, contents));
    expect(warnings?.join('\n')).toMatch(
      /xmlfile.*does not exist on node2.*picket guest cdrom web.*vdc is omitted/s,
    );
    expect(sourcesOf(world)).toEqual(['/dev/drbd0', '']);
    expect(definitionOf(world) + world.clusterXml).not.toMatch(/\/old|xmlfile/);
  });

  test.each([true, false])('attaches a shared disk only with consent (%s)', async (allowHostAccess) => {
    const world = await newCluster();
    const devices = diskElement('vdb', '/dev/sdc', 'raw', '<shareable/>');
    const { warnings } = await succeed(world, guestRestore({ allowHostAccess }, { devices }));
    expect(sourcesOf(world)?.includes('/dev/sdc')).toBe(allowHostAccess);
    expect(warnings?.join()).toContain('/dev/sdc');
  });

  test.each([
    ["type='vnc' listen='0.0.0.0'><listen type='address' address='0.0.0.0'/>", true],
    ["type='vnc'><listen type='network' network='lan'/>", true],
    ["type='spice'><listen type='address'/>", true],
    ["type='vnc'><listen type='address'/>", true],
    ["type='vnc' port='5901' listen='127.0.0.1'>", true],
    ["type='spice'><listen type='none'/>", false],
  ])('does not expose the console <graphics %s without its password', async (text, isChanged) => {
    const world = await newCluster();
    putFile(world.hosts[1].files, '/etc/libvirt/qemu.conf', '#vnc_listen = "0.0.0.0"\nspice_listen = "::"\n');
    const { warnings } = await succeed(world, guestRestore({}, { devices: `<graphics ${text}</graphics>` }));
    expect(definitionOf(world)).not.toMatch(/0\.0\.[01]|'lan'|5901/);
    expect([
      definitionOf(world).includes("<listen type='socket'"),
      warnings?.join().includes('password was not saved'),
    ]).toEqual([isChanged, isChanged]);
  });

  test('writes the firmware state only to the paths of the guest', async () => {
    const world = await newCluster();
    const edit = (text: string): string =>
      text
        .replace(/<nvram>.*<\/nvram>/, '<nvram>/etc/passwd</nvram>')
        .replace("version='2.0'/>", "version='2.0'><source type='dir' path='/etc'/></backend>");
    await succeed(world, guestRestore({}, { edit }));
    expect(definitionOf(world)).not.toContain('/etc');
    expect(firmwareOn(world.hosts[1], 'web')).toEqual(RESTORED);
  });

  test.each<[string, Contents]>([
    ['/var/log/web', { devices: "<serial type='file'><source path='/var/log/web'/></serial>" }],
    ['srv', { devices: "<filesystem><source dir='srv'/></filesystem>" }],
    ['0x3', { devices: "<hostdev type='pci'><source><address bus='0x3'/></source></hostdev>" }],
    ['/etc/drbd.d/global_common.conf', { devices: cdrom('/etc/drbd.d/global_common.conf') }],
    ['/tmp/qemu', { edit: (text) => text.replace('/usr/bin/qemu-system-x86_64', '/tmp/qemu') }],
    ['OVMF_CODE', { edit: (text) => text.replace("readonly='yes'", "readonly='no'") }],
    [
      '-drive',
      { edit: (text) => text.replace('<os>', "<q:commandline><q:arg value='-drive'/></q:commandline><os>") },
    ],
    ['/root/check', { service: { attributes: { status_program: '/root/check' } } }],
  ])('requires consent for the access to %s', async (text, contents) => {
    const world = await newCluster();
    const { message, changes } = await run(world, guestRestore({}, contents));
    expect([message.includes(text), message.includes('--allow-host-access'), changes], message).toEqual([
      true,
      true,
      [],
    ]);
    expect(
      (await succeed(world, guestRestore({ allowHostAccess: true }, contents))).warnings?.join(),
    ).toContain(text);
    // The present guest already has that access.
    await succeed(world, guestRestore({}, contents));
  });

  test('accepts an edited definition', async () => {
    const world = await newCluster();
    const huge = { edit: (text: string) => text.replace('>1024<', '>99999999<') };
    expect((await run(world, guestRestore({}, huge))).message).toMatch(/not enough memory\n.*--definition/);
    putFile(
      world.hosts[0].files,
      '/root/web.xml',
      domainXml('web', diskElement('vda', '/dev/sda')).replace('br0', 'br1'),
    );
    await succeed(world, guestRestore({ definition: '/root/web.xml' }, huge));
    expect([definitionOf(world).includes('br1'), sourcesOf(world)]).toEqual([true, ['/dev/drbd0']]);
  });
});

const setUuid = (name: string, uuid: string) => (world: World) => {
  for (const { definitions } of world.hosts)
    definitions.set(name, definitionOf(world, name).replace(guestUuid(name), uuid));
};
const editConfig = (from: string, to: string) => (world: World) => {
  world.clusterXml = world.clusterXml.replace(from, to);
};

test.each<[string, RestoreRequest, Contents, ((world: World) => void)?]>([
  ['guest db already exists', { as: 'db' }, {}],
  ['it has another UUID', {}, {}, setUuid('web', guestUuid('other'))],
  ['the guest db has the same UUID as gone', {}, { guest: 'gone' }, setUuid('db', guestUuid('gone'))],
  ['is not in cluster.xml', {}, { guest: 'old' }, (world) => withOriginal(world)],
  ['keeps its settings', { attributes: { priority: '1' } }, {}],
  [
    'Remove its snapshot',
    {},
    {},
    editConfig(
      '<vm name="web"/>',
      '<fs name="m" device="/dev/sdc" mountpoint="/m"/><vm name="web" snapshot="/m"/>',
    ),
  ],
  ['Remove xmlfile', {}, {}, editConfig('<vm name="web"', '<vm name="web" xmlfile="/etc/web.xml"')],
  ['lacks the disk vda', {}, { edit: (text) => text.replace("'vda'", "'vdz'") }],
  ['must have the name web', {}, { edit: (text) => text.replace('>web<', '>db<') }],
  ['is not a libvirt definition: line 1', {}, { edit: (text) => text.slice(0, 50) }],
])('refused: %s', async (message, request, contents, prepare) => {
  const world = await populatedWorld();
  prepare?.(world);
  const before = stateOf(world);
  expect((await run(world, guestRestore(request, contents))).message).toContain(message);
  expect(stateOf(world)).toEqual(before);
});

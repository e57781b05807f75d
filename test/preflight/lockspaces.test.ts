/** The GFS2 and shared volume group checks of `picket check`, with output from the real tools. */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import { questionsOf } from '#src/preflight/questions.ts';
import { checkHostRequirements } from '#test/preflight/pretended-host.ts';
import { type PretendedHost, pretend } from './pretended-host.ts';

/** `tunegfs2 -l` of gfs2-utils 3.5.0. */
const TABLE = `File system volume name: vm:images
File system UUID: db5db0ae-0122-4cba-a228-888d64b276db
File system magic number: 0x1161970
File system format version: 1802
Block size: 4096
Block shift: 12
Root inode: 4654
Master inode: 2072
Lock protocol: lock_dlm
Lock table: vm:images
`;
/** `gfs2_edit -p journals`. */
const JOURNALS = `Block #Journal Status:       of 32768 (0x8000) 
-------------------- Journal List --------------------
journal0: 0x12    8MB clean.
journal1: 0x81b   8MB clean.
------------------------------------------------------
`;
const [TUNE, EDIT] = ['tunegfs2 -l /dev/sdb', 'gfs2_edit -p journals /dev/sdb'];
const LVMCONFIG = 'lvmconfig --type full global/use_lvmlockd';

const HOST: PretendedHost = {
  paths: { '/usr/sbin/tunegfs2': 'program' },
  units: { 'lvmlockd.service': 'loaded enabled active' },
  // As vgs of LVM 2.03.16 shows them with --noheadings -o vg_name,vg_lock_type,vg_lock_args.
  groups: ['vg_local                     ', 'vg0 dlm      1.0.0:vm'],
  prints: { [TUNE]: TABLE, [EDIT]: JOURNALS, [LVMCONFIG]: 'use_lvmlockd=1\n' },
};

const GFS2 = '<gfs2 name="images" device="/dev/sdb" mountpoint="/images"/>';
const LVM = '<lvm name="vg" vg_name="vg0" vg_access_mode="lvmlockd"/>';
const BOTH = `<service name="s" instances="all">${LVM}${GFS2}</service>`;

async function check(host: PretendedHost, services = BOTH, nodes = 2) {
  const list = Array.from(
    { length: nodes },
    (_, index) => `<clusternode name="n${index + 1}" nodeid="${index + 1}" address="10.0.0.${index + 1}"/>`,
  );
  const text = `<cluster name="vm" config_version="1"><fence_daemon allow_none="1"/>
<clusternodes>${list.join('')}</clusternodes><rm>${services}</rm></cluster>`;
  const { config, fencePlaces, problems } = loadConfig(text, 'f', agents);
  if (config === undefined || fencePlaces === undefined) throw new Error(JSON.stringify(problems));
  const { wanted } = questionsOf({ text, file: 'f', config, fencePlaces }, agents, 'n1');
  const ports = pretend(host);
  const found = await checkHostRequirements(
    ports,
    wanted.filter(({ kind }) => ['lockspace', 'group', 'unit'].includes(kind)),
  );
  const lines = found.map(
    ({ severity, wanted: { by }, text: message, fix: hint }) =>
      `${severity}: ${by}: ${message}${hint === undefined ? '' : ` (${hint})`}`,
  );
  return { lines, ran: ports.ran.map(({ file, args }) => [file, ...args].join(' ')) };
}

const unit = (name: string, state: string): PretendedHost => ({
  ...HOST,
  units: { ...HOST.units, [`${name}.service`]: state },
});
const print = (line: string, text: string): PretendedHost => ({
  ...HOST,
  prints: { ...HOST.prints, [line]: text },
});
const group = (line: string): PretendedHost => ({ ...HOST, groups: [line] });

test('a correctly configured host', async () => {
  const { lines, ran } = await check(HOST);
  expect(lines).toEqual([]);
  expect(ran).toEqual(expect.arrayContaining([TUNE, EDIT, LVMCONFIG]));
});

const UNUSED = 'while picket and lvmlockd are running and the volumes of the group are inactive on all nodes';

test.each<[string, PretendedHost, string]>([
  [
    'a single-node file system',
    print(TUNE, TABLE.replace('lock_dlm', 'lock_nolock').replace('Lock table: vm:images', 'Lock table: ')),
    'error: gfs2 "images": the GFS2 file system on /dev/sdb was created for a single node (lock_nolock). To change this, unmount it on all nodes and run tunegfs2 -o lockproto=lock_dlm,locktable=vm:images /dev/sdb',
  ],
  [
    'a file system of another cluster',
    print(TUNE, TABLE.replaceAll('vm:images', 'old:data')),
    'error: gfs2 "images": the GFS2 file system on /dev/sdb belongs to cluster "old", not "vm". To change this, unmount it on all nodes and run tunegfs2 -o lockproto=lock_dlm,locktable=vm:data /dev/sdb',
  ],
  [
    'too few journals',
    print(EDIT, JOURNALS.replace(/journal1.*\n/, '')),
    'warning: gfs2 "images": the GFS2 file system on /dev/sdb has 1 journal, but 2 nodes may mount it and each needs its own (gfs2_jadd -j 1 /images, on a node that has it mounted)',
  ],
  [
    'a device without a file system',
    { ...HOST, fails: { [TUNE]: [74, 'Device does not contain a GFS or GFS2 file system\n'] } },
    'warning: gfs2 "images": /dev/sdb does not contain a GFS2 file system (mkfs.gfs2 -p lock_dlm -t vm:images -j 2 /dev/sdb, which destroys all data on the device)',
  ],
  [
    'no gfs2-utils',
    { ...HOST, paths: {}, fails: { [TUNE]: [127, 'sh: 1: exec: tunegfs2: not found\n'] } },
    'warning: gfs2 "images": gfs2-utils is not installed on this host (apt-get install gfs2-utils)',
  ],
  [
    'no lvmlockd on Rocky Linux',
    { ...print('cat /etc/os-release', 'ID="rocky"\nID_LIKE="rhel centos fedora"\n'), units: {} },
    'warning: lvm "vg": lvmlockd is not installed on this host (dnf install lvm2-lockd)',
  ],
  [
    'a volume group with other locks',
    group('vg0 sanlock 1.0.0:lvmlock'),
    `error: lvm "vg": volume group "vg0" uses sanlock locking instead of DLM (vgchange --lock-type none --lock-opt force vg0 && vgchange --lock-type dlm vg0, ${UNUSED})`,
  ],
  [
    'a volume group of another cluster',
    group('vg0 dlm 1.0.0:old'),
    `error: lvm "vg": volume group "vg0" belongs to cluster "old", not "vm" (vgchange --lock-type none --lock-opt force vg0 && vgchange --lock-type dlm vg0, ${UNUSED})`,
  ],
  [
    'an LVM that does not use lvmlockd',
    print(LVMCONFIG, 'use_lvmlockd=0\n'),
    `warning: lvm "vg": LVM on this host does not use lvmlockd (use_lvmlockd is 0) (echo 'global/use_lvmlockd = 1' >> /etc/lvm/lvmlocal.conf)`,
  ],
  [
    'no lvmlockd',
    unit('lvmlockd', 'not-found'),
    'warning: lvm "vg": lvmlockd is not installed on this host (apt-get install lvm2-lockd)',
  ],
  [
    'a lvmlockd that may not start',
    unit('lvmlockd', 'masked masked inactive'),
    'warning: lvm "vg": lvmlockd.service is masked on this host (systemctl unmask lvmlockd)',
  ],
  [
    "dlm_controld, and corosync's next start",
    {
      ...HOST,
      units: {
        ...HOST.units,
        'dlm.service': 'loaded disabled active',
        'corosync.service': 'loaded enabled inactive',
      },
    },
    `warning: lvm "vg": this host starts dlm.service and corosync.service: dlm_controld controls the kernel's lock manager, so Picket cannot control it (systemctl disable dlm corosync, then reboot each node)`,
  ],
  [
    'corosync alone',
    unit('corosync', 'loaded enabled active'),
    `warning: lvm "vg": this host starts corosync.service: software that uses Corosync may also try to control the lock manager (systemctl disable corosync, then reboot each node)`,
  ],
])('%s', async (_, host, line) => expect((await check(host)).lines).toEqual([line]));

test.each<[string, PretendedHost]>([
  ['a missing device', { ...HOST, fails: { [TUNE]: [74, 'Unable to open device /dev/sdb: No such'] } }],
  ['a volume group of one host, which gets its locks at the first start', group('vg0                   ')],
  ['a truncated table', print(TUNE, TABLE.slice(0, 200))],
  ['no list of journals', print(EDIT, JOURNALS.replace(/journal\d.*\n/g, ''))],
  ['settings in an unknown format', print(LVMCONFIG, '')],
  ['a host whose tools print nothing', { paths: { '/usr/sbin/tunegfs2': 'program' } }],
])('%s: nothing is reported', async (_, host) => expect((await check(host)).lines).toEqual([]));

test.each(['tunegfs2', 'gfs2_edit', 'lvmconfig', 'systemctl', 'sh', 'vgs'])(
  'if %s hangs, the check is reported as incomplete',
  async (program) => {
    expect((await check({ ...HOST, hangs: [program] })).lines).toEqual([
      expect.stringMatching(
        /^warning: .*the check is incomplete because .* timed out after 3 s \(check again/,
      ),
    ]);
  },
);

test('an unreadable device is not opened for writing', async () => {
  const { ran } = await check({ ...HOST, fails: { [TUNE]: [74, 'Wrong medium type'] } });
  expect(ran).not.toContain(EDIT);
});

const domain = (...nodes: readonly string[]): string =>
  `<failoverdomains><failoverdomain name="d" restricted="1">${nodes.map((name) => `<failoverdomainnode name="${name}"/>`).join('')}</failoverdomain></failoverdomains>`;

test.each<[string, string, readonly string[]]>([
  [
    'all four',
    BOTH,
    [expect.stringContaining('4 nodes may mount it and each needs its own (gfs2_jadd -j 2 /images')],
  ],
  ['those of its domain', `${domain('n1', 'n2')}<service name="s" domain="d">${GFS2}</service>`, []],
  [
    'those of all services that use it',
    `${domain('n1', 'n2')}<resources>${GFS2}</resources><service name="s" domain="d"><gfs2 ref="images"/></service><service name="t"><gfs2 ref="images"/></service>`,
    [expect.stringContaining('has 2 journals, but 4 nodes may mount it')],
  ],
])('there is a journal for each node that may mount it: %s', async (_, services, lines) =>
  expect((await check(HOST, services, 4)).lines).toEqual(lines),
);

test.each([
  ['a volume group of one node at a time', LVM.replace('lvmlockd', 'system_id')],
  ['OCFS2, which has locks of its own', GFS2.replace('/>', ' fstype="ocfs2"/>')],
])('%s: locking is not checked', async (_, inside) => {
  const { lines, ran } = await check(
    { ...unit('corosync', 'loaded enabled active'), groups: ['vg0'] },
    `<service name="s">${inside}</service>`,
  );
  expect(lines).toEqual([]);
  expect(ran.join('\n')).not.toMatch(/gfs2|lvmconfig|corosync/);
});

test('a device specified by label is looked up at its udev link', async () => {
  const { ran } = await check(
    HOST,
    `<service name="s">${GFS2.replace('/dev/sdb', 'LABEL=vm:images')}</service>`,
  );
  expect(ran).toContain('tunegfs2 -l /dev/disk/by-label/vm:images');
});

test('a volume group that is not visible may be missing from the devices file', async () => {
  const { lines } = await check({ ...HOST, groups: [] });
  expect(lines).toEqual([expect.stringContaining('lvmdevices --adddev')]);
});

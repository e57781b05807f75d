/** Scheduled backups on a pair that `picket init` has set up, with a guest on each host. The tests share the cluster. */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest';
import { MIB } from '#src/apps/storage/values.ts';
import { createRepository, PASSWORD } from '#test/backup/restic-repository.ts';
import { assembleGuest, domainXml, guestDisk } from '#test/lab/guest/guest.ts';
import { addDisk } from '#test/lab/libvirt.ts';
import { initCluster, installLibvirtAndSsh, wireHosts } from '#test/lab/pair/namespace-hosts.ts';
import { createSystemdHosts, type SystemdHosts } from '#test/lab/systemd-hosts.ts';
import { releasedPackage } from '#test/released/package.ts';
import { ifThorough } from '#test/runner/full-length.ts';
import { missing } from './hosts.ts';

const GUESTS = ['db', 'web'];
const DISK_BYTES = 64 * MIB;
const SLOW = { timeout: 150_000 };
const POLL = { ...SLOW, interval: 300 };
const MOUNT = `systemd-run --quiet --unit nas bindfs -f $NAS /mnt/backup
  until mountpoint -q /mnt/backup; do sleep 0.1; done`;
const always = test.skipIf(missing);
const labTest = ifThorough(always);

let hosts: SystemdHosts;
const nas = () => `${hosts.lab.shared}/nas`;
const shell = (node: string, lines: string) => hosts.shell(node, `exec 2>&1; NAS=${nas()}\n${lines}`, SLOW);
const onBoth = (lines: string) => Promise.all(hosts.lab.nodes.map((node) => shell(node, lines)));

beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createSystemdHosts(async (lab) => {
    await wireHosts(lab);
    const disk = Buffer.alloc(DISK_BYTES, 'guest data');
    guestDisk(await readFile(await assembleGuest(lab.directory)), { idle: true }).copy(disk);
    for (const name of GUESTS) {
      await addDisk(lab, name, disk);
      const files = { disk: `/run/luns/${name}`, console: `${lab.shared}/${name}.console` };
      await writeFile(`${lab.shared}/${name}.xml`, domainXml(name, files, {}));
    }
  });
  await installLibvirtAndSsh(hosts);
  await onBoth('mkdir -p /var/lib/libvirt/images /mnt/backup $NAS; mknod /dev/fuse c 10 229');
  // The full hour must not start a run in the middle of a test.
  await onBoth(`mkdir /etc/systemd/system/picket-backup.timer.d; cd /etc/systemd/system/picket-backup.timer.d
    printf '[Timer]\\nOnCalendar=\\nOnActiveSec=1d\\n' >later.conf; systemctl daemon-reload`);
  await initCluster(hosts);
  await shell(
    'n1',
    `for guest in ${GUESTS.join(' ')}; do virsh define ${hosts.lab.shared}/$guest.xml; virsh start $guest; done
    picket guest add ${GUESTS.join(' ')} --yes --force --set shutdown_timeout=1s; picket migrate vm:web n2`,
  );
}, 400_000);
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail')
    console.error(...(await onBoth('journalctl -n 60 -u picket-backup; picket status || :')));
});
afterAll(() => hosts?.lab.destroy());

const dueNow = () => `${new Date(Date.now() - 1_000).toISOString().slice(11, 19)} UTC`;
const setOnBoth = (...lines: readonly string[]) =>
  onBoth(`echo '${lines.join('\n')}' >>/etc/picket/backup.env`);
const hasJob = (node: string, guest: string) =>
  shell(node, `virsh domjobinfo ${guest} | grep -c Backup || :`);
const warnings = async () =>
  (await hosts.status('n1')).conditions?.filter(({ code }) => code.startsWith('backup.'));

async function runEnded(): Promise<void> {
  await expect
    .poll(() => onBoth('systemctl list-jobs --no-legend picket-backup.service'), POLL)
    .toEqual(['', '']);
}

/** Returns the number of new backups of each guest, and whether a disk has crossed the LAN or the direct cable. */
async function observe(work: () => Promise<unknown>) {
  async function counters() {
    const saved = await Promise.all(GUESTS.map((guest) => readdir(`${nas()}/${guest}`).catch(() => [])));
    const links = JSON.parse(await shell('n1', 'ip -json -statistics link'));
    const bytes = (name: string) => {
      const { rx, tx } = links.find(({ ifname }: { ifname: string }) => ifname === name).stats64;
      return rx.bytes + tx.bytes;
    };
    return [
      ...saved.map((names) => names.filter((name) => /^\d/.test(name)).length),
      bytes('eth0'),
      bytes('eth1'),
    ];
  }
  const before = await counters();
  await work();
  await runEnded();
  const [db, web, lan = 0, cable = 0] = (await counters()).map((count, index) => count - before[index]);
  return { db, web, lan: lan > DISK_BYTES / 4, cable: cable > DISK_BYTES / 4 };
}

const LOCAL = { db: 1, web: 1, lan: false, cable: false };

/** Starts a full run on n1, which takes long enough for a fault while n2 saves web. */
async function startSlowRun(): Promise<void> {
  await setOnBoth(`SCHEDULE=${dueNow()}`, 'INCREMENTAL=0', 'RATE=4M');
  await shell('n1', 'systemctl start --no-block picket-backup');
  await expect.poll(() => hasJob('n2', 'web'), POLL).toBe('1');
  await setOnBoth('RATE=');
}

always('a target that one node has not mounted is refused, and nothing is scheduled', async () => {
  await shell('n1', MOUNT);
  await expect(shell('n1', 'picket guest schedule --to /mnt/backup --yes')).rejects.toThrow(
    '/mnt/backup is not the same directory on n1 and n2',
  );
  expect(await onBoth('find /etc/picket /mnt/backup -name "backup.env*" -o -name ".*"')).toEqual(['', '']);
});

always('one command sets up the schedule, and each node saves its own guest', async () => {
  await shell('n2', MOUNT);
  const command = `picket guest schedule --to /mnt/backup --at '${dueNow()}' --after "echo run >>$NAS/runs" --yes --json 2>/dev/null`;
  expect(await observe(() => shell('n1', command))).toEqual(LOCAL);
  expect(await readFile(`${nas()}/runs`, 'utf8')).toBe('run\n');
  expect(await onBoth('systemctl is-active picket-backup.timer; stat -c %a /etc/picket/backup.env')).toEqual([
    'active\n600',
    'active\n600',
  ]);
  expect(JSON.parse(await shell('n2', command))).toMatchObject({ ok: true, changed: false });
  expect(await observe(() => shell('n2', 'picket guest backup web'))).toEqual({ ...LOCAL, db: 0 });
  expect(await warnings()).toEqual([]);
});

always('a node that has lost the mount does not write to its own disk', async () => {
  await shell('n2', 'umount /mnt/backup; while systemctl is-active --quiet nas; do sleep 0.1; done');
  await expect(shell('n2', 'picket guest backup web')).rejects.toThrow('/mnt/backup is not mounted');
  expect(await shell('n2', `ls -A /mnt/backup; ${MOUNT}`)).toBe('');
});

always('the verification reports a scheduled guest whose backups are gone', async () => {
  const verify = 'picket guest verify-backups';
  await expect(shell('n1', `mv /mnt/backup/db /mnt/backup/.db; ${verify}`)).rejects.toThrow(
    'no backup of db',
  );
  expect(await shell('n1', `mv /mnt/backup/.db /mnt/backup/db; ${verify}`)).toContain('2 intact');
});

always('a unit that fails before its run raises an alert, which the correction ends', async () => {
  await shell('n2', 'echo GUESTS= >>/etc/picket/backup.env; ! systemctl start picket-backup');
  await expect
    .poll(warnings, POLL)
    .toMatchObject([
      { code: 'backup.misconfigured', node: 'n2', cause: 'specify either the names of guests or --all' },
    ]);
  await shell('n1', 'picket guest schedule --yes');
  await expect.poll(warnings, POLL).toEqual([]);
  await runEnded();
});

labTest('a guest that migrates during its backup is saved once, by its new node', async () => {
  const seen = await observe(async () => {
    await startSlowRun();
    await shell('n1', 'picket migrate vm:web n1');
  });
  expect(seen).toEqual(LOCAL);
  expect(await shell('n1', 'journalctl -u picket-backup')).toContain('retrying after this error');
  expect(await warnings()).toEqual([]);
  await shell('n1', 'picket migrate vm:web n2');
});

labTest('a stop of the unit releases the guests on both nodes', async () => {
  await startSlowRun();
  await shell('n1', 'systemctl stop picket-backup');
  await expect.poll(() => Promise.all([hasJob('n1', 'db'), hasJob('n2', 'web')]), POLL).toEqual(['0', '0']);
  expect(await shell('n1', 'find $NAS -name "incomplete-*"')).toBe('');
  expect(await observe(() => shell('n2', 'systemctl start picket-backup'))).toEqual(LOCAL);
});

labTest('the guests of a node without the schedule are read over the LAN', async () => {
  await setOnBoth(`SCHEDULE=${dueNow()}`);
  await shell('n2', 'systemctl disable picket-backup.timer');
  expect(await observe(() => shell('n1', 'systemctl start picket-backup'))).toEqual({ ...LOCAL, lan: true });
  await shell('n2', 'systemctl enable picket-backup.timer');
});

labTest('the guests of a node whose unit gets variables from a drop-in are read over the LAN', async () => {
  const directory = '/run/systemd/system/picket-backup.service.d';
  for (const [line, lan] of [
    ['Environment=AWS_PROFILE=backup', true],
    ['Nice=5', false],
  ] as const) {
    await setOnBoth(`SCHEDULE=${dueNow()}`);
    await shell(
      'n2',
      `mkdir -p ${directory}; printf '[Service]\\n${line}\\n' >${directory}/own.conf; systemctl daemon-reload`,
    );
    expect(await observe(() => shell('n1', 'systemctl start picket-backup'))).toEqual({ ...LOCAL, lan });
  }
});

labTest('a policy that is edited on the leading node applies to the run in progress', async () => {
  await setOnBoth('KEEP=1');
  const seen = await observe(async () => {
    await startSlowRun();
    await shell('n1', 'echo KEEP=30 >>/etc/picket/backup.env; picket guest schedule --yes');
  });
  expect(seen).toEqual(LOCAL);
});

labTest('a full target accepts a stricter policy, and a dry run previews it', async () => {
  await onBoth('mkdir /mnt/full; mount -t tmpfs -o size=512M tmpfs /mnt/full');
  await shell(
    'n1',
    'for i in 1 2; do picket guest backup db --to /mnt/full; done; fallocate -l 350M /mnt/full/other',
  );
  const preview = await shell(
    'n1',
    'picket guest backup db --to /mnt/full --keep 1 --dry-run --json 2>/dev/null || :',
  );
  expect(JSON.parse(preview)).toMatchObject({
    ok: false,
    guests: [{ error: expect.stringContaining('stricter --keep') }],
    removed: expect.arrayContaining([expect.stringContaining('/mnt/full/db/')]),
  });
  const check = 'TARGET=/mnt/full picket backup-helper --test';
  await expect(shell('n1', check)).rejects.toThrow('not enough space');
  await shell('n1', `KEEP=1 ${check}`);
});

labTest(
  'a target that hangs on one node raises an alert, and blocks nothing else',
  { timeout: 600_000 },
  async () => {
    const resume = async () => void (await shell('n2', 'systemctl kill --signal CONT nas'));
    onTestFinished(resume);
    const seen = await observe(async () => {
      await startSlowRun();
      await shell('n2', 'systemctl kill --signal STOP nas');
      await expect
        .poll(warnings, { timeout: 420_000, interval: 2_000 })
        .toMatchObject([{ code: 'backup.failed', cause: expect.stringMatching(/^web: .*no progress/) }]);
      await expect.poll(() => hasJob('n2', 'web'), POLL).toBe('0');
    });
    await resume();
    expect(seen).toEqual({ ...LOCAL, web: 0 });
    expect(await observe(() => shell('n2', 'systemctl start picket-backup'))).toEqual({ ...LOCAL, db: 0 });
    expect(await warnings()).toEqual([]);
  },
);

labTest(
  "restic's settings reach all nodes and the manual commands, and --off ends the schedule",
  async () => {
    const repository = createRepository(`${nas()}/restic`);
    const setUp = `echo ${PASSWORD} >/etc/picket/restic-password
    RESTIC_REPOSITORY=${repository} picket guest schedule --to restic: --keep 1 --yes`;
    expect(await observe(() => shell('n1', setUp))).toEqual({ ...LOCAL, db: 0, web: 0 });
    expect((await hosts.status('n2')).backups?.schedules).toMatchObject([
      { target: `restic:${repository}`, error: null },
    ]);
    await shell('n2', 'HOME=/root picket guest backup web');
    expect(await readdir(`${repository}/snapshots`)).toHaveLength(6);
    await shell('n2', 'picket guest schedule --off --yes');
    expect((await hosts.status('n2')).backups?.schedules).toEqual([]);
    expect(await onBoth('systemctl is-enabled picket-backup.timer || :')).toEqual(['disabled', 'disabled']);
  },
);

labTest('with version 0.2.0 on one node, either node performs the run', { timeout: 600_000 }, async () => {
  await observe(() => shell('n1', "picket guest schedule --to /mnt/backup --keep '' --incremental 3 --yes"));
  await shell(
    'n1',
    `sed -E 's/ (network_probes|verify_interval)="\\w+"//g' /etc/picket/cluster.xml >/run/cluster.xml
    picket config apply /run/cluster.xml --yes`,
  );
  await hosts.dpkg('n2', `--install ${await releasedPackage('9313c084')}/*.deb`);
  await hosts.statusWhen('n2', 'a view of both', ({ view }) => view?.members.length === 2);
  for (const node of hosts.lab.nodes) {
    await setOnBoth(`SCHEDULE=${dueNow()}`);
    const seen = await observe(() => shell(node, 'systemctl start picket-backup'));
    expect(seen).toMatchObject({ db: 1, web: 1, ...(node === 'n1' && { cable: false }) });
  }
  expect(await shell('n1', 'picket guest verify-backups')).toContain('web');
});

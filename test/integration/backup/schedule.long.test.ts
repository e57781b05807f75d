/** Scheduled backups on a pair that `picket init` has set up, with a guest on each host. The tests share the cluster. */
import { cp, readdir, readFile, writeFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest';
import { MIB } from '#src/admin/storage/values.ts';
import { createRepository, PASSWORD } from '#test/backup/restic-repository.ts';
import { assembleGuest, domainXml, guestDisk } from '#test/lab/guest/guest.ts';
import { addDisk } from '#test/lab/libvirt.ts';
import { initCluster, installLibvirtAndSsh, wireHosts } from '#test/lab/pair/namespace-hosts.ts';
import { createSystemdHosts, type SystemdHosts } from '#test/lab/systemd-hosts.ts';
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
    await cp('test/released/2bf7addc.tar.gz', `${lab.shared}/0.3.0.tar.gz`);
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
/** Changes cluster.xml without starting a run. */
const edit = (script: string) =>
  shell(
    'n1',
    `sed -E '${script}' /etc/picket/cluster.xml >/run/cluster.xml; picket config apply /run/cluster.xml --yes`,
  );
const configure = (settings: Readonly<Record<string, string>>) =>
  edit(
    Object.entries(settings)
      .map(([name, value]) => `/<backup /{s/ ${name}="[^"]*"//; s/<backup /&${name}="${value}" /}`)
      .join(';'),
  );
const removeSchedule = () => edit('/<\\/?backup[ >]|<variable /d; s/ backup="no"//');
const hasJoined = (node: string) =>
  hosts.statusWhen(node, 'a view of both', ({ view }) => view?.members.length === 2);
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
  await configure({ at: dueNow(), incremental: '0', rate: '4M' });
  await shell('n1', 'systemctl start --no-block picket-backup');
  await expect.poll(() => hasJob('n2', 'web'), POLL).toBe('1');
  await configure({ rate: '' });
}

always('a target that one node has not mounted is refused, and nothing is scheduled', async () => {
  await shell('n1', MOUNT);
  await expect(shell('n1', 'picket guest schedule --to /mnt/backup --yes')).rejects.toThrow(
    'failed on n2: cannot back up to /mnt/backup: it is on the root file system',
  );
  expect(await onBoth('find /mnt/backup -name ".*"; grep "<backup" /etc/picket/cluster.xml || :')).toEqual([
    '',
    '',
  ]);
});

/** Starts the unit, and returns what the command of --after has written so far. */
const runs = async (node: string): Promise<readonly string[]> => {
  await shell(node, 'systemctl start picket-backup');
  await runEnded();
  return (await readFile(`${nas()}/old-runs`, 'utf8')).trim().split('\n');
};

// The next two tests continue with this schedule.
labTest(
  'a schedule of 0.3.0 runs during the upgrade, and then moves to cluster.xml',
  { timeout: 300_000 },
  async () => {
    for (const node of hosts.lab.nodes) {
      await shell(
        node,
        `cd /usr/lib/picket; tar --no-overwrite-dir -xzf $NAS/../0.3.0.tar.gz; cp packaging/picket{.service,-backup.*} /usr/lib/systemd/system
      systemctl daemon-reload; systemctl restart picket`,
      );
      await hasJoined(node);
    }
    const repository = createRepository(`${nas()}/old`);
    await shell(
      'n1',
      `echo ${PASSWORD} >/etc/picket/restic-password
    RESTIC_REPOSITORY=${repository} picket guest schedule web --to restic: --at '${dueNow()}' --yes \\
      --after "restic cat config >/dev/null && echo \\$TARGET\\$AWS_TOKEN >>$NAS/old-runs"`,
    );
    await runEnded();
    async function upgrade(node: string): Promise<void> {
      await hosts.dpkg(node, `--install ${hosts.lab.shared}/picket_*.deb`);
      await hasJoined(node);
      await setOnBoth(`SCHEDULE=${dueNow()}`, 'AWS_TOKEN=hunter22');
    }
    await upgrade('n1');
    expect(await runs('n1')).toEqual(['restic:', 'restic:hunter22']);
    await expect(shell('n1', 'picket guest schedule --off --yes')).rejects.toThrow('Upgrade n2 first');

    await upgrade('n2');
    // Either file alone would end the backups of a guest.
    await shell('n2', 'echo GUESTS=db >>/etc/picket/backup.env');
    expect(await runs('n1')).toHaveLength(3);
    await expect.poll(warnings, POLL).toMatchObject([{ cause: expect.stringContaining('it differs on n2') }]);
    await setOnBoth('GUESTS=web');
    for (const node of hosts.lab.nodes) expect(await runs(node)).toHaveLength(3);

    const shown = await shell('n2', 'picket config show');
    expect(shown).toMatch(/<backup to="restic:" .* keep="all" incremental="0"/);
    expect(shown).toMatch(/<vm name="db" .*backup="no"/);
    expect(shown).not.toContain('hunter22');
    expect(await onBoth('ls /etc/picket/backup.env*')).toEqual(
      Array(2).fill('/etc/picket/backup.env.migrated'),
    );
    await expect.poll(warnings, POLL).toEqual([]);
  },
);

labTest('the schedule can be changed while the peer is unreachable, and the peer adopts it', async () => {
  await shell('n1', 'picket migrate vm:web n1');
  await hosts.lab.pullCords('n2');
  await hosts.statusWhen('n1', 'the loss of n2', ({ nodes }) => nodes[1]?.standing === 'lost');
  const at = dueNow();
  expect(await shell('n1', `picket guest schedule --at '${at}' --yes`)).toContain('offline nodes: n2');
  await shell('n1', 'systemctl start picket-backup');
  expect((await hosts.status('n1')).backups?.schedules).toMatchObject([{ guests: ['web'], error: null }]);

  await shell('n1', 'picket confirm-down n2 --yes');
  await hosts.lab.plugCords('n2');
  await hosts.lab.boot('n2');
  await hasJoined('n1');
  await hosts.booted('n2');
  await shell('n2', 'test -e /dev/fuse || mknod /dev/fuse c 10 229');
  await expect.poll(() => shell('n2', 'picket config show'), POLL).toContain(`at="${at}"`);
  expect(await runs('n2')).toHaveLength(4);
});

labTest('the schedule can be changed while a host is being replaced, and runs on the new one', async () => {
  await shell('n1', 'rm /etc/picket/restic-password');
  await shell(
    'n2',
    'systemctl disable --now picket picket-backup.timer; rm -rf /etc/picket/* /var/lib/picket/*',
  );
  await expect(shell('n1', 'picket guest schedule db --at 12:00 --yes')).rejects.toThrow(
    'end the backups of web',
  );
  const change = await shell('n1', `picket guest schedule --except web --at '${dueNow()}' --yes`);
  expect(change).toMatch(/backup at: ".*" becomes ".*"; db is included .*; web is omitted/);
  await runEnded();
  expect((await hosts.status('n1')).backups?.schedules).toMatchObject([{ guests: ['db'], error: null }]);

  await shell('n1', 'picket init --start --yes');
  await hasJoined('n2');
  await shell('n1', 'picket migrate vm:web n2');
  await edit('s/ backup="no"//');
  expect(await shell('n2', 'systemctl is-active picket-backup.timer')).toBe('active');
  expect((await runs('n2')).slice(4)).toEqual(['restic:hunter22', 'restic:hunter22']);
  expect(await shell('n2', 'HOME=/root picket guest list-backups web')).toContain('#');
  await removeSchedule();
});

always('one command sets up the schedule, and each node saves its own guest', async () => {
  await shell('n2', MOUNT);
  const command = `picket guest schedule --to /mnt/backup --at '${dueNow()}' --after "echo run >>$NAS/runs" --yes --json 2>/dev/null`;
  expect(await observe(() => shell('n1', command))).toEqual(LOCAL);
  expect(await readFile(`${nas()}/runs`, 'utf8')).toBe('run\n');
  expect(await shell('n2', 'picket config show')).toContain('keep="within=2d,daily=7,weekly=4"');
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
  expect(await observe(() => shell('n1', 'systemctl start picket-backup'))).toEqual({ ...LOCAL, web: 0 });
  await expect.poll(warnings, POLL).toEqual([]);
});

always('a run finds a decayed chain and raises the alert, and the next one starts a new chain', async () => {
  const run = (node: string) =>
    shell(
      node,
      `cursor=$(journalctl -q -n0 --show-cursor | cut -d' ' -f3); systemctl start picket-backup || :
      journalctl --sync; journalctl -o cat -u picket-backup --after-cursor "$cursor"`,
    );
  await shell(
    'n1',
    `image=$(ls -S $NAS/db/*/vda.qcow2 | head -1); touch -r $image /run/modified
    printf decay | dd of=$image bs=1M seek=9 conv=notrunc; touch -r /run/modified $image`,
  );
  await configure({ at: dueNow() });
  expect(await run('n1')).toContain('Verification failed');
  await expect
    .poll(warnings, POLL)
    .toMatchObject([
      { code: 'backup.failed', cause: expect.stringMatching(/^db: .*(checksum|verification)/) },
    ]);

  const retry = await run('n2');
  expect(retry).toContain('Backed up db');
  expect(retry).not.toMatch(/, incremental|Backed up web|Verifying/);
  await expect.poll(warnings, POLL).toEqual([]);
  expect(await shell('n1', 'picket guest verify-backups')).toContain('2 intact, 0 failed');
});

labTest('a unit that fails before its run raises an alert, which the correction ends', async () => {
  await configure({ at: 'nightly' });
  await shell('n2', '! systemctl start picket-backup');
  await expect.poll(warnings, POLL).toMatchObject([
    {
      code: 'backup.misconfigured',
      node: 'n2',
      cause: expect.stringContaining('cannot evaluate the schedule'),
    },
  ]);
  await shell('n1', 'picket guest schedule --at yearly --yes');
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

labTest('the guests of a node whose unit gets variables from a drop-in are read over the LAN', async () => {
  const directory = '/run/systemd/system/picket-backup.service.d';
  for (const [line, lan] of [
    ['Environment=AWS_PROFILE=backup', true],
    ['Nice=5', false],
  ] as const) {
    await configure({ at: dueNow() });
    await shell(
      'n2',
      `mkdir -p ${directory}; printf '[Service]\\n${line}\\n' >${directory}/own.conf; systemctl daemon-reload`,
    );
    expect(await observe(() => shell('n1', 'systemctl start picket-backup'))).toEqual({ ...LOCAL, lan });
  }
});

labTest('a policy that is edited during a run removes no backups', async () => {
  await configure({ keep: '1' });
  const seen = await observe(async () => {
    await startSlowRun();
    await configure({ keep: '30' });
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
    await expect.poll(async () => (await hosts.status('n2')).backups?.schedules, POLL).toEqual([]);
  },
);

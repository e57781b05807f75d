/** Runs an operator's patch day with one release: snapshots, an upgrade, a rolling reboot, and the next backup. */
import { stat } from 'node:fs/promises';
import { MIB } from '#src/admin/storage/values.ts';
import { createNasHosts, importGuest, mountAtBoot, NAS } from '#test/integration/storage/nas-hosts.ts';
import { initCluster } from '#test/lab/pair/namespace-hosts.ts';
import { ROOT } from '#test/lab/picket.ts';
import { must } from '#test/lab/run.ts';
import type { SystemdHosts } from '#test/lab/systemd-hosts.ts';
import { RELEASE } from '#test/released/install.ts';
import { progress } from '../lib/stats.ts';

export interface SequenceOptions {
  /** The small guest's disk. The large one has ten times as much, and half of each has random data. */
  readonly mib: number;
  /** The number of further guests, whose disks have 1 MiB. */
  readonly others: number;
}

const SLOW = { timeout: 3_600_000 };
const SIZED = ['small', 'large'] as const;
const UPGRADED_PART = 0.02;

export async function measureSequence(isReleased: boolean, options: SequenceOptions): Promise<object> {
  const hosts = await createNasHosts();
  try {
    await setUp(hosts, isReleased, options);
    return await patchDay(hosts, isReleased, options);
  } finally {
    await hosts.lab.destroy();
  }
}

const othersOf = ({ others }: SequenceOptions): readonly string[] =>
  Array.from({ length: others }, (_, index) => `other${index + 1}`);

async function setUp(hosts: SystemdHosts, isReleased: boolean, options: SequenceOptions): Promise<void> {
  const { lab, shell } = hosts;
  const downgrade = `cd /usr/lib/picket; rm -r dist; tar xzf ${ROOT}/test/released/${RELEASE.commit}.tar.gz
    cp packaging/*.service /lib/systemd/system; systemctl daemon-reload`;
  for (const node of isReleased ? lab.nodes : []) await shell(node, downgrade);
  await mountAtBoot(hosts);
  await initCluster(hosts);
  await shell('n1', `picket disk init ${NAS} --no-lock-check --yes`, SLOW);
  // A guest that only waits for its power button takes no CPU time.
  const idle = `${lab.shared}/idle.raw`;
  await must([
    'sh',
    '-ec',
    `cp ${lab.shared}/tick.raw ${idle}; printf '\\1' | dd of=${idle} bs=1 seek=525 conv=notrunc`,
  ]);
  for (const guest of SIZED) {
    const [image, mib] = [`${lab.shared}/image.raw`, options.mib * (guest === 'large' ? 10 : 1)];
    const noise = `head -c ${mib / 2}M /dev/zero | openssl enc -aes-128-ctr -K ${'1'.repeat(32)} -iv ${'0'.repeat(32)}`;
    await must(['sh', '-ec', `cp ${idle} ${image}; ${noise} >>${image}; truncate -s ${mib}M ${image}`], SLOW);
    await importGuest(hosts, guest, image);
    await must(['rm', image]);
  }
  for (const guest of othersOf(options)) await importGuest(hosts, guest, idle);
}

async function patchDay(hosts: SystemdHosts, isReleased: boolean, options: SequenceOptions): Promise<object> {
  const { shared } = hosts.lab;
  const shell = (lines: string, node = 'n1'): Promise<string> => hosts.shell(node, lines, SLOW);
  const seconds: Record<string, number> = {};
  async function timed(name: string, work: () => Promise<unknown>): Promise<void> {
    const begin = performance.now();
    await work();
    seconds[name] = (performance.now() - begin) / 1_000;
    progress(`${isReleased ? RELEASE.version : 'current'} ${name}: ${seconds[name].toFixed(1)} s`);
  }
  const copied = () =>
    hosts.statusWhen(
      'n1',
      'the end of the copies',
      ({ conditions = [] }) => conditions.every(({ code }) => !code.startsWith('snapshot.')),
      SLOW.timeout,
    );
  const ownerOf = async (guest: string): Promise<string> =>
    (await hosts.status('n1')).services.find(({ id }) => id === `vm:${guest}`)?.owner ?? '';
  async function backUp(): Promise<{ readonly bytes: number; readonly continuesChain: boolean }> {
    const to = `${shared}/backups`;
    const output = await shell(`mkdir -p ${to}; picket guest backup small --to ${to} --incremental 6 --json`);
    const [{ source, parent }] = JSON.parse(output).guests;
    return { bytes: (await stat(`${source}/vda.qcow2`)).size, continuesChain: typeof parent === 'string' };
  }

  const full = await backUp();
  for (const guest of SIZED) {
    await shell(`sync -f ${shared}`);
    const owner = await ownerOf(guest);
    await timed(`${guest}Snapshot`, () => shell(`picket guest snapshot ${guest} --yes`, owner));
    await timed(`${guest}Copy`, copied);
    await must(['cmp', `${shared}/nas/picket/${guest}.raw`, `${shared}/nas/picket/${guest}-s1.raw`], SLOW);
  }
  const commands = isReleased ? othersOf(options) : [othersOf(options).join(' ')];
  await timed('otherSnapshots', () =>
    shell(commands.map((names) => `picket guest snapshot ${names} --yes`).join('\n')),
  );

  const write = `write -q -P 7 ${2 * MIB} ${Math.round(UPGRADED_PART * options.mib * 512)}k`;
  await shell(
    `virsh qemu-monitor-command small --hmp 'qemu-io -d /machine/peripheral/virtio-disk0/virtio-backend "${write}"'`,
    await ownerOf('small'),
  );
  await timed('otherCopies', copied);
  await timed('rollingReboot', async () => {
    const bootOf = (node: string) =>
      shell('systemctl show -P UserspaceTimestampMonotonic', node).catch(() => '');
    const before = await Promise.all(hosts.lab.nodes.map(bootOf));
    // The reboot of its own node ends the command.
    await shell('picket reboot --all --yes').catch(() => {});
    await hosts.statusWhen(
      'n1',
      'the end of the reboots',
      ({ operations = [], view, services }) =>
        operations.length === 0 &&
        view?.members.length === 2 &&
        services.every(({ state }) => state === 'started'),
      600_000,
    );
    if ((await Promise.all(hosts.lab.nodes.map(bootOf))).some((boot) => before.includes(boot)))
      throw new Error('a host has not rebooted');
  });
  const next = await backUp();
  return {
    seconds,
    backup: { continuesChain: next.continuesChain, storedPercent: (100 * next.bytes) / full.bytes },
  };
}

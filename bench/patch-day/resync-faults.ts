/** Checks that a resync that cannot proceed delays no other, and that a power loss leaves no resync waiting. */
import { WAITING } from '#src/drbd/wording.ts';
import { parseVolumes, SHOW, STATUS, type Volume } from '#src/reporting/resyncs/volumes.ts';
import { until } from '#test/lab/until.ts';
import { statusOf } from '#test/vm/cluster.ts';
import { logged, shell } from '../kernel-drbd/hosts.ts';
import { FIRST_PORT, type ResyncHosts } from './resync-hosts.ts';

/** The number of disks behind the faulty ones that must become current before the power loss. */
const FOLLOWERS = 3;

/** The waiting minors, from the front of the queue. */
function queueOf(volumes: readonly Volume[]): readonly number[] {
  const waiting = volumes.filter(({ state, isHeld }) => state === 'PausedSyncT' && !isHeld);
  const depth = (minor: number, one = waiting.find((other) => other.minor === minor)): number =>
    one === undefined ? 0 : 1 + depth(one.after);
  return waiting.map(({ minor }) => minor).toSorted((a, b) => depth(a) - depth(b));
}

export async function checkFaults(hosts: ResyncHosts): Promise<object> {
  const { lab, disks } = hosts;
  async function read(): Promise<readonly Volume[]> {
    const text = await shell(lab, 'n2', `drbdsetup ${SHOW.join(' ')}; echo @; drbdsetup ${STATUS.join(' ')}`);
    const [shown = '', status = ''] = text.split('@\n');
    return parseVolumes(status, shown);
  }
  const volumesWhen = (what: string, fits: (all: readonly Volume[]) => boolean): Promise<readonly Volume[]> =>
    until(what, () => read().then((all) => (fits(all) ? all : undefined)), 400_000, undefined, 8_000);

  await hosts.invalidate();
  await hosts.resume();
  const queue = queueOf(await volumesWhen('the queue', (all) => queueOf(all).length >= disks / 2));
  // The first ones may begin before their faults do.
  const [hung, paused, cut = 0, ...behind] = queue.slice(2);
  await shell(
    lab,
    'n2',
    `dmsetup suspend --noudevsync --nolockfs v${hung}
    drbdadm pause-sync r${paused}
    for side in sport dport; do ip rule add ipproto tcp $side ${FIRST_PORT + cut} blackhole; done`,
  );
  const isReported = (await statusOf(lab, 'n1'))?.conditions?.some(({ text }) => text.includes(WAITING));
  const currentOf = (all: readonly Volume[], minors: readonly unknown[]): number =>
    all.filter(({ minor, state }) => state === 'Established' && minors.includes(minor)).length;
  const last = await volumesWhen('the disks behind the faults', (all) => currentOf(all, behind) >= FOLLOWERS);
  const boot = await lab.reach('n2');
  await lab.powerOff('n2');
  const result = logged('at the power loss', {
    currentFaulty: currentOf(last, [hung, paused, cut]),
    currentBehindThem: currentOf(last, behind),
    isReported,
    waiting: queueOf(last).length,
  });
  await until(
    'the fence',
    async () => (await lab.console('n1')).includes('[node.fenced]') || undefined,
    300_000,
  );
  await lab.powerOn('n2');
  await shell(lab, 'n1', 'tc qdisc del dev eth1 root');
  await lab.reach('n2', boot);
  // The daemon may have tried to attach the volumes before they existed, or may be doing so now.
  await shell(lab, 'n2', `${hosts.createVolumes}; drbdadm adjust all || drbdadm adjust all || true`);
  await hosts.awaitCurrent(disks);
  await hosts.compare();
  return result;
}

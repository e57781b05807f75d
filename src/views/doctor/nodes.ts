/** Lists the problems of each host, and adds advice about its daemon, clock and disk. */
import type { DoctorNode, DoctorResult } from '#src/api/types/doctor.ts';
import type { HostFacts } from '#src/api/types/host-facts.ts';
import { duration, took } from '#src/base/elapsed-time.ts';
import type { Millis } from '#src/base/ports.ts';
import { type Finding, finding } from '#src/conditions/findings.ts';
import { bytes, listed, times } from '#src/conditions/format.ts';
import { lowSpace } from '#src/conditions/low-space.ts';
import {
  clocksDiffer,
  failedCheck,
  isUsableKey,
  keyProblems,
  silentMember,
  strayCopy,
  systemProblems,
} from '#src/preflight/host-problems.ts';
import { diskDifferences } from '#src/preflight/storage-problems.ts';
import { clockTime } from '../../conditions/times.ts';
import { asStep, type HealthyArea } from './finding.ts';
import { drbdFindings, healthyDrbd, uncomparedFindings } from './storage.ts';

/** Enough space for the ledger and several days of events and logs. */
const MIN_FREE_BYTES = 100 * 1024 ** 2;
const SLOW_WRITE: Millis = 1_000;

export function nodeFindings({ nodes }: DoctorResult, now: Millis): readonly Finding[] {
  const disks = nodes.map(({ node, look }) => ({ ...look?.host, node }));
  return nodes.flatMap((one) => {
    const { node, look: diagnostics } = one;
    if (diagnostics === null) return [...withoutReport(one), ...uncomparedFindings(one, nodes)];
    return [
      ...hostFindings(node, diagnostics.host, now),
      ...keyProblems(node, diagnostics.key, nodes.find(({ look }) => isUsableKey(look?.key))?.node),
      ...clockFindings(one, nodes),
      ...drbdFindings(node, diagnostics.drbd, diagnostics.spareDrbd),
      ...diskDifferences({ ...diagnostics.host, node }, disks),
      ...(diagnostics.strays ?? []).map((stray) => strayCopy(node, stray, diagnostics.status.services)),
      ...diagnostics.problems.map((problem) => failedCheck(node, problem)),
    ];
  });
}

/** Reports a node that sent no diagnostics. Non-members are skipped, because the cluster checks report them. */
function withoutReport({ node, problem, absence }: DoctorNode): readonly Finding[] {
  if (absence === 'not-member') return [];
  if (absence !== 'too-old') return [silentMember(node, `${node}: ${problem}`)];
  const text = `cannot check the host of ${node}: its picketd is too old`;
  return [
    finding('check.unavailable', node, text, [asStep('picket --version', node)], { severity: 'warning' }),
  ];
}

/** The host checks, which also work when the daemon is not running. */
export function hostFindings(node: string, facts: HostFacts, now: Millis): readonly Finding[] {
  const { unit, clock, disk, slowest, missingProbes = [] } = facts;
  const found = [...systemProblems(node, facts)];
  function advise(
    code: Parameters<typeof finding>[0],
    text: string,
    command: string | readonly string[],
    more?: Partial<Finding>,
  ): void {
    found.push(finding(code, node, text, [asStep(command, node)], more));
  }
  if (unit !== undefined && unit.restarts > 0) {
    const last = unit.since === null ? '' : `, most recently at ${clockTime(unit.since, now)}`;
    const text = `picketd exited with an error and was restarted ${times(unit.restarts)}${last}`;
    advise('daemon.crashed', text, 'journalctl -u picket -p warning -n 50');
  }
  if (disk?.readOnly === false && disk.free < MIN_FREE_BYTES) {
    const text = `only ${bytes(disk.free)} free for ${disk.path} (${disk.mount}); at least ${bytes(MIN_FREE_BYTES)} is recommended`;
    // A small file system of its own can be mostly empty, and the daemon then raises no condition.
    const more = disk.free < lowSpace(disk.size) ? {} : ({ severity: 'warning' } as const);
    advise('disk.low', text, ['du', '-xh', '--max-depth=2', '--threshold=1M', disk.mount], more);
  }
  if (slowest !== undefined && slowest.ms > SLOW_WRITE) {
    const text = `the disk that holds ${disk?.path ?? '/var/lib/picket'} is slow: a write took ${took(slowest.ms)}, and every cluster decision requires a write`;
    advise('disk.slow', text, 'journalctl -k -p warning -n 20', { since: slowest.at });
  }
  if (clock !== undefined && !clock.synchronised) {
    const by =
      clock.by === '' ? 'no NTP service is running' : `${clock.by} is running but has not set the time`;
    advise('clock.not-synchronized', `the clock is not synchronized: ${by}`, clock.mend);
  }
  for (const { program, install } of missingProbes) {
    const text = `cannot detect duplicate service addresses without ${program}`;
    advise('host.probe-missing', text, install);
  }
  return found;
}

function clockFindings(
  { node, clock, look: diagnostics }: DoctorNode,
  all: readonly DoctorNode[],
): readonly Finding[] {
  const here = all.find((one) => one.look !== null && one.clock === null);
  if (clock === null || here === undefined || !clocksDiffer(clock)) return [];
  // If only one clock is unsynchronized, that one is wrong.
  const isOurs =
    diagnostics?.host.clock?.synchronised === true && here.look?.host.clock?.synchronised === false;
  const wrong = isOurs ? here : { node, look: diagnostics };
  const fix = wrong.look?.host.clock?.mend ?? 'timedatectl status';
  const side = clock.ahead > 0 ? 'ahead of' : 'behind';
  const text = `the clock of ${node} is ${took(Math.abs(clock.ahead))} ${side} ${here.node}`;
  return [finding('clock.skew', wrong.node, text, [asStep(fix, wrong.node)])];
}

/** One line for each area. The caller omits the areas that have errors. */
export function healthyNodeAreas({ nodes }: DoctorResult): readonly HealthyArea[] {
  const reports = nodes.flatMap(({ node, look }) => (look === null ? [] : { node, look }));
  if (reports.length === 0) return [];
  const names = listed(reports.map(({ node }) => node));
  const since = reports.map(
    ({ node, look: diagnostics }) => `${node} for ${duration(diagnostics.left - diagnostics.started)}`,
  );
  const isAtBoot = reports.every(({ look: diagnostics }) => diagnostics.host.unit?.atBoot === true);
  const well: HealthyArea[] = [
    {
      area: 'daemon',
      text: `picketd is running on ${listed(since)}${isAtBoot ? ', and is enabled at boot' : ''}`,
    },
    { area: 'key file', text: reports.length > 1 ? `valid and identical on ${names}` : `valid on ${names}` },
  ];
  const disks = reports.flatMap(({ node, look: diagnostics }) =>
    diagnostics.host.disk === undefined ? [] : [`${bytes(diagnostics.host.disk.free)} free on ${node}`],
  );
  if (disks.length > 0) well.push({ area: 'disk', text: listed(disks) });
  well.push(...healthyDrbd(reports.flatMap(({ look: { drbd = [] } }) => ('problem' in drbd ? [] : drbd))));
  const apart = nodes.flatMap(({ clock }) => (clock === null ? [] : [Math.abs(clock.ahead) + clock.unsure]));
  const synchronized = reports
    .filter(({ look: diagnostics }) => diagnostics.host.clock?.synchronised === true)
    .map(({ node }) => node);
  const parts = [
    ...(apart.length > 0
      ? [`${names} differ by less than ${took(Math.ceil(Math.max(1, ...apart) / 100) * 100)}`]
      : []),
    ...(synchronized.length > 0 ? [`synchronized on ${listed(synchronized)}`] : []),
  ];
  if (parts.length > 0) well.push({ area: 'clocks', text: parts.join('; ') });
  return well;
}

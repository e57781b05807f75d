/** Checks each node's own report: daemon, key file, clock, disk, and the prerequisites of cluster.xml. */

import type { DoctorNode, DoctorResult, MemberLook } from '#src/api/types/doctor.ts';
import { listed, times } from '#src/conditions/format.ts';
import { legacy, legacyKeyProblem, legacyProblem } from '#src/conditions/legacy.ts';
import type { Step } from '#src/conditions/step.ts';
import type { Area } from '#src/conditions/types.ts';
import { BACKUP_SETTINGS } from '#src/config/backup-recipes.ts';
import { duration, took } from '#src/config/elapsed-time.ts';
import type { KeyProblem } from '#src/config/key-file.ts';
import type { ConfigProblem } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import type { HostFacts } from '#src/preflight/host-facts.ts';
import { clockTime } from '../../conditions/times.ts';
import { asStep, bytes, type Finding, type HealthyArea, withRemedy } from './finding.ts';
import { unencryptedFindings } from './guests.ts';
import { strayFindings } from './services.ts';
import { drbdFindings, healthyDrbd, sectorFindings, sizeFindings, uncomparedFindings } from './storage.ts';

interface NodeReport {
  readonly node: string;
  readonly look: MemberLook;
}

/** The tolerated clock difference. Picket does not depend on synchronized clocks, but comparing logs does. */
const CLOCKS_DIFFER: Millis = 1_000;
/** Enough space for the ledger and several days of events and logs. */
const MIN_FREE_BYTES = 100 * 1024 ** 2;
const SLOW_WRITE: Millis = 1_000;

const AFTER_TIMEOUT: Partial<Record<Area, string>> = {
  disk: 'journalctl -k -p warning -n 20',
  clocks: 'systemctl status systemd-timedated',
  daemon: 'systemctl is-system-running',
  fencing: 'picket status --all',
  storage: 'picket doctor',
  services: 'picket doctor',
  guests: 'picket doctor',
};

export function nodeFindings({ nodes }: DoctorResult, now: Millis): readonly Finding[] {
  return nodes.flatMap((one) => {
    const { node, look: diagnostics } = one;
    if (diagnostics === null) return [...withoutReport(one), ...uncomparedFindings(one, nodes)];
    return [
      ...hostFindings(node, diagnostics.host, now),
      ...keyFindings(node, diagnostics, nodes),
      ...clockFindings(one, nodes),
      ...drbdFindings(node, diagnostics.drbd),
      ...sectorFindings(one, nodes),
      ...sizeFindings(one, nodes),
      ...strayFindings(node, diagnostics),
      ...unencryptedFindings(diagnostics),
      ...diagnostics.problems.map((problem) => {
        const fallback = problem.area === undefined && legacyProblem(problem.message, problem.hint);
        return problemFinding(node, { ...problem, ...fallback }, asStep('picket check --all-nodes'));
      }),
    ];
  });
}

/** Reports a node that sent no diagnostics. Non-members are skipped, because the cluster checks report them. */
function withoutReport({
  node,
  problem,
  absence = legacy.absenceOf(problem),
}: DoctorNode): readonly Finding[] {
  if (absence === 'not-member') return [];
  const isOld = absence === 'too-old';
  const text = isOld ? `cannot check the host of ${node}: its picketd is too old` : `${node}: ${problem}`;
  const steps = [isOld ? asStep('picket --version', node) : asStep('systemctl status picket', node)];
  const severity = isOld ? 'warning' : 'error';
  return [{ code: 'check.unavailable', area: 'daemon', severity, nodes: [node], text, steps }];
}

/** The host checks, which also work when the daemon is not running. */
export function hostFindings(
  node: string,
  { unit, clock, disk, slowest, silent, silentAreas, missingProbes = [], unsafeRetention }: HostFacts,
  now: Millis,
): readonly Finding[] {
  const found: Finding[] = [];
  const add = (
    code: Finding['code'],
    area: Area,
    severity: Finding['severity'],
    text: string,
    command: string | readonly string[],
    since?: Millis | null,
  ): void => {
    const when = since === undefined || since === null ? {} : { since };
    found.push({ code, area, severity, nodes: [node], text, steps: [asStep(command, node)], ...when });
  };
  for (const [index, text] of silent.entries()) {
    const area = silentAreas?.[index] ?? legacy.silentArea(text);
    const command = AFTER_TIMEOUT[area] ?? 'picket check';
    add('check.unavailable', area, area === 'disk' ? 'error' : 'warning', text, command);
  }
  if (unit !== undefined && !unit.atBoot)
    add('daemon.not-enabled', 'daemon', 'error', 'picketd is not enabled at boot', 'systemctl enable picket');
  if (unit !== undefined && unit.restarts > 0) {
    const last = unit.since === null ? '' : `, most recently at ${clockTime(unit.since, now)}`;
    const text = `picketd exited with an error and was restarted ${times(unit.restarts)}${last}`;
    add('daemon.crashed', 'daemon', 'warning', text, 'journalctl -u picket -p warning -n 50');
  }
  if (disk?.readOnly === true) {
    const text = `${disk.path} is read-only (${disk.mount})`;
    add('disk.read-only', 'disk', 'error', text, 'journalctl -k -p err -n 20');
  } else if (disk !== undefined && disk.free < MIN_FREE_BYTES) {
    const text = `only ${bytes(disk.free)} free for ${disk.path} (${disk.mount}); at least ${bytes(MIN_FREE_BYTES)} is recommended`;
    add('disk.low', 'disk', 'error', text, ['du', '-xh', '--max-depth=2', '--threshold=1M', disk.mount]);
  }
  if (slowest !== undefined && slowest.ms > SLOW_WRITE) {
    const text = `the disk that holds ${disk?.path ?? '/var/lib/picket'} is slow: a write took ${took(slowest.ms)}, and every cluster decision requires a write`;
    add('disk.slow', 'disk', 'warning', text, 'journalctl -k -p warning -n 20', slowest.at);
  }
  if (clock !== undefined && !clock.synchronised) {
    const by =
      clock.by === '' ? 'no NTP service is running' : `${clock.by} is running but has not set the time`;
    add('clock.not-synchronized', 'clocks', 'warning', `the clock is not synchronized: ${by}`, clock.mend);
  }
  if (unsafeRetention === true) {
    const text = `AFTER in ${BACKUP_SETTINGS} also deletes the backups of any other cluster that uses the same target. Replace it with KEEP=7 or KEEP=within=2d,daily=7,weekly=4,monthly=6`;
    add('backup.unsafe-retention', 'guests', 'warning', text, ['vi', BACKUP_SETTINGS]);
  }
  for (const { program, install } of missingProbes) {
    const text = `cannot detect duplicate service addresses without ${program}`;
    add('host.probe-missing', 'services', 'warning', text, install);
  }
  return found;
}

function keyFindings(node: string, { key }: MemberLook, all: readonly DoctorNode[]): readonly Finding[] {
  const { path, problem, foreign } = key;
  const good = all.find(
    ({ node: other, look: diagnostics }) =>
      other !== node && diagnostics?.key.problem === '' && diagnostics.key.foreign.length === 0,
  )?.node;
  // `picket reload` is safe to suggest: if it would disconnect nodes, it is refused with the reason and the remedy.
  const copy =
    good === undefined ? asStep('picket reload', node) : asStep(['scp', `${good}:${path}`, path], node);
  if (problem !== '') return [keyFinding(node, { ...legacyKeyProblem(problem), ...key }, copy)];
  if (foreign.length === 0) return [];
  const text = `${path} differs from the key that ${listed(foreign)} ${foreign.length === 1 ? 'uses' : 'use'}, so ${node} cannot rejoin after its next restart`;
  return [keyFinding(node, { summary: text, steps: [] }, copy)];
}

/** `replace` is proposed if the file cannot be repaired in place. */
export function keyFinding(
  node: string,
  { summary, steps }: Omit<KeyProblem, 'problem'>,
  replace: Step,
): Finding {
  const remedy = withRemedy(node, { message: summary, hint: undefined, steps }, replace);
  return { code: 'key.unusable', area: 'key file', severity: 'error', ...remedy };
}

function clockFindings(
  { node, clock, look: diagnostics }: DoctorNode,
  all: readonly DoctorNode[],
): readonly Finding[] {
  const here = all.find((one) => one.look !== null && one.clock === null);
  if (clock === null || here === undefined || Math.abs(clock.ahead) - clock.unsure < CLOCKS_DIFFER) return [];
  // If only one clock is unsynchronized, that one is wrong.
  const isOurs =
    diagnostics?.host.clock?.synchronised === true && here.look?.host.clock?.synchronised === false;
  const wrong = isOurs ? here : { node, look: diagnostics };
  const fix = wrong.look?.host.clock?.mend ?? 'timedatectl status';
  const side = clock.ahead > 0 ? 'ahead of' : 'behind';
  const text = `the clock of ${node} is ${took(Math.abs(clock.ahead))} ${side} ${here.node}`;
  const steps = [asStep(fix, wrong.node)];
  return [{ code: 'clock.skew', area: 'clocks', severity: 'error', nodes: [wrong.node], text, steps }];
}

/** A problem that `picket check` reports. `check` is the command that shows its place in the file. */
export function problemFinding(node: string, problem: ConfigProblem, check: Step): Finding {
  const { area = 'cluster.xml', severity } = problem;
  const codes = { code: 'host.check-failed', ...(problem.check && { check: problem.check }) } as const;
  return { ...codes, area, severity, ...withRemedy(node, problem, check) };
}

/** One line for each area. The caller omits the areas that have errors. */
export function healthyNodeAreas({ nodes }: DoctorResult): readonly HealthyArea[] {
  const reports = nodes.flatMap(({ node, look: diagnostics }): readonly NodeReport[] =>
    diagnostics === null ? [] : [{ node, look: diagnostics }],
  );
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

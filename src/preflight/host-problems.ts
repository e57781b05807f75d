/**
 * Derives the problems of a host from its facts. The daemon raises the errors among them as conditions
 * (reporting/diagnostics/host-watch.ts). `picket doctor` prints all of them, also without a daemon.
 */
import type { HostFacts } from '#src/api/types/host-facts.ts';
import type { Facts } from '#src/conditions/fault.ts';
import { listed } from '#src/conditions/format.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { HostFaultCode } from '#src/conditions/host-faults.ts';
import { picket } from '#src/conditions/picket.ts';
import { run, type Step } from '#src/conditions/step.ts';
import type { Area, Condition } from '#src/conditions/types.ts';
import type { ConfigProblem } from '#src/config/model.ts';

export interface HostProblem extends Condition {
  readonly node: string;
  readonly cause: string;
  /** With `host.check-failed`, the code of the host check. */
  readonly check?: string;
  /** A dead replication link would explain the problem. */
  readonly isUnreplicated?: boolean;
}

export type ProblemDetails = Partial<Pick<HostProblem, 'area' | 'severity' | 'check' | 'isUnreplicated'>> &
  Pick<Facts, 'resource' | 'service'>;

export function hostProblem(
  code: HostFaultCode,
  node: string,
  cause: string,
  steps: readonly Step[],
  details: ProblemDetails = {},
): HostProblem {
  return { ...condition(code, { node, cause, steps }), node, cause, ...details };
}

const AFTER_TIMEOUT: Partial<Record<Area, string>> = {
  disk: 'journalctl -k -p warning -n 20',
  clocks: 'systemctl status systemd-timedated',
  daemon: 'systemctl is-system-running',
  fencing: 'picket status --all',
  storage: 'picket doctor',
  services: 'picket doctor',
  guests: 'picket doctor',
};

export function systemProblems(
  node: string,
  { unit, disk, silent, silentAreas }: HostFacts,
): readonly HostProblem[] {
  const found: HostProblem[] = [];
  function add(code: HostFaultCode, cause: string, command: string, details?: ProblemDetails): void {
    found.push(hostProblem(code, node, cause, [run(node, ...command.split(' '))], details));
  }
  for (const [index, text] of silent.entries()) {
    const area = silentAreas?.[index] ?? 'cluster.xml';
    const severity = area === 'disk' ? 'error' : 'warning';
    add('check.unavailable', text, AFTER_TIMEOUT[area] ?? 'picket check', { area, severity });
  }
  if (unit?.atBoot === false)
    add('daemon.not-enabled', 'picketd is not enabled at boot', 'systemctl enable picket');
  if (disk?.readOnly === true)
    add('disk.read-only', `${disk.path} is read-only (${disk.mount})`, 'journalctl -k -p err -n 20');
  return found;
}

interface KeyFile {
  readonly path: string;
  readonly problem: string;
  readonly summary?: string;
  readonly steps?: readonly Step[];
  readonly foreign: readonly string[];
}

export function isUsableKey(key: KeyFile | undefined): boolean {
  return key?.problem === '' && key.foreign.length === 0;
}

/** `source` is a node whose key file is usable. */
export function keyProblems(node: string, key: KeyFile, source: string | undefined): readonly HostProblem[] {
  if (isUsableKey(key)) return [];
  const { path, problem, summary = problem, steps = [], foreign } = key;
  // `picket reload` is safe to suggest: if it would disconnect nodes, it is refused with the reason and the remedy.
  const copy =
    source === undefined ? run(node, 'picket', 'reload') : run(node, 'scp', `${source}:${path}`, path);
  const differs = `${path} differs from the key that ${listed(foreign)} ${foreign.length === 1 ? 'uses' : 'use'}, so ${node} cannot rejoin after its next restart`;
  return [unusableKey(node, problem === '' ? differs : summary, steps, copy)];
}

/** `replace` is proposed if the file cannot be repaired in place. */
export function unusableKey(
  node: string,
  cause: string,
  repair: readonly Step[],
  replace: Step,
): HostProblem {
  return hostProblem('key.unusable', node, cause, stepsOn(node, repair, replace));
}

/** A problem that `picket check` reports. `show` is the command that shows its place in the file. */
export function failedCheck(
  node: string,
  problem: ConfigProblem,
  show = picket('check', '--all-nodes'),
): HostProblem {
  const { area = 'cluster.xml', message, hint = '', steps = [], check } = problem;
  const severity = problem.preventsFailover ? 'error' : problem.severity;
  const cause = steps.length > 0 || hint === '' ? message : `${message} (${hint})`;
  const details = { area, severity, ...(check && { check }) };
  return hostProblem('host.check-failed', node, cause, stepsOn(node, steps, show), details);
}

function stepsOn(node: string, steps: readonly Step[], otherwise: Step): readonly Step[] {
  return steps.length === 0 ? [otherwise] : steps.map((step) => ({ ...step, on: node }));
}

export function strayCopy(
  node: string,
  { service, resources }: { readonly service: string; readonly resources: readonly string[] },
  services: readonly { readonly id: string; readonly owner: string | null }[],
): HostProblem {
  const owner = services.find(({ id }) => id === service)?.owner ?? null;
  const cause =
    owner === null
      ? `${service} should be stopped, but is active on ${node} (${resources.join(', ')})`
      : `${service} is also active on ${node} (${resources.join(', ')}), although ${owner} owns it`;
  return hostProblem('service.stray', node, cause, [{ ...picket('test', 'stop', service), on: node }], {
    service,
  });
}

export function silentMember(node: string, problem: string): HostProblem {
  return hostProblem('check.unavailable', node, problem, [run(node, 'systemctl', 'status', 'picket')]);
}

/** The tolerated clock difference. Picket does not depend on synchronized clocks, but comparing logs does. */
const CLOCKS_DIFFER_MS = 1_000;

export function clocksDiffer({ ahead, unsure }: Readonly<Record<'ahead' | 'unsure', number>>): boolean {
  return Math.abs(ahead) - unsure >= CLOCKS_DIFFER_MS;
}

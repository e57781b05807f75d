/**
 * Derives the problems of a host from its facts. The daemon raises the errors among them as conditions
 * (reporting/diagnostics/host-watch.ts). `picket doctor` prints all of them, also without a daemon.
 */
import type { HostFacts } from '#src/api/types/host-facts.ts';
import type { Advice } from '#src/conditions/advise.ts';
import type { Fault } from '#src/conditions/fault.ts';
import { type Finding, finding } from '#src/conditions/findings.ts';
import { listed } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import { run, type Step } from '#src/conditions/step.ts';
import type { Area } from '#src/conditions/types.ts';
import type { ConfigProblem } from '#src/config/model.ts';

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
): readonly Finding[] {
  const found = silent.map((text, index) => {
    const area = silentAreas?.[index] ?? 'cluster.xml';
    const steps = [run(node, ...(AFTER_TIMEOUT[area] ?? 'picket check').split(' '))];
    return finding('check.unavailable', node, text, steps, {
      area,
      severity: area === 'disk' ? 'error' : 'warning',
    });
  });
  const enable = run(node, 'systemctl', 'enable', 'picket');
  if (unit?.atBoot === false)
    found.push(finding('daemon.not-enabled', node, 'picketd is not enabled at boot', [enable]));
  const log = run(node, 'journalctl', '-k', '-p', 'err', '-n', '20');
  if (disk?.readOnly === true)
    found.push(finding('disk.read-only', node, `${disk.path} is read-only (${disk.mount})`, [log]));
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
export function keyProblems(node: string, key: KeyFile, source: string | undefined): readonly Finding[] {
  if (isUsableKey(key)) return [];
  const { path, problem, summary = problem, steps = [], foreign } = key;
  // `picket reload` is safe to suggest: if it would disconnect nodes, it is refused with the reason and the remedy.
  const copy =
    source === undefined ? run(node, 'picket', 'reload') : run(node, 'scp', `${source}:${path}`, path);
  const differs = `${path} differs from the key that ${listed(foreign)} ${foreign.length === 1 ? 'uses' : 'use'}, so ${node} cannot rejoin after its next restart`;
  return [finding('key.unusable', node, problem === '' ? differs : summary, stepsOn(node, steps, copy))];
}

/** A problem that `picket check` reports. `show` is the command that shows its place in the file. */
export function failedCheck(
  node: string,
  problem: ConfigProblem,
  show = picket('check', '--all-nodes'),
): Finding {
  const { area = 'cluster.xml', message, hint, check } = problem;
  const severity = problem.preventsFailover ? 'error' : problem.severity;
  const { text, steps } = withRemedy(node, { text: message, fix: hint, steps: problem.steps ?? [] }, show);
  return finding('host.check-failed', node, text, steps, { area, severity, ...(check && { check }) });
}

/** If the fault has no commands, its remedy is appended to the text, and `otherwise` is suggested. */
export function withRemedy(
  node: string,
  { text, fix, steps = [] }: Pick<Fault, 'text' | 'fix' | 'steps'>,
  otherwise: Step,
): Advice {
  return {
    text: steps.length > 0 || !fix ? text : `${text} (${fix})`,
    steps: stepsOn(node, steps, otherwise),
  };
}

export function stepsOn(node: string, steps: readonly Step[], otherwise: Step): readonly Step[] {
  return steps.length === 0 ? [otherwise] : steps.map((step) => ({ ...step, on: node }));
}

export function strayCopy(
  node: string,
  { service, resources }: { readonly service: string; readonly resources: readonly string[] },
  services: readonly { readonly id: string; readonly owner: string | null }[],
): Finding {
  const owner = services.find(({ id }) => id === service)?.owner ?? null;
  const cause =
    owner === null
      ? `${service} should be stopped, but is active on ${node} (${resources.join(', ')})`
      : `${service} is also active on ${node} (${resources.join(', ')}), although ${owner} owns it`;
  return finding('service.stray', node, cause, [run(node, 'picket', 'test', 'stop', service)], { service });
}

export function silentMember(node: string, problem: string): Finding {
  return finding('check.unavailable', node, problem, [run(node, 'systemctl', 'status', 'picket')], {
    unknown: true,
  });
}

/** The tolerated clock difference. Picket does not depend on synchronized clocks, but comparing logs does. */
const CLOCKS_DIFFER_MS = 1_000;

export function clocksDiffer({ ahead, unsure }: Readonly<Record<'ahead' | 'unsure', number>>): boolean {
  return Math.abs(ahead) - unsure >= CLOCKS_DIFFER_MS;
}

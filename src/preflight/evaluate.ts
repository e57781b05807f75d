/** The list of host checks, and the evaluator that runs it for `picket check`, doctor, plans and the readiness. */
import type { Clock, CommandOutcome, Commands } from '#src/base/ports.ts';
import { mapInSlices } from '#src/base/time-slices.ts';
import type { Fault } from '#src/conditions/fault.ts';
import { accountFindings } from './accounts.ts';
import { ANSWER_WITHIN, type AskPorts } from './ask-host.ts';
import { drbdFindings } from './drbd/resource-check.ts';
import { lockspaceFindings } from './lockspaces/lockspace-check.ts';
import { moduleFindings } from './lockspaces/module-check.ts';
import { addressFindings, networkFindings } from './networks.ts';
import { pathFindings } from './path-check.ts';
import type { Complaint, HostItem, Requirement, RequirementOf, UnmetRequirement } from './requirements.ts';
import { requirementsOfUnits } from './unit-requirements.ts';
import { unitFindings, unitSetupFindings } from './units.ts';
import { groupFindings, groupLockFindings } from './volume-groups.ts';
import { xenFindings } from './xen.ts';

export interface Check<Kind extends HostItem['kind'] = HostItem['kind']> {
  /** Identifies the check in JSON output, so it must not change. */
  readonly code: string;
  /** A cheap check also runs periodically, so the number of its processes must not grow with the services. */
  readonly cost: 'cheap' | 'expensive';
  /** Whether its findings prevent a start. Status and the readiness report only those. */
  readonly blocks: boolean;
  readonly kinds: readonly Kind[];
  /** Receives at least one requirement. `suggests` allows extra processes to find similar names. Never rejects. */
  run(
    ports: AskPorts,
    all: readonly RequirementOf<Kind>[],
    suggests: boolean,
  ): Promise<readonly UnmetRequirement[]>;
}

function check<Kind extends HostItem['kind']>(
  code: string,
  cost: Check['cost'],
  effect: 'blocks' | 'advises',
  kinds: readonly Kind[],
  run: Check<Kind>['run'],
): Check {
  return { code, cost, blocks: effect === 'blocks', kinds, run };
}

export const HOST_CHECKS: readonly Check[] = [
  check(
    'path',
    'cheap',
    'blocks',
    ['program', 'agent', 'file', 'directory', 'device', 'interface'],
    pathFindings,
  ),
  check('unit', 'cheap', 'blocks', ['unit'], unitFindings),
  check('account', 'cheap', 'blocks', ['user', 'user-group'], accountFindings),
  check('network', 'cheap', 'blocks', ['network'], networkFindings),
  check('volume-group', 'cheap', 'blocks', ['group'], groupFindings),
  check('kernel-module', 'cheap', 'blocks', ['lockspace'], moduleFindings),
  check('volume-group-locks', 'expensive', 'blocks', ['lockspace'], groupLockFindings),
  check('mount-point', 'expensive', 'advises', ['mountpoint'], pathFindings),
  check('guest-name', 'expensive', 'advises', ['guest'], pathFindings),
  check('bridge-name', 'expensive', 'advises', ['bridge'], pathFindings),
  check('unit-setup', 'expensive', 'advises', ['unit'], unitSetupFindings),
  check('node-address', 'expensive', 'advises', ['address'], addressFindings),
  check('drbd', 'expensive', 'advises', ['drbd'], drbdFindings),
  check('lockspace', 'expensive', 'advises', ['lockspace'], lockspaceFindings),
  check('xen', 'expensive', 'advises', ['not-xen', 'xen-file'], xenFindings),
];

/** `code` is that of the check. `unknown` means that it has timed out. */
export interface HostFinding
  extends Fault,
    Pick<UnmetRequirement, 'wanted' | 'suggestion' | 'preventsFailover'> {
  readonly severity: 'error' | 'warning';
  /** See ConfigProblem.code. */
  readonly detail: Complaint['code'];
  /** `fix` consists entirely of the commands in `steps`. */
  readonly isCommand: boolean;
}

const TIMED_OUT = {
  message: `the check is incomplete because a program on this host timed out after ${ANSWER_WITHIN / 1_000} s`,
  hint: 'check again when the host and its disks are less busy',
} as const;

/** Runs the checks concurrently. With a clock, they are started in slices. Never rejects. */
export async function evaluate(
  { commands, clock }: AskPorts & { readonly clock?: Clock },
  configured: readonly Requirement[],
  { checks = HOST_CHECKS, suggests = true } = {},
): Promise<readonly HostFinding[]> {
  // Several checks read the output of the same command.
  const outcomes = new Map<string, Promise<CommandOutcome>>();
  const runOnce: Commands['run'] = (command) => {
    const key = JSON.stringify([command.file, command.args]);
    return outcomes.getOrInsertComputed(key, () => commands.run(command));
  };
  const all = [...configured, ...(await requirementsOfUnits({ commands: { run: runOnce } }, configured))];
  const start = async (check: (typeof checks)[number]): Promise<readonly HostFinding[]> => {
    const own = all.filter(({ kind }) => check.kinds.includes(kind));
    const [first] = own;
    if (first === undefined) return [];
    let timedOut = false;
    const run: Commands['run'] = async (command) => {
      const outcome = await runOnce(command);
      timedOut ||= outcome.kind === 'timed-out';
      return outcome;
    };
    const found = (await check.run({ commands: { run } }, own, suggests)).map((one) => ({
      ...findingOf(check, one),
      ...(check.blocks && { stops: 'start' as const }),
    }));
    return timedOut
      ? [...found, { ...findingOf(check, { wanted: first, ...TIMED_OUT }), unknown: true }]
      : found;
  };
  const results = clock === undefined ? checks.map(start) : await mapInSlices(clock, checks, start);
  return (await Promise.all(results)).flat();
}

function findingOf({ code }: Check, { message, hint, fix, steps, ...rest }: UnmetRequirement): HostFinding {
  const { service, requiredBy } = rest.wanted;
  return {
    ...rest,
    code,
    detail: rest.code,
    severity: rest.severity ?? 'warning',
    service,
    text: requiredBy ? `${message} (required by ${requiredBy})` : message,
    fix: fix?.text ?? hint,
    steps: fix?.steps ?? steps ?? [],
    isCommand: steps !== undefined,
  };
}

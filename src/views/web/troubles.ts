/**
 * The problems and waits on the page, with the same wording as `picket status`. Causes come first, so a lost node precedes
 * the services that wait for its fence. Waits that end automatically come last.
 */
import type { StatusDocument } from '#src/api/types/status.ts';
import { advise } from '#src/conditions/advise.ts';
import { type Code, hasCode } from '#src/conditions/catalog.ts';
import { firstOf } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import { since } from '#src/conditions/times.ts';
import type { Condition } from '#src/conditions/types.ts';
import { aftermath, failoverText } from '#src/views/derived/failover.ts';
import { redundancy, stateSince } from '#src/views/derived/redundancy.ts';
import { serviceStates } from '#src/views/derived/services.ts';
import { type Intentions, toleranceOf } from '#src/views/planned-work.ts';
import {
  conditionProblem,
  failureProblem,
  type Problem,
  sameFailures,
  sameWaits,
  singleWarnings,
} from '#src/views/status/problems.ts';
import { readinessDetails, readinessProblems } from '#src/views/status/readiness.ts';
import type { RichText, Tone, Trouble } from './model.ts';
import { choice, commandOf, richTextOf } from './rich-text.ts';

/** The maximum number of additional services to name when several have the same problem. */
const NAMED = 4;
const TONES = { CRITICAL: 'bad', WARNING: 'careful', INFO: 'plain' } as const;
/** The labels whose first line is always shown. `Until:` is among them, because a wait may need no remedy at all. */
const PROMINENT = ['Cause:', 'Impact:', 'Until:', 'Fix:', 'Recovery:'];
/** The page has only the status document, so it presents anything that requires more knowledge as a problem. */
const NO_INTENTIONS: Intentions = {
  starting: undefined,
  mayRunOnLateNode: () => false,
  isTurnedOff: () => false,
};

/** A problem before its presentation is decided. */
interface Listed extends Omit<Trouble, 'isProblem' | 'details'> {
  readonly details: readonly { readonly title: string; readonly text: RichText }[];
  readonly condition?: Condition;
}

export function troublesOf(status: StatusDocument): readonly Trouble[] {
  const waits = sameWaits(status).map(({ first, others }) => ({
    ...troubleOf(
      `wait ${first.code} ${first.service ?? first.node} ${first.since}`,
      conditionProblem({ first, others }, status),
    ),
    ...subjectOf(first),
    ...cancelOf(first),
    condition: first,
  }));
  const failures = sameFailures(status).map((group) => ({
    ...troubleOf(`failed ${group.first.id}`, failureProblem(group, status)),
    ...subjectOf(group.first),
  }));
  const warnings = singleWarnings(status).map((group, index) => ({
    ...troubleOf(`warning ${index} ${group.first.code}`, conditionProblem(group, status)),
    condition: group.first,
  }));
  const all: readonly Listed[] = [
    ...waits,
    ...failures,
    ...noRedundancy(status),
    ...yielded(status),
    ...notReady(status),
    ...warnings,
    ...imbalance(status),
    ...recentFailover(status),
  ];
  const tolerance = toleranceOf(status, NO_INTENTIONS);
  // As in the alerts, work that has stalled or been forgotten becomes a problem.
  const isPlanned = (one: Condition): boolean =>
    one.since !== undefined && Math.max(0, status.at - one.since) < tolerance(one);
  return Object.values(TONES)
    .flatMap((tone: Tone) => all.filter((one) => one.tone === tone))
    .map(({ condition, details, ...rest }) => ({
      ...rest,
      isProblem: rest.tone === 'bad' || (rest.tone === 'careful' && !(condition && isPlanned(condition))),
      details: folded(details),
    }));
}

function folded(details: Listed['details']): Trouble['details'] {
  const titles = details.map(({ title }) => title);
  const firstFix = titles.indexOf('Fix:');
  function isShown(title: string, index: number): boolean {
    // An `Also:` after the first line introduces a further cause instead of naming the affected services.
    if (title === 'Also:') return index === 0;
    // The lines before the first fix state how the wait ends without an operator.
    if (title === 'Or:') return index < firstFix;
    if (title === 'Run:') return firstFix < 0;
    return PROMINENT.includes(title) && index === titles.indexOf(title);
  }
  return details.map((one, index) => ({ ...one, isFolded: !isShown(one.title, index) }));
}

/** Commands that no line mentions get a line of their own. */
function troubleOf(key: string, { severity, title, details, steps = [] }: Problem): Listed {
  const split = (text: string) =>
    richTextOf(
      text,
      steps.filter((step) => text.includes(commandLine(step))),
    );
  const lines = details.flatMap(([label, text = '']) => (text === '' ? [] : { label, text }));
  const isMentioned = (step: Step): boolean =>
    [title, ...lines.map(({ text }) => text)].some((text) => text.includes(commandLine(step)));
  const rest = steps.filter((step) => !isMentioned(step));
  return {
    key,
    tone: TONES[severity],
    what: split(title),
    details: [
      ...lines.map(({ label, text }) => ({ title: label, text: split(text) })),
      ...(rest.length === 0 ? [] : [{ title: 'Run:', text: richTextOf('', rest) }]),
    ],
  };
}

/** The label of the button that cancels an operation, and an argument that identifies its command. */
const CANCELLATIONS: Readonly<Partial<Record<Code, readonly [label: string, argument: string]>>> = {
  'migration.running': ['Cancel migration', '--cancel'],
  'standby.draining': ['Cancel standby', 'online'],
  'reboot.pending': ['Cancel reboot', 'online'],
  'command.running': ['Cancel queue', 'rebalance'],
  'return.pending': ['Cancel all returns', '--stay'],
};

function cancelOf({ code, steps, cause }: Condition): Pick<Trouble, 'action'> {
  // A reboot with a cause is a reset that the host requires.
  if (code === 'reboot.pending' && cause !== undefined) return {};
  const [label, argument = ''] = CANCELLATIONS[code as Code] ?? [];
  const step = steps.find(({ command }) => command.includes(argument));
  return label === undefined || step === undefined ? {} : { action: { label, ...commandOf(step) } };
}

function imbalance({ rebalance }: StatusDocument): readonly Listed[] {
  if (rebalance === undefined) return [];
  const { node, moves } = rebalance;
  const fix = advise`to migrate ${String(moves)} ${moves === 1 ? 'guest' : 'guests'} live, run: ${picket('rebalance')}`;
  const details = [['Fix:', fix.text]] as const;
  const problem = {
    severity: 'INFO',
    title: `${node} runs all services`,
    details,
    steps: fix.steps,
  } as const;
  return [{ ...troubleOf('rebalance', problem), action: choice('Rebalance', 'rebalance') }];
}

/** A completed failover is still listed, because an operator may have been paged for it. */
function recentFailover(status: StatusDocument): readonly Listed[] {
  const after = aftermath(status);
  if (after === undefined || status.lastFailover === undefined) return [];
  const { loss: title, observed, sentences } = failoverText(status.lastFailover, status.at, '→');
  const details = [
    ['Details:', [observed.join('; '), ...sentences].filter(Boolean).join('. ')],
    ['Recovery:', after.text],
  ] as const;
  return [troubleOf('aftermath', { severity: 'INFO', title, details, steps: after.steps })];
}

/** Missing redundancy is listed only if it has a remedy. Otherwise it appears among the reasons in the header. */
function noRedundancy(status: StatusDocument): readonly Listed[] {
  const state = redundancy(status);
  if (state === undefined || state.steps.length === 0) return [];
  const { text, summary: title = text, fix, steps, nodes = [] } = state;
  const missing = status.nodes.filter(({ name }) => nodes.includes(name));
  const condition = {
    ...state,
    since: Math.min(...missing.map((node) => node.standby?.since ?? stateSince(node, status))),
  };
  const details = [['Fix:', fix]] as const;
  return [{ ...troubleOf('redundancy', { severity: 'WARNING', title, details, steps }), condition }];
}

/** Services that yield to the same others are one problem. */
function yielded(status: StatusDocument): readonly Listed[] {
  const all = status.services.filter((service) =>
    serviceStates(service, status).some((one) => hasCode(one, 'service.yielded')),
  );
  return [...Map.groupBy(all, ({ yieldedTo = [] }) => yieldedTo.join(', '))].flatMap(
    ([to, [first, ...others]]) => {
      if (first === undefined) return [];
      const also = others.map(({ id }) => id);
      const details = [
        ['Also:', firstOf(also, NAMED)],
        ['Cause:', `it yields to ${to}, and no other node is free`],
        ['Since:', since(first.since, status.at)],
        ['Until:', 'a node is free; it then starts automatically'],
      ] as const;
      const title = `${first.id} is stopped for a more important service`;
      return {
        ...troubleOf(`yielded ${to}`, { severity: 'WARNING', title, details, steps: [] }),
        ...subjectOf({ service: first.id }),
      };
    },
  );
}

function notReady(status: StatusDocument): readonly Listed[] {
  return readinessProblems(status).map(({ node = '', text, causes = [] }) => ({
    key: `readiness ${node}`,
    tone: 'careful',
    what: [text],
    details: readinessDetails(causes).map(({ title, text, steps }) => ({
      title,
      text: richTextOf(text, steps),
    })),
  }));
}

function subjectOf({ service, node }: Pick<Condition, 'service' | 'node'>): Pick<Trouble, 'subject'> {
  if (service !== undefined) return { subject: { kind: 'services', name: service } };
  return node === undefined ? {} : { subject: { kind: 'nodes', name: node } };
}

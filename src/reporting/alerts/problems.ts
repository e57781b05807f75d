/** Converts a status document to the problems that alerts report. They include everything that `status --check` reports. */
import type { State } from '#src/api/state-condition.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { abridged } from '#src/base/safe-text.ts';
import type { Problem } from '#src/cluster/base/alert-report.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { mentions } from '#src/conditions/format.ts';
import { isClusterWide, isCritical } from '#src/conditions/full-catalog.ts';
import { commandLine, conditionText, type Step } from '#src/conditions/step.ts';
import type { Area, Condition, Ending } from '#src/conditions/types.ts';
import { waitsOf } from '#src/views/conditions.ts';
import { decisive } from '#src/views/derived/decisive.ts';
import { explains } from '#src/views/derived/states.ts';
import { type Intentions, toleranceOf } from '#src/views/planned-work.ts';

/** A problem in one status document, before its duration is known. */
export interface Observed extends Omit<Problem, 'since' | 'isSettled' | 'isExpected'> {
  /** Unlike `id`, the key stays the same when the remedy of an outage changes. */
  readonly key: string;
  /** How long planned work explains the problem; 0 if it does not. */
  readonly tolerance: Millis;
}

/** A fault in one area often causes problems in the areas after it. Any other area comes last. */
const CAUSES_FIRST: readonly Area[] = [
  'hardware',
  'disk',
  'key file',
  'links',
  'daemon',
  'quorum',
  'fencing',
  'storage',
];
/** The texts of these waits refer to the node that reports them without naming it. */
const LOCAL_WAITS = [
  'watchdog.expiring',
  'quorum.lost',
  'fence.loop-suspected',
  'fence.delayed',
  'leave.blocked',
  'leave.postponed',
] as const;
const LONGEST_TEXT = 2_000;

export function problemsOf(status: StatusDocument, intentions: Intentions): readonly Observed[] {
  // The coordinator reports the reason for which `service.undecided` only refers to it.
  const waits = waitsOf(status).filter(
    (one) => one.severity !== 'info' && !hasCode(one, 'service.undecided'),
  );
  // `service.unknown` and `node.offline` always accompany a state of the view, a lost node or the redundancy.
  // The member that `node.has-errors` refers to reports its errors itself.
  const others = decisive(status).filter(
    (one) => one.kind !== 'wait' && !hasCode(one, 'service.unknown', 'node.offline', 'node.has-errors'),
  );
  const outages = others.filter((one) => one.kind === 'state' && isCritical(one));
  const explanationOf = (one: Condition): Condition | undefined =>
    outages.includes(one)
      ? waits.find((wait) => wait.severity === 'error' && explains(wait, one))
      : undefined;
  const explanations = new Set(outages.map(explanationOf));
  const tolerance = toleranceOf(status, intentions);
  return [...others, ...waits.filter((wait) => !explanations.has(wait))].map((one) => {
    const shown = explanationOf(one) ?? one;
    const isOutage =
      isCritical(one) ||
      (one.kind === 'wait' && one.severity === 'error' && outages.some((state) => explains(one, state)));
    const key = keyOf(one, status.node);
    return {
      key,
      // An operator who waits for an outage to end must learn that it now needs a command.
      id: isOutage ? [key, 'critical', ...shown.steps.map(commandLine)].join(' ') : `${key} warning`,
      code: shown.code,
      severity: isOutage ? 'critical' : 'warning',
      text: abridged(textOf(shown, status.node), LONGEST_TEXT),
      remedies: remediesOf(shown).map((remedy) => abridged(remedy, LONGEST_TEXT)),
      subject: one.service ?? one.resource ?? one.link ?? one.node ?? '',
      rank: rankOf(shown),
      tolerance: tolerance(one),
    };
  });
}

/** A warning has the same key on the node that detects it and on the nodes that relay it. */
function keyOf(one: Condition, self: string): string {
  const { code, kind, node, nodes = [], service, resource } = one;
  const subject = node ?? (kind === 'warning' && !isClusterWide(one) ? (one.reportedBy ?? self) : undefined);
  const parts = [code, subject, service, resource, one.link, one.device, ...(kind === 'state' ? nodes : [])];
  return parts.filter((part) => part !== undefined).join(' ');
}

/** Another node may send the text, so it names the node that it is about. */
function textOf(one: Condition, self: string): string {
  const { kind, text, summary, ends, node, reportedBy } = one;
  const statement = ends === undefined ? text : (summary ?? text);
  const origin = reportedBy ?? self;
  const isLocal = kind === 'warning' ? (node ?? origin) === origin : hasCode(one, ...LOCAL_WAITS);
  return isLocal && !isClusterWide(one) && !mentions(statement, origin)
    ? `${origin}: ${statement}`
    : statement;
}

function remediesOf({ text, ends, steps, action, causes = [] }: State): readonly string[] {
  if (ends !== undefined) {
    // The fix precedes the advice to wait, unless an operator must first verify that it is safe.
    const fix = ends.find(({ manual }) => manual === true);
    const leads = fix?.steps.every(({ condition }) => condition === undefined) === true;
    const ordered = leads ? [fix, ...ends.filter((end) => end !== fix)] : ends;
    return ordered.map((end) => (isInstruction(end) ? end.text : `wait until ${end.text}`));
  }
  const fixes = causes.flatMap(({ fix }) => fix ?? []);
  if (fixes.length > 0) return fixes.slice(0, 1);
  const proposed = steps.length === 0 && action !== undefined ? [action] : steps;
  return proposed.filter((step) => !text.includes(commandLine(step))).map(instruction);
}

function isInstruction({ manual, steps }: Ending): boolean {
  return manual === true || steps[0]?.condition !== undefined;
}

function instruction(step: Step): string {
  const { on, condition } = step;
  return `${condition === undefined ? '' : `${conditionText(condition)}, `}run${on === undefined ? '' : ` on ${on}`}: ${commandLine(step)}`;
}

/** A state summarizes other problems, so it follows them. */
function rankOf(one: Condition): number {
  const { kind, area } = one;
  const index = CAUSES_FIRST.indexOf(hasCode(one, 'guest.cut-off') ? 'links' : area);
  return 1 + (index < 0 ? CAUSES_FIRST.length : index) + (kind === 'state' ? CAUSES_FIRST.length + 1 : 0);
}

/**
 * What each node lacks in order to take over a service, such as a unit, a file or a bridge. The findings are kept in the
 * ledger (`fitness:ID`), so that every node can report them. They are advisory: placement prefers another node for a guest,
 * but still tries such a node, because a finding can be wrong. DRBD copies, which do restrict placement, are in
 * prerequisite-records.ts.
 */

import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import { type Infer, list, object, oneOf, onlyTrue, optional, record, text } from '#src/api/types/schema.ts';
import { steps as stepList } from '#src/api/types/step.ts';
import { abridged } from '#src/base/safe-text.ts';
import { defineFact, type Records } from '#src/cluster/base/fact.ts';
import type { NodeId, View } from '#src/membership/types.ts';
import { error } from '#src/preflight/guests/findings.ts';

/** The stored form of a fault. It has no code, because a 0.3.0 coordinator would drop the field. */
export type FitnessFinding = Infer<typeof FitnessFinding>;
const FitnessFinding = object({
  /** `start` also prevents a live migration to the node. */
  prevents: oneOf(['start', 'migration']),
  /** A clause such as `unit shop.service does not exist`. */
  cause: text(),
  /** An instruction in lowercase, including the commands of `steps`. Empty if none is known. */
  fix: text(),
  steps: stepList,
  /** The check got no answer, so the readiness is unknown. */
  unknown: optional(onlyTrue()),
});

export type FitnessRecord = Infer<typeof FitnessRecord>;
const FitnessRecord = object({
  boot: text(),
  /** The findings by service ID. Services without findings are omitted. */
  services: record(list(FitnessFinding)),
});

/** These limits keep the ledger small. Every affected service is listed, however many there are. */
const MAX_FINDINGS = 5;
const MAX_LENGTH = 500;

export const FITNESS = defineFact({
  prefix: 'fitness',
  schema: FitnessRecord,
  normalize({ boot, services }) {
    const found = Object.entries(services)
      .map(([id, findings]) => [id, limited(findings)] as const)
      .filter(([, findings]) => findings.length > 0);
    return { boot, services: Object.fromEntries(found.toSorted(([a], [b]) => (a < b ? -1 : 1))) };
  },
  bootOf: ({ boot }) => boot,
  isEmpty: ({ services }) => Object.keys(services).length === 0,
});

/** The fault that replaces the result of a check without an answer. By default, a warning in the status has the remedy. */
export function unchecked(
  text: string,
  fix = 'see the warning about this host in picket status',
): GuestFinding {
  return error(text, fix, { code: 'check.unavailable', unknown: true });
}

/** The findings of a node with the given boot ID, by service ID. Those that are known to prevent a start come first. */
export function fitnessOf(
  ledger: Records,
  node: NodeId,
  boot: string | undefined,
): FitnessRecord['services'] {
  return FITNESS.ofBoot(ledger, node, boot)?.services ?? {};
}

/** Returns the member's first definite finding against the start of the service. */
export function whyCannotStart(
  ledger: Records,
  { members }: View,
  node: NodeId,
  service: string,
): string | undefined {
  const boot = members.find(({ id }) => id === node)?.incarnation.boot;
  return fitnessOf(ledger, node, boot)[service]?.find(
    ({ prevents, unknown }) => prevents === 'start' && !unknown,
  )?.cause;
}

/** Omits the kinds of findings that only a newer version knows. */
function limited(findings: readonly FitnessFinding[]): readonly FitnessFinding[] {
  return findings
    .filter(({ prevents }) => prevents === 'start' || prevents === 'migration')
    .toSorted((a, b) => rank(a) - rank(b))
    .slice(0, MAX_FINDINGS)
    .map(({ prevents, cause, fix, steps, unknown }) => ({
      prevents,
      cause: abridged(cause, MAX_LENGTH),
      fix: abridged(fix, MAX_LENGTH),
      steps,
      ...(unknown && { unknown }),
    }));
}

function rank({ prevents, unknown }: FitnessFinding): number {
  return prevents !== 'start' ? 2 : unknown ? 1 : 0;
}

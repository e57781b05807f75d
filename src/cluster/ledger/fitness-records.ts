/**
 * What each node lacks in order to take over a service, such as a unit, a file or a bridge. The findings are kept in the
 * ledger (`fitness:ID`), so that every node can report them. They are advisory: placement still tries such a node,
 * because a finding can be wrong. DRBD copies, which do restrict placement, are in prerequisite-records.ts.
 */
import type { Step } from '#src/conditions/step.ts';
import { parseJson } from '#src/host/json.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { isStep } from './warning-records.ts';

export interface FitnessFinding {
  /** `start` also prevents a live migration to the node. */
  readonly prevents: 'start' | 'migration';
  /** A clause such as `unit shop.service does not exist`. */
  readonly cause: string;
  /** An instruction in lowercase, including the commands of `steps`. Empty if none is known. */
  readonly fix: string;
  readonly steps: readonly Step[];
}

/** A node that has never had a finding publishes no record, and neither does an earlier release. */
export interface FitnessRecord {
  /** The node's boot ID. The record does not apply to a later boot. */
  readonly boot: string;
  /** The findings by service ID. Services without findings are omitted. */
  readonly services: Readonly<Record<string, readonly FitnessFinding[]>>;
}

/** These limits keep the ledger small. Every affected service is listed, however many there are. */
const MAX_FINDINGS = 5;
const MAX_LENGTH = 500;

export function fitnessKey(node: NodeId): string {
  return `fitness:${node}`;
}

/** Builds the record in a fixed order, so that equal records serialize identically. */
export function fitnessRecord(
  boot: string,
  found: Iterable<readonly [service: string, findings: readonly FitnessFinding[]]>,
): FitnessRecord {
  const services = [...found]
    .filter(([, findings]) => findings.length > 0)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([id, findings]) => [id, limited(findings)] as const);
  return { boot, services: Object.fromEntries(services) };
}

/** The findings of a node with the given boot ID, by service ID. Those that prevent a start come first. */
export function fitnessOf(ledger: Ledger, node: NodeId, boot: string | undefined): FitnessRecord['services'] {
  const record = read(ledger.get(fitnessKey(node))?.value);
  return record !== undefined && record.boot === boot ? record.services : {};
}

export function readFitness(text: string): FitnessRecord | undefined {
  return parseJson(text, read);
}

function limited(findings: readonly FitnessFinding[]): readonly FitnessFinding[] {
  return findings
    .toSorted((a, b) => Number(b.prevents === 'start') - Number(a.prevents === 'start'))
    .slice(0, MAX_FINDINGS)
    .map(({ prevents, cause, fix, steps }) => ({
      prevents,
      cause: cause.slice(0, MAX_LENGTH),
      fix: fix.slice(0, MAX_LENGTH),
      steps,
    }));
}

/** Checks each field, because another version may have written the record. */
function read(value: unknown): FitnessRecord | undefined {
  const { boot, services } = (value ?? {}) as Partial<FitnessRecord>;
  if (typeof boot !== 'string' || typeof services !== 'object' || services === null) return undefined;
  const valid = Object.entries(services).map(
    ([id, findings]) => [id, Array.isArray(findings) ? findings.filter(isFinding) : []] as const,
  );
  return fitnessRecord(boot, valid);
}

function isFinding(value: unknown): value is FitnessFinding {
  const { prevents, cause, fix, steps } = (value ?? {}) as Partial<FitnessFinding>;
  const hasTexts = typeof cause === 'string' && typeof fix === 'string';
  const hasSteps = Array.isArray(steps) && steps.every(isStep);
  return (prevents === 'start' || prevents === 'migration') && hasTexts && hasSteps;
}

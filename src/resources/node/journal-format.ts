/** The format of operations.json in the run directory, and a parser that validates every field. */
import * as v from 'valibot';
import { errorMessage, type Millis, type ProcessId } from '#src/base/ports.ts';
import { is } from '#src/wire/record-kind.ts';

export interface NotedOperation {
  /** A unique id, which also marks every process that the operation starts. */
  readonly id: string;
  readonly service: string;
  readonly kind: 'start' | 'stop';
  /** Wall-clock ms. */
  readonly at: Millis;
  /** For a start, the id of the configuration in use (LocalDeps.configId). */
  readonly config?: string;
  /** The known process groups. The list may be incomplete; the rest are found by the mark in their environment. */
  readonly groups: readonly ProcessId[];
}

export interface Journal {
  readonly version: 1;
  /** The kernel's boot ID when the journal was written. */
  readonly boot: string;
  /** An earlier journal was lost, so any service may have been started. */
  readonly allBegun: boolean;
  /** Services that were started and not stopped since. */
  readonly begun: readonly string[];
  /** The configuration with which each service was started. */
  readonly configs?: Readonly<Record<string, string>>;
  /** Only 0.3.0 reads this. */
  readonly unnoted?: readonly string[];
  readonly operations: readonly NotedOperation[];
}

const integer = v.pipe(v.number(), v.safeInteger());
/** Rejects groups 0 and 1, because signaling them would reach this daemon or every process. */
const GROUP = v.looseObject({ pid: v.pipe(integer, v.minValue(2)), startTicks: integer });
const OPERATION = v.looseObject({
  id: v.string(),
  service: v.string(),
  kind: v.picklist(['start', 'stop']),
  config: v.optional(v.string()),
  groups: v.array(GROUP),
});
const JOURNAL = v.looseObject({
  version: v.literal(1),
  boot: v.string(),
  allBegun: v.boolean(),
  begun: v.array(v.string()),
  configs: v.optional(is.map(v.string())),
  unnoted: v.optional(v.array(v.string())),
  operations: v.array(OPERATION),
});
const NEWER = v.looseObject({ version: v.pipe(v.number(), v.gtValue(1)) });

/** Returns the journal, undefined if the file does not exist, or the reason why the file is unusable. */
export function parseJournal(data: Uint8Array | undefined): Journal | string | undefined {
  if (data === undefined) return undefined;
  let value: unknown;
  try {
    value = JSON.parse(new TextDecoder().decode(data));
  } catch (error) {
    return `invalid JSON: ${errorMessage(error)}`;
  }
  if (v.is(NEWER, value)) return `format ${value.version} was written by a newer version of Picket`;
  return v.is(JOURNAL, value) ? (value as unknown as Journal) : 'the fields do not match format 1';
}

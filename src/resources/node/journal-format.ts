/** The format of operations.json in the run directory, and a parser that validates every field. */
import { errorMessage, type Millis, type ProcessId } from '#src/base/ports.ts';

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
  /** The configuration with which each service was started. Older versions do not write it. */
  readonly configs?: Readonly<Record<string, string>>;
  /** Services in `begun` that were started by an older Picket version, which recorded less detail. */
  readonly unnoted?: readonly string[];
  readonly operations: readonly NotedOperation[];
}

/** Returns the journal, undefined if the file does not exist, or the reason why the file is unusable. */
export function parseJournal(data: Uint8Array | undefined): Journal | string | undefined {
  if (data === undefined) return undefined;
  let value: unknown;
  try {
    value = JSON.parse(new TextDecoder().decode(data));
  } catch (error) {
    return `invalid JSON: ${errorMessage(error)}`;
  }
  if (isJournal(value)) return value;
  const version = isRecord(value) ? value['version'] : undefined;
  return typeof version === 'number' && version > 1
    ? `format ${version} was written by a newer version of Picket`
    : 'the fields do not match format 1';
}

function isJournal(value: unknown): value is Journal {
  if (!isRecord(value)) return false;
  const { version, boot, allBegun, begun, configs, unnoted, operations } = value;
  return (
    version === 1 &&
    typeof boot === 'string' &&
    typeof allBegun === 'boolean' &&
    isListOf(begun, (service) => typeof service === 'string') &&
    (configs === undefined || isTexts(configs)) &&
    (unnoted === undefined || isListOf(unnoted, (service) => typeof service === 'string')) &&
    isListOf(operations, isOperation)
  );
}

function isOperation(value: unknown): boolean {
  if (!isRecord(value)) return false;
  const { id, service, kind, config, groups } = value;
  const named =
    typeof id === 'string' && typeof service === 'string' && (kind === 'start' || kind === 'stop');
  return named && (config === undefined || typeof config === 'string') && isListOf(groups, isProcess);
}

/** Rejects groups 0 and 1, because signaling them would reach this daemon or every process. */
function isProcess(value: unknown): boolean {
  if (!isRecord(value)) return false;
  const { pid, startTicks } = value;
  return Number.isSafeInteger(pid) && Number(pid) > 1 && Number.isSafeInteger(startTicks);
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isTexts(value: unknown): boolean {
  return isRecord(value) && Object.values(value).every((text) => typeof text === 'string');
}

function isListOf(value: unknown, holds: (item: unknown) => boolean): boolean {
  return Array.isArray(value) && value.every(holds);
}

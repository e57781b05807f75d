/** Format of the file operations.json in the run folder, and its reader, which checks every field. */
import { errorMessage, type Millis, type ProcessId } from '#src/host/ports.ts';

export interface NotedOperation {
  /** Unique; also the mark of everything the operation starts. */
  readonly id: string;
  readonly service: string;
  readonly kind: 'start' | 'stop';
  /** Wall-clock ms. */
  readonly at: Millis;
  /** For a start: name of the configuration it uses (LocalDeps.configId). */
  readonly config?: string;
  /** Known process groups; best effort, the mark finds the others. */
  readonly groups: readonly ProcessId[];
}

export interface Journal {
  readonly version: 1;
  /** Boot id of the kernel under which this was written. */
  readonly boot: string;
  /** An earlier journal was lost, so any service may have been started. */
  readonly allBegun: boolean;
  /** Services that were started and not stopped since. */
  readonly begun: readonly string[];
  /** Configuration with which each of them was started; absent from an older version. */
  readonly configs?: Readonly<Record<string, string>>;
  /** Services in `begun` that were started by a version without this list: it noted less of what it did. */
  readonly unnoted?: readonly string[];
  readonly operations: readonly NotedOperation[];
}

/** The journal; undefined when there is no file; a string that says why the file can't be used. */
export function parseJournal(data: Uint8Array | undefined): Journal | string | undefined {
  if (data === undefined) return undefined;
  let value: unknown;
  try {
    value = JSON.parse(new TextDecoder().decode(data));
  } catch (error) {
    return `not JSON: ${errorMessage(error)}`;
  }
  if (isJournal(value)) return value;
  const version = isRecord(value) ? value['version'] : undefined;
  return typeof version === 'number' && version > 1
    ? `it has format ${version}, written by a later version of Picket`
    : 'its fields are not those of version 1';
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

/** A signal to the group 0 would reach this daemon, and one to the group 1 everybody. */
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

/**
 * config/history.json records who applied each cluster.xml version. The first release expects the file to be an array,
 * so the format version is stored in the first entry.
 */
import { parseJson } from '#src/base/json.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Later } from '#src/wire/stored.ts';
import { VERSION } from '#src/wire/version.ts';

export interface HistoryEntry {
  readonly version: number;
  readonly digest: string;
  /** Wall-clock ms. */
  readonly at: Millis;
  /** Operator and node that applied the version: `root on node1`. */
  readonly by: string;
  readonly why: string;
}

export interface ReadHistory {
  readonly entries: readonly HistoryEntry[];
  /** Description of a problem with the file. Readable entries are still used. */
  readonly problem?: string;
  /** Set if the file has a newer format. */
  readonly later?: Later;
}

export const HISTORY_FORMAT = 1;

export function historyText([newest, ...older]: readonly HistoryEntry[]): string {
  return `${JSON.stringify([{ ...newest, format: HISTORY_FORMAT, picket: VERSION }, ...older])}\n`;
}

/** Never throws. */
export function asHistory(text: string | undefined): ReadHistory {
  if (text === undefined) return { entries: [] };
  const value = parseJson(text);
  const later = laterFormat(Array.isArray(value) ? value[0] : value);
  if (later !== undefined)
    return { entries: [], later, problem: `in format ${later.format}, which requires a newer release` };
  const list: readonly unknown[] = Array.isArray(value) ? value : [];
  const entries = list.filter(isEntry).map(({ version, digest, at, by, why }) => {
    return { version, digest, at, by, why };
  });
  const isWhole = Array.isArray(value) && entries.length === list.length;
  return isWhole ? { entries } : { entries, problem: 'damaged; using the readable entries' };
}

function laterFormat(value: unknown): Later | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  const { format, picket, digest, version } = value as Readonly<Record<string, unknown>>;
  // In an entry, `version` is the configuration version. Elsewhere it is the file format.
  const fileFormat = format ?? (digest === undefined ? version : undefined);
  if (typeof fileFormat !== 'number' || fileFormat <= HISTORY_FORMAT) return undefined;
  return { format: fileFormat, writer: typeof picket === 'string' ? picket : undefined };
}

function isEntry(value: unknown): value is HistoryEntry {
  if (typeof value !== 'object' || value === null) return false;
  const { version, digest, at, by, why } = value as Partial<HistoryEntry>;
  const hasOrigin = typeof by === 'string' && typeof why === 'string' && typeof at === 'number';
  return typeof version === 'number' && typeof digest === 'string' && hasOrigin;
}

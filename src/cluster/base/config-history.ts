/** config/history.json: who put which version in force. The first release reads an array, so [0] holds the format. */
import { parseJson } from '#src/host/json.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Later } from '#src/wire/stored.ts';
import { VERSION } from '#src/wire/version.ts';

export interface HistoryEntry {
  readonly version: number;
  readonly digest: string;
  /** Wall-clock ms. */
  readonly at: Millis;
  /** Operator and node that put the version in force: `root on node1`. */
  readonly by: string;
  readonly why: string;
}

export interface ReadHistory {
  readonly entries: readonly HistoryEntry[];
  /** Problem with the file, as text; entries that can be read still count. */
  readonly problem?: string;
  /** Set when the file has a later format. */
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
    return { entries: [], later, problem: `of format ${later.format}: a later version` };
  const list: readonly unknown[] = Array.isArray(value) ? value : [];
  const entries = list.filter(isEntry).map(({ version, digest, at, by, why }) => {
    return { version, digest, at, by, why };
  });
  const isWhole = Array.isArray(value) && entries.length === list.length;
  return isWhole ? { entries } : { entries, problem: 'damaged; what is left of it counts' };
}

function laterFormat(value: unknown): Later | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  const { format, picket, digest, version } = value as Readonly<Record<string, unknown>>;
  // `version` of an entry is that of the configuration; elsewhere it is the format.
  const its = format ?? (digest === undefined ? version : undefined);
  if (typeof its !== 'number' || its <= HISTORY_FORMAT) return undefined;
  return { format: its, writer: typeof picket === 'string' ? picket : undefined };
}

function isEntry(value: unknown): value is HistoryEntry {
  if (typeof value !== 'object' || value === null) return false;
  const { version, digest, at, by, why } = value as Partial<HistoryEntry>;
  const isTold = typeof by === 'string' && typeof why === 'string' && typeof at === 'number';
  return typeof version === 'number' && typeof digest === 'string' && isTold;
}

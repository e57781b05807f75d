/**
 * config/history.json records who applied each cluster.xml version. The first release expects the file to be an array,
 * so the format version is stored in the first entry.
 */
import * as v from 'valibot';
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

const Entry = v.object({
  version: v.number(),
  digest: v.string(),
  at: v.number(),
  by: v.string(),
  why: v.string(),
});
const Header = v.looseObject({ picket: v.fallback(v.optional(v.string()), undefined) });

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
  const entries = list.filter((one) => v.is(Entry, one)).map((one) => v.parse(Entry, one));
  const isWhole = Array.isArray(value) && entries.length === list.length;
  return isWhole ? { entries } : { entries, problem: 'damaged; using the readable entries' };
}

function laterFormat(value: unknown): Later | undefined {
  if (!v.is(Header, value)) return undefined;
  const { format, picket, digest, version } = v.parse(Header, value);
  // In an entry, `version` is the configuration version. Elsewhere it is the file format.
  const fileFormat = format ?? (digest === undefined ? version : undefined);
  if (typeof fileFormat !== 'number' || fileFormat <= HISTORY_FORMAT) return undefined;
  return { format: fileFormat, writer: picket };
}

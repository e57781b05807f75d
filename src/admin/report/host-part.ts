/** One host's part of `picket report`: the collected files, and a list of the unavailable items. */
import * as v from 'valibot';
import { ClusterEvent } from '#src/api/types/status.ts';
import { parseJson } from '#src/base/json.ts';
import type { Millis } from '#src/base/ports.ts';

export interface Span {
  /** Wall-clock ms. */
  readonly from: Millis;
  readonly to: Millis;
}

export interface ReportFile {
  /** Path relative to the node's directory. */
  readonly name: string;
  /** A short description of the contents. */
  readonly what: string;
  readonly text: string;
}

/** An item that is missing or incomplete. */
export interface Gap {
  readonly what: string;
  readonly why: string;
}

export interface Found {
  readonly files: readonly ReportFile[];
  readonly gaps: readonly Gap[];
}

export interface HostPart extends Found {
  readonly node: string;
  readonly version: string;
  /** When the part was collected (wall-clock ms). */
  readonly at: Millis;
}

/** Maximum total length of the files in a part, in characters. */
export const PART_LIMIT = 40 * 1024 * 1024;

const SAFE_NAME = /^[A-Za-z0-9][\w.+-]{0,99}(?:\/[A-Za-z0-9][\w.+-]{0,99}){0,2}$/;

/** Returns a portable file name that cannot escape the directory or be mistaken for an option. */
export function safeName(name: string): string {
  const plain = name.replaceAll(/[^\w.+-]/g, '_').slice(0, 90);
  return /^[A-Za-z0-9]/.test(plain) ? plain : `x${plain}`;
}

export function textOf({ files }: HostPart, name: string): string | undefined {
  return files.find((file) => file.name === name)?.text;
}

/** Omits lines that are not valid events. */
export function eventsOf(part: HostPart): readonly ClusterEvent[] {
  const lines = textOf(part, 'events.jsonl')?.split('\n') ?? [];
  return lines
    .map((line) => parseJson(line))
    .filter((event): event is ClusterEvent => v.is(ClusterEvent, event));
}

/** A list without its invalid items. */
const validItems = <T>(item: v.GenericSchema<T>) =>
  v.pipe(
    v.array(v.unknown()),
    v.transform((items) => items.filter((one) => v.is(item, one))),
  );

const Part = v.object({
  node: v.string(),
  version: v.string(),
  at: v.number(),
  files: validItems(
    v.object({ name: v.pipe(v.string(), v.regex(SAFE_NAME)), what: v.string(), text: v.string() }),
  ),
  gaps: validItems(v.object({ what: v.string(), why: v.string() })),
});

/** Parses a part from another node; undefined if it is malformed. Files with unsafe names are dropped. */
export function readPart(text: string): HostPart | undefined {
  return parseJson(text, (value) => v.parse(Part, value));
}

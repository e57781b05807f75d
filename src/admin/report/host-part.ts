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

export interface HostPart {
  readonly node: string;
  readonly version: string;
  /** When the part was collected (wall-clock ms). */
  readonly at: Millis;
  readonly files: readonly ReportFile[];
  readonly gaps: readonly Gap[];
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

/** Parses a part from another node; undefined if it is malformed. Files with unsafe names are dropped. */
export function readPart(text: string): HostPart | undefined {
  const value = parseJson(text);
  if (typeof value !== 'object' || value === null) return undefined;
  const { node, version, at, files, gaps } = value as Readonly<Record<string, unknown>>;
  if (typeof node !== 'string' || typeof version !== 'string' || typeof at !== 'number') return undefined;
  if (!Array.isArray(files) || !Array.isArray(gaps)) return undefined;
  return { node, version, at, files: files.filter(isFile), gaps: gaps.filter(isGap) };
}

function isFile(value: unknown): value is ReportFile {
  if (typeof value !== 'object' || value === null) return false;
  const { name, what, text } = value as Partial<ReportFile>;
  return (
    typeof name === 'string' && SAFE_NAME.test(name) && typeof what === 'string' && typeof text === 'string'
  );
}

function isGap(value: unknown): value is Gap {
  if (typeof value !== 'object' || value === null) return false;
  const { what, why } = value as Partial<Gap>;
  return typeof what === 'string' && typeof why === 'string';
}

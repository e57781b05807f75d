/** What one host gives to `picket report`: named texts, and what it could not give. */
import { parseJson } from '#src/host/json.ts';
import type { Millis } from '#src/host/ports.ts';

export interface Span {
  /** Wall-clock ms. */
  readonly from: Millis;
  readonly to: Millis;
}

export interface ReportFile {
  /** Path below the node's folder. */
  readonly name: string;
  /** What is in it, in a few words. */
  readonly what: string;
  readonly text: string;
}

/** Something that a node could not give, or not wholly. */
export interface Gap {
  readonly what: string;
  readonly why: string;
}

export interface HostPart {
  readonly node: string;
  readonly version: string;
  /** Wall-clock ms when it was gathered. */
  readonly at: Millis;
  readonly files: readonly ReportFile[];
  readonly gaps: readonly Gap[];
}

/** Most characters of the texts of a part. */
export const PART_LIMIT = 40 * 1024 * 1024;

const SAFE_NAME = /^[A-Za-z0-9][\w.+-]{0,99}(?:\/[A-Za-z0-9][\w.+-]{0,99}){0,2}$/;

/** The name as a file may have it on every system: nothing in it leads out of the folder, or looks like an option. */
export function safeName(name: string): string {
  const plain = name.replaceAll(/[^\w.+-]/g, '_').slice(0, 90);
  return /^[A-Za-z0-9]/.test(plain) ? plain : `x${plain}`;
}

/** A part as another node sent it; undefined for anything that is none. Files with an unsafe name are left out. */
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

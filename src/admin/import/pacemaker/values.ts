/** Pacemaker's notations for booleans, scores, durations and patterns. */
import type { Millis } from '#src/base/ports.ts';
import { type Element, Refusal } from './document.ts';

/** Pacemaker limits every score to this value. */
export const INFINITY = 1_000_000;

/** Like Pacemaker, this uses the default for an invalid value. */
export function isTrue(text: string | undefined, otherwise = false): boolean {
  if (/^(?:true|yes|y|on|1)$/i.test(text ?? '')) return true;
  return /^(?:false|no|n|off|0)$/i.test(text ?? '') ? false : otherwise;
}

export function scoreOf(text: string | undefined): number {
  const score = /^[+-]?INFINITY$/i.test(text ?? '')
    ? Number.parseInt(`${text}`.replace(/INFINITY/i, String(INFINITY)), 10)
    : Number.parseInt(text ?? '', 10);
  return Math.max(-INFINITY, Math.min(INFINITY, score || 0));
}

/** -INFINITY takes precedence over INFINITY, and both over any other score. */
export function addScores(a: number, b: number): number {
  if (Math.min(a, b) <= -INFINITY) return -INFINITY;
  return Math.max(a, b) >= INFINITY ? INFINITY : Math.max(-INFINITY, Math.min(INFINITY, a + b));
}

const UNITS: Readonly<Record<string, Millis>> = {
  ms: 1,
  msec: 1,
  '': 1_000,
  s: 1_000,
  sec: 1_000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  hr: 3_600_000,
};

/** Accepts a number with a unit, or an ISO 8601 period. Like Pacemaker, this treats INFINITY as unset. Throws Refusal. */
export function durationOf(element: Element, name: string, text: string | undefined): Millis | undefined {
  if (text === undefined || /^\s*\+?INFINITY\s*$/i.test(text)) return undefined;
  const [, number, unit = ''] =
    /^\s*(\d{1,12}(?:\.\d+)?)\s*(ms|msec|s|sec|m|min|h|hr)?\s*$/i.exec(text) ?? [];
  if (number !== undefined) return Math.round(Number(number) * (UNITS[unit.toLowerCase()] ?? 0));
  const period = /^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)S)?)?$/.exec(text);
  if (period === null) throw new Refusal(element, `${name} is not a valid duration. Use a value such as 30s`);
  return [86_400, 3_600, 60, 1].reduce(
    (sum, seconds, index) => sum + 1_000 * seconds * Number(period[index + 1] ?? 0),
    0,
  );
}

/** Returns a test for names. Patterns that could take exponential time are refused. Throws Refusal. */
export function matcherOf(element: Element, pattern: string): (name: string) => boolean {
  const refusal = new Refusal(element, 'its pattern is too complex to convert. List the names instead');
  if (
    pattern.length > 200 ||
    /\)[*+{]|\[:|\\\d/.test(pattern) ||
    (pattern.match(/[*+{?(]/g)?.length ?? 0) > 3
  )
    throw refusal;
  const isInverted = pattern.startsWith('!');
  try {
    const expression = new RegExp(isInverted ? pattern.slice(1) : pattern);
    return (name) => expression.test(name.slice(0, 200)) !== isInverted;
  } catch {
    throw refusal;
  }
}

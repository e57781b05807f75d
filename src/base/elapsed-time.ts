/** Formats durations so that they are easy to read at a glance. */
import type { Millis } from './ports.ts';

/** `12 s`, `3 min`, `5 h`, `2 d`; never negative. */
export function duration(ms: Millis): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 120) return `${minutes} min`;
  const hours = Math.floor(minutes / 60);
  return hours < 48 ? `${hours} h` : `${Math.floor(hours / 24)} d`;
}

/** Formats elapsed time, with tenths of a second below 10 s: `0.4 s`, `12 s`. */
export function took(ms: Millis): string {
  return ms < 10_000 ? `${(ms / 1000).toFixed(1)} s` : duration(ms);
}

/** Formats a timeout or another short duration as `1.5 s` or `200 ms`. */
export function durationText(ms: Millis): string {
  return ms < 1000 ? `${Math.round(ms)} ms` : `${Math.round(ms / 100) / 10} s`;
}

/**
 * Counts the daemon's crashes since its last clean exit. The file has one line for each, with the time in seconds.
 * picket.service adds the crashes that the daemon cannot record itself.
 */
import { appendFileSync } from 'node:fs';
import type { Host, Millis } from '#src/base/ports.ts';

const REPEATED = 3;
const WITHIN_MS: Millis = 10 * 60_000;

const fileOf = (run: string): string => `${run}/crashes`;

export function recordCrash(run: string): void {
  try {
    appendFileSync(fileOf(run), `${Math.floor(Date.now() / 1_000)}\n`);
  } catch {
    // The daemon must exit regardless.
  }
}

export async function hasCrashedRepeatedly({ files, clock }: Host, run: string): Promise<boolean> {
  const lines = new TextDecoder().decode(await files.read(fileOf(run)).catch(() => undefined)).split('\n');
  return lines.filter((line) => Math.abs(clock.wall() - Number(line) * 1_000) < WITHIN_MS).length >= REPEATED;
}

export function forgetCrashes({ files }: Host, run: string): Promise<void> {
  return files.remove(fileOf(run)).catch(() => {});
}

/** `--if-needed` lets scripts repeat the setup commands that otherwise refuse a repetition. */
import { differenceText } from '#src/config/services/guest-settings.ts';
import { CliError } from './run.ts';
import { type OutputOptions, print } from './terminal.ts';

/** Reports that the state is already as requested, and returns the exit code. */
export function unchanged(message: string, { json }: OutputOptions): number {
  print(json === true ? JSON.stringify({ ok: true, changed: false, message }) : message);
  return 0;
}

export function requireSame(subject: string, differences: readonly string[]): void {
  if (differences.length > 0) throw new CliError(differenceText(subject, differences));
}

/** What `picket check` says of a host's DRBD, for those who look after its guests. Pure. */
import type { ConfigProblem } from '#src/config/model.ts';
import type { Finding } from './guest-types.ts';

/** The problems as findings, but for those that are `known` already. */
export function asFindings(
  problems: readonly ConfigProblem[],
  known: readonly Finding[],
): readonly Finding[] {
  return problems
    .filter(({ message }) => !known.some(({ text }) => message.endsWith(text)))
    .map(({ severity, message, hint }) => ({ severity, stops: 'start', text: message, fix: hint ?? '' }));
}

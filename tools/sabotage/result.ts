/** The result of one sabotage. The trial process prints it as one line for its parent. */
import type { Rule } from './sabotage.ts';

export interface Trial {
  readonly name: string;
  /** The violated rule, or undefined if the sabotage was not detected. */
  readonly rule: Rule | undefined;
  /** Description of the violation. */
  readonly detail: string;
  /** The scenario that detected it: `seed 7` or a file name. */
  readonly where: string;
  /** The seed of the random scenario that detected it. */
  readonly seed: number | undefined;
  /** Number of scenarios that were run. */
  readonly simulations: number;
  readonly ms: number;
  /** Counts of unexpected outcomes, such as `S7` or `error`. */
  readonly others: Readonly<Record<string, number>>;
}

/** `start-before-fenced  S2  seed 1  1 scenario, 140 ms  web is being started on ...` */
export function trialLine({ name, rule, detail, where, simulations, ms, others }: Trial): string {
  const found = rule === undefined ? 'MISSED' : `${rule} ${where}`;
  const effort = `${simulations} ${simulations === 1 ? 'simulation' : 'simulations'}, ${Math.round(ms)} ms`;
  const rest = Object.entries(others).map(([what, count]) => `${what}: ${count}`);
  const aside = rest.length === 0 ? '' : ` (also ${rest.join(', ')})`;
  return `${name.padEnd(28)} ${found.padEnd(16)} ${effort.padEnd(22)} ${detail.split('\n')[0] ?? ''}${aside}`.trimEnd();
}

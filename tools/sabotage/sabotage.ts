/**
 * A sabotage disables one safety measure with a source patch that is applied only in a simulator process. A simulator
 * that does not detect the sabotage proves nothing about that measure.
 */

/**
 * The safety rules and guarantees in ARCHITECTURE.md. `order` is the ordering of dependent services, `memory` is the
 * limit of `overcommit`, `readiness` is the accuracy of the failover readiness, and `status` that of the conditions.
 */
export type Rule = 'S1' | 'S2' | 'S3' | 'S4' | 'S5' | 'S6' | 'S7' | 'S8' | 'S9' | 'L1' | 'L2' | 'L3' | 'L4' | 'order' | 'memory' | 'readiness' | 'status';

export interface Patch {
  /** Path relative to src. */
  readonly file: string;
  /** Text that occurs exactly once in the file. */
  readonly find: string;
  readonly replace: string;
}

export interface Sabotage {
  readonly name: string;
  /** The effect of the sabotage, in one sentence. */
  readonly what: string;
  /** The sabotage must violate at least one of these rules. */
  readonly rules: readonly Rule[];
  readonly patches: readonly Patch[];
  /** Number of random scenarios within which it must be detected. */
  readonly seeds: number;
  /** Cluster size. By default, any size. */
  readonly nodes?: number;
  /** A scenario in test/scenarios that detects it, for cases where a random search would take too long. */
  readonly scenario?: string;
  /** Likewise, a sequence on the reference pair, as for `npm run sim -- --replay`. */
  readonly sequence?: string;
}

/** Applies the patches of a sabotage to a file. Throws unless each patch matches exactly once. */
export function sabotaged({ name, patches }: Sabotage, file: string, source: string): string {
  return patches
    .filter((patch) => patch.file === file)
    .reduce((text, { find, replace }) => {
      const places = text.split(find).length - 1;
      if (places !== 1)
        throw new Error(`sabotage ${name}: its text occurs ${places} times in ${file}: ${find}`);
      return text.replace(find, () => replace);
    }, source);
}

/** The files that the sabotage changes, without duplicates. */
export function filesOf({ patches }: Sabotage): readonly string[] {
  return [...new Set(patches.map(({ file }) => file))];
}

/**
 * Determines the outcome of a migration from two probes, first of the source and then of the target. The order matters:
 * a service never resumes on a source that it has left, so after a stopped source the target's result is final.
 */
import type { Millis } from '#src/base/ports.ts';
import type { MigrationOutcome } from '#src/resources/rules/service-events.ts';
import type { LocalState } from '#src/resources/service-entry.ts';

export interface MigrationProbes {
  readonly source: LocalState;
  readonly target: LocalState;
  /**
   * The source reports a migration that is still in progress and must be waited for (MonitorResult.migrating). The same
   * report from the target is ignored, because a copy whose source has died may stay in that state forever.
   */
  readonly migrating: boolean;
  /** The previous probe already found the service running on the target. */
  readonly ranOnTarget: boolean;
  /** The time since the first probe. */
  readonly waited: Millis;
}

type Found = Exclude<MigrationOutcome, 'refused' | 'interrupted'>;

export type Verdict =
  | { readonly kind: 'over'; readonly outcome: Found }
  /** The state is still changing, or a copy is about to disappear. Probe again. */
  | { readonly kind: 'again' }
  /** The source or the target has a leftover copy that must be stopped. */
  | { readonly kind: 'stop'; readonly where: 'source' | 'target' };

/**
 * How long the target's state may be unclear before its copy is stopped. A copy that loses its source during the
 * migration disappears after 6.7 s (measured with libvirt).
 */
export const VERDICT_TIMEOUT_MS: Millis = 10_000;
/** How long the source's state may be unclear. A libvirtd restart there must not cause the guest to be stopped. */
export const SOURCE_TIMEOUT_MS: Millis = 30_000;
/** A migration that is still in progress becomes visible on the target within this time. */
export const CALM_MS: Millis = 5_000;

const AGAIN: Verdict = { kind: 'again' };

export function judgeMigration(probes: MigrationProbes): Verdict {
  const { source, target, waited } = probes;
  if (probes.migrating) return AGAIN;
  const mayWait = waited < VERDICT_TIMEOUT_MS;
  switch (source) {
    case 'stopped':
      if (target === 'running') return over('moved');
      if (target === 'stopped') return over('gone');
      return mayWait ? AGAIN : { kind: 'stop', where: 'target' };
    case 'running':
      if (target === 'running') return probes.ranOnTarget ? over('twice') : AGAIN;
      if (target === 'may-run') return mayWait ? AGAIN : { kind: 'stop', where: 'target' };
      return waited < CALM_MS ? AGAIN : over('stayed');
    case 'may-run':
      if (waited < SOURCE_TIMEOUT_MS) return AGAIN;
      // The copy on the target keeps running, and the leftover on the source is stopped.
      return target === 'running' ? { kind: 'stop', where: 'source' } : over('unclear');
  }
}

function over(outcome: Found): Verdict {
  return { kind: 'over', outcome };
}

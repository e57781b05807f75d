/** Lists a wait in the status for as long as a command is in progress. */
import type { Condition } from '#src/conditions/types.ts';

export class PendingWaits {
  readonly #pending = new Set<Condition>();
  readonly waits = (): readonly Condition[] => [...this.#pending];

  track<T>(wait: Condition, work: Promise<T>): Promise<T> {
    this.#pending.add(wait);
    return work.finally(() => this.#pending.delete(wait));
  }
}

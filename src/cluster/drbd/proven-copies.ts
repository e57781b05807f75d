/** Makes a Consistent copy UpToDate without an operator, once it is proven to be current and its peer is fenced. */
import type { Cancel, Millis } from '#src/base/ports.ts';
import { createTask, type Monitor } from '#src/cluster/base/monitor.ts';
import { isUnmanaged } from '#src/cluster/ledger/directive-records.ts';
import { partnerOf } from '#src/config/membership/pair.ts';
import type { DrbdContext } from './context.ts';
import type { CopyTracker } from './copy-tracker.ts';
import { type SurvivalKeeper, silenceLimit } from './survival.ts';
import type { UseData } from './use-data.ts';

interface ProvenCopiesDeps extends DrbdContext {
  readonly survival: SurvivalKeeper;
  readonly copies: CopyTracker;
  readonly choice: UseData;
  /** Whether the fence-peer handler would get a proof that the peer is off. */
  readonly isPeerOff: (resource: string) => boolean;
}

/** The proofs depend on time and on the witness's replies, so they are reevaluated while the peer is gone. */
const EVERY_MS: Millis = 500;
const RETRY_MS: Millis = 20_000;

export function createProvenCopies(
  deps: ProvenCopiesDeps,
): Required<Pick<Monitor, 'start' | 'follow' | 'heard' | 'stop'>> {
  const { self, clock, config, survival, copies, choice } = deps;
  const retryAt = new Map<string, Millis>();
  let cancelSilence: Cancel = () => {};
  const task = createTask(clock, () => {
    const isSettled = survival.follow();
    for (const resource of survival.proven()) if (isDue(resource)) void accept(resource);
    return isSettled ? undefined : EVERY_MS;
  });

  function isDue(resource: string): boolean {
    const found = deps.known().find(({ name }) => name === resource);
    if (found?.replica?.upToDate !== false || choice.isChosen(resource)) return false;
    if (clock.now() < (retryAt.get(resource) ?? 0) || isUnmanaged(deps.ledger(), found.service)) return false;
    return copies.whyStale(resource) === undefined && deps.isPeerOff(resource);
  }

  async function accept(resource: string): Promise<void> {
    copies.announceAlone([resource]);
    const reason = await choice.accept(resource);
    copies.endAlone(resource);
    retryAt.set(resource, clock.now() + RETRY_MS);
    if (reason !== undefined) return deps.log.warn({ resource, reason }, 'cannot use a current DRBD copy');
    const message = `the copy of DRBD ${resource} on ${self.name} is current: it was up to date when its peer was lost, and the witness has not voted for the peer since`;
    deps.emit({ name: 'drbd.data-proven', node: self.name, message, data: { resource } });
  }

  function follow(): void {
    if (!survival.follow()) task.resume();
  }

  return {
    start: task.start,
    follow,
    heard({ sender }) {
      if (config().quorum.witness === undefined || deps.known().length === 0) return;
      if (sender !== partnerOf(config().nodes, self.id)?.id) return;
      cancelSilence();
      cancelSilence = clock.after(silenceLimit(config()) + 10, follow);
    },
    stop() {
      cancelSilence();
      task.stop();
    },
  };
}

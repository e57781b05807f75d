/** Makes a Consistent copy UpToDate without an operator, once it is proven to be current and its peer is fenced. */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { createLoop, type Loop } from '#src/cluster/base/monitor.ts';
import { isUnmanaged } from '#src/cluster/ledger/directive-records.ts';
import type { CopyTracker, CopyTrackerDeps } from './copy-tracker.ts';
import type { SurvivalKeeper } from './survival.ts';
import type { UseData } from './use-data.ts';

interface ProvenCopiesDeps
  extends Pick<NodeContext, 'clock' | 'log' | 'emit' | 'membership'>,
    Pick<CopyTrackerDeps, 'self' | 'known'> {
  readonly survival: Pick<SurvivalKeeper, 'follow' | 'proven'>;
  readonly copies: Pick<CopyTracker, 'whyStale' | 'announceAlone' | 'endAlone'>;
  readonly choice: Pick<UseData, 'isChosen' | 'accept'>;
  /** Whether the fence-peer handler would get a proof that the peer is off. */
  readonly isPeerOff: (resource: string) => boolean;
}

const EVERY_MS: Millis = 500;
const RETRY_MS: Millis = 20_000;

export function createProvenCopies(deps: ProvenCopiesDeps): Loop {
  const { self, clock, survival, copies, choice } = deps;
  const retryAt = new Map<string, Millis>();

  function isDue(resource: string): boolean {
    const found = deps.known().find(({ name }) => name === resource);
    if (found?.replica?.upToDate !== false || choice.isChosen(resource)) return false;
    if (clock.now() < (retryAt.get(resource) ?? 0)) return false;
    if (isUnmanaged(deps.membership().agreement.ledger, found.service)) return false;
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

  return createLoop(clock, () => {
    survival.follow();
    for (const resource of survival.proven()) if (isDue(resource)) void accept(resource);
    return EVERY_MS;
  });
}

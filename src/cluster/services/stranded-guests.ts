/** Predicts, with the real placement, which guests of a lost node no member could take over after its fence. */
import type { ServiceConfig } from '#src/config/model.ts';
import type { NodeId } from '#src/membership/types.ts';
import { summaries } from '#src/resources/rules/placement.ts';
import type { ServiceController } from './controller.ts';
import { createDryRun, type DryRunDeps } from './dry-run.ts';

export interface StrandedGuestsDeps extends Omit<DryRunDeps, 'services' | 'migrationFault'> {
  readonly services: ServiceController;
  readonly isGuest: (service: ServiceConfig) => boolean;
  /** Why starts would be blocked even after the fence. */
  readonly startsBlocked: () => string | undefined;
  /** Whether the node's copy of the guest's disk is disconnected. */
  readonly isDisconnected: (service: ServiceConfig, node: NodeId) => boolean;
  /** Why the guest would lose a network by moving between these nodes. */
  readonly lostNetwork: (service: ServiceConfig, from: NodeId, to: NodeId) => string | undefined;
}

/** Describes the first such guest, if there is one, unless another guest needs the takeover. */
export function strandedGuest(deps: StrandedGuestsDeps, lost: NodeId): string | undefined {
  const { services, startsBlocked } = deps;
  const guests = services.index.on(lost).filter((service) => {
    const { state, owner } = services.entry(service.id) ?? {};
    const isUp = state === 'started' || state === 'starting' || state === 'migrating';
    return isUp && owner === lost && deps.isGuest(service);
  });
  if (guests.length === 0) return undefined;
  const { services: after, settle } = createDryRun({
    ...deps,
    services: { copy: (ports) => services.copy({ ...ports, startsBlocked }) },
    migrationFault: () => undefined,
  });
  after.ownerGone(lost, '');
  settle();
  const placed = guests.map((guest) => ({ guest, owner: after.entry(guest.id)?.owner ?? 0 }));
  // A copy that is usable although it is disconnected was never outdated, so the guest's I/O is suspended.
  if (placed.some(({ guest, owner }) => deps.isDisconnected(guest, owner))) return undefined;
  for (const { guest, owner } of placed) {
    const why = deps.members.has(owner) ? deps.lostNetwork(guest, lost, owner) : whyUnplaced(guest.id);
    if (why !== undefined) return `no other node can take over ${guest.id} (${why})`;
  }
  return undefined;

  function whyUnplaced(id: string): string {
    const refusals = after
      .ranks(id)
      .filter(({ node, eligible }) => !eligible && deps.members.has(node))
      .map((rank) => `${rank.name}: ${summaries(rank).join(', ')}`);
    return startsBlocked() ?? (refusals.join('; ') || 'it is unmanaged');
  }
}

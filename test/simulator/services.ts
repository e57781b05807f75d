/** Adds to the simulated services what an operator does without Picket. */
import type { ServiceWitness, ServiceWorld } from '#src/sim/services.ts';
import type { Invariants } from './rules/invariants.ts';

export interface TestServices extends ServiceWorld {
  /** See Guests.setGuard. */
  killGuard(service: string, node: number): void;
  /** Migrates a guest without Picket. Returns false if it is already migrating or the target has a copy. */
  migrateManually(service: string, node: number, to: number): boolean;
  /** Nodes on which a complete copy of the guest waits to be resumed. */
  copiesOf(service: string): readonly number[];
  /** An operator starts the service, or one resource, without Picket. False if it is active there already. */
  startManually(service: string, node: number, resource?: string): boolean;
  /** An operator manually stops the service on that node. */
  cleanUp(service: string, node: number): void;
}

interface ManualWitness extends Pick<ServiceWitness, 'activeChanged' | 'failed'> {
  /** The guest has moved to that node without Picket's involvement. */
  migratedManually(service: string, node: number): void;
  /** An operator has manually stopped all remaining resources of the service on that node. */
  cleanedUp(service: string, node: number): void;
}

export function withManualChanges(
  services: ServiceWorld,
  invariants: Invariants,
  witness: ManualWitness,
): TestServices {
  const { guests, resources } = services;
  return {
    ...services,
    migrateManually(service, node, to) {
      if (guests.isOnItsWay(service) || guests.hasCopy(service, to)) return false;
      for (const resource of resources(service)) {
        if (!invariants.isActive(service, node, resource)) continue;
        invariants.comes(service, node, to, resource);
        services.crash(service, node, resource);
        services.runOn({ service, resource, node }, to);
        invariants.proven(service, node, resource);
      }
      witness.migratedManually(service, to);
      witness.failed?.(service, to);
      return true;
    },
    startManually(service, node, only) {
      if (invariants.where(service).includes(node)) return false;
      for (const resource of only === undefined ? resources(service) : [only])
        invariants.startedManually(service, node, resource);
      witness.activeChanged(service, node, true);
      witness.failed?.(service, node);
      return true;
    },
    cleanUp(service, node) {
      services.crash(service, node);
      witness.cleanedUp(service, node);
      for (const resource of resources(service)) invariants.proven(service, node, resource);
    },
    killGuard: (service, node) => guests.setGuard(service, node, false),
    copiesOf: guests.waitingOn,
  };
}

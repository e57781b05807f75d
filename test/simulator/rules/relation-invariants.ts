/** Checks the stop order: a service must not stop on a node while one of its hard dependents is active there. */
import type { ServiceConfig } from '#src/config/model.ts';
import type { Invariants } from '#test/simulator/rules/invariants.ts';

export interface RelationInvariants {
  /** Called when the service's last resource on that node has been stopped. */
  stoppedThere(service: string, node: number): void;
}

export function createRelationInvariants(
  services: readonly ServiceConfig[],
  { where, report }: Pick<Invariants, 'where' | 'report'>,
): RelationInvariants {
  return {
    stoppedThere(id, node) {
      const service = services.find((one) => one.id === id);
      if (service === undefined) return;
      for (const { id: dependent, depend, dependMode } of services) {
        const depends =
          dependMode === 'hard' && depend.some((name) => name === id || name === service.instanceOf);
        if (depends && where(dependent).includes(node))
          report(
            'order',
            `${id} was stopped on node ${node} while its dependent ${dependent} is active there`,
          );
      }
    },
  };
}

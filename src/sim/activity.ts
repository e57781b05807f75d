/**
 * Where each service really runs, regardless of the daemons' state. The tests replace this record with one that also has
 * the optional members, and checks the safety rules (test/simulator/rules/invariants.ts).
 */
export interface Activity {
  active(service: string, node: number, is: boolean, resource?: string): void;
  /** The nodes on which any resource of the service is currently active. */
  where(service: string): readonly number[];
  isActive(service: string, node: number, resource?: string): boolean;
  /** An agent has begun to start the service, which may now be running on the node until proven otherwise. */
  startBegan?(service: string, node: number, resource?: string): void;
  /** A migration has begun, so the service may now also be running on the target. */
  comes?(service: string, from: number, to: number, resource?: string): void;
  /** The service is proven stopped on the node by a successful stop or a probe. */
  proven?(service: string, node: number, resource?: string): void;
  stopFailed?(service: string, node: number): void;
  /** Pauses or resumes an active guest. Returns false if nothing has changed. */
  setPaused?(service: string, node: number, is: boolean, resource?: string): boolean;
  /** The nodes whose fence device has reported a false result. */
  readonly excused?: ReadonlySet<number>;
  readonly report?: (rule: string, description: string) => void;
}

export function createActivity(): Activity {
  const running = new Map<string, Map<number, Set<string>>>();
  return {
    active(service, node, is, resource = '') {
      const nodes = running.getOrInsert(service, new Map());
      const resources = nodes.getOrInsert(node, new Set());
      resources[is ? 'add' : 'delete'](resource);
      if (resources.size === 0) nodes.delete(node);
    },
    where: (service) => [...(running.get(service)?.keys() ?? [])],
    isActive: (service, node, resource = '') => running.get(service)?.get(node)?.has(resource) === true,
  };
}

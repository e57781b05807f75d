/** Where each service really runs, regardless of the daemons' state. */
export interface Activity {
  active(service: string, node: number, is: boolean, resource?: string): void;
  /** The nodes on which any resource of the service is currently active. */
  where(service: string): readonly number[];
  isActive(service: string, node: number, resource?: string): boolean;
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

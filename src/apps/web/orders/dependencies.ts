/** How the dependencies in cluster.xml affect a command for one or more services. */

import type { StatusDocument } from '#src/api/types/status.ts';
import type { ServiceConfig } from '#src/config/model.ts';

/** The services with a direct or indirect hard dependency on `id` that are active on its node. */
export function stoppedWith(
  id: string,
  services: readonly ServiceConfig[],
  status: StatusDocument,
): readonly string[] {
  const ownerOf = (service: string): string | null =>
    status.services.find((one) => one.id === service)?.owner ?? null;
  const owner = ownerOf(id);
  if (owner === null) return [];
  const found = new Set([id]);
  const candidates = services.filter((one) => one.dependMode === 'hard' && ownerOf(one.id) === owner);
  for (const one of found) {
    const names = [one, services.find((service) => service.id === one)?.instanceOf];
    for (const candidate of candidates)
      if (candidate.depend.some((name) => names.includes(name))) found.add(candidate.id);
  }
  return [...found].slice(1);
}

/** All direct and indirect dependencies of `id`, hard or soft. A service always has more of them than its dependencies. */
export function dependenciesOf(id: string, services: readonly ServiceConfig[]): readonly string[] {
  const found = new Set([id]);
  for (const one of found) {
    const names = services.find((service) => service.id === one)?.depend ?? [];
    for (const name of names) {
      found.add(name);
      for (const service of services) if (service.instanceOf === name) found.add(service.id);
    }
  }
  return [...found].slice(1);
}

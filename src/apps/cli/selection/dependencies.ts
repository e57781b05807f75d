/** How the dependencies in cluster.xml affect a command for one or more services. */

import type { ServiceCommand } from '#src/api/types/commands.ts';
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
function dependenciesOf(id: string, services: readonly ServiceConfig[]): readonly string[] {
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

/** Sorts dependencies before their dependents, and the other way around for a stop. */
export function inDependencyOrder<T>(
  items: readonly T[],
  commandOf: (item: T) => ServiceCommand | undefined,
  services: readonly ServiceConfig[],
): T[] {
  const rank = (command: ServiceCommand | undefined): number =>
    command === undefined ? 0 : dependenciesOf(command.service, services).length * (isStop(command) ? -1 : 1);
  return items.toSorted((a, b) => rank(commandOf(a)) - rank(commandOf(b)));
}

/** The services whose commands, if they have begun, must finish first. A command for a group member affects its group. */
export function predecessorsOf(
  command: ServiceCommand,
  services: readonly ServiceConfig[],
): readonly string[] {
  const { service } = command;
  if (isStop(command))
    return services.filter(({ id }) => dependenciesOf(id, services).includes(service)).map(({ id }) => id);
  const group = services.find(({ id }) => id === service)?.keepTogether;
  const members = services.filter(({ keepTogether }) => group !== undefined && keepTogether === group);
  return [...dependenciesOf(service, services), ...members.map(({ id }) => id)];
}

function isStop({ verb }: ServiceCommand): boolean {
  return verb === 'disable' || verb === 'stop';
}

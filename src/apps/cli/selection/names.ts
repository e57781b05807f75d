/** Resolves the service names on a command line, and the target node that may follow them. */

import type { StatusDocument } from '#src/api/types/status.ts';
import { findNode } from '#src/config/node-names.ts';
import { candidateIds, serviceNear } from '#src/config/services/no-service.ts';
import { requireNode } from '../shared/given-node.ts';
import { CliError } from '../shared/run.ts';

type Known = Pick<StatusDocument, 'nodes' | 'services'>;

/** The name of a service with instances is valid. */
export function findService(name: string, known: readonly string[]): string | undefined {
  return candidateIds(name).find((id) => known.some((other) => isInstanceOrSame(other, id)));
}

export function isInstanceOrSame(id: string, service: string): boolean {
  return id === service || id.startsWith(`${service}@`);
}

/** Whether two names have the form `SERVICE NODE`. A node takes precedence over a service with the same name. */
export function isServiceAndNode(status: Known, [, second = '']: readonly string[]): boolean {
  return findNode(status.nodes, second) !== undefined || findService(second, idsOf(status)) === undefined;
}

/** `to` is the value of `--to`. Without it, the last name may be the node. Throws CliError if any name is unknown. */
export function readNames(
  status: Known,
  names: readonly string[],
  to: string | undefined,
  takesNode: boolean,
): { readonly services: readonly string[]; readonly node: string | undefined } {
  const known = idsOf(status);
  const last = names.at(-1) ?? '';
  const endsWithNode =
    takesNode && to === undefined && names.length > 1 && findNode(status.nodes, last) !== undefined;
  const namesake = endsWithNode && names.length > 2 ? findService(last, known) : undefined;
  if (namesake !== undefined)
    throw new CliError(
      `${last} is both a node and a service. Write --to ${last} for the node, or ${namesake} for the service`,
      2,
    );
  const wanted = endsWithNode ? names.slice(0, -1) : names;
  const unknown = wanted.filter((name) => findService(name, known) === undefined);
  if (unknown.length > 0) {
    const hasNode = unknown.some((name) => findNode(status.nodes, name) !== undefined);
    if (hasNode && !takesNode) throw new CliError('this command takes only services, and no node', 2);
    const remedy = hasNode ? 'Specify the node with --to' : nameRemedy(status, unknown);
    const mayBeNode = takesNode && !hasNode && to === undefined && names.length > 1 && unknown[0] === last;
    const fault = mayBeNode
      ? `${last} is neither a service nor a node`
      : `unknown service ${unknown.join(', ')}`;
    throw new CliError(`${fault}; nothing was changed. ${remedy}`);
  }
  const node = endsWithNode ? last : to;
  return {
    services: [...new Set(wanted.flatMap((name) => findService(name, known) ?? []))],
    node: node === undefined ? undefined : requireNode(status, node),
  };
}

/** The sentence that follows an error about unknown service names. */
export function nameRemedy({ services }: Known, unknown: readonly string[]): string {
  const meant = new Set(unknown.flatMap((name) => serviceNear(name, services) ?? []));
  return meant.size === 0
    ? 'To list the services, run: picket service list'
    : `Did you mean ${[...meant].join(' and ')}?`;
}

function idsOf({ services }: Known): readonly string[] {
  return services.map(({ id }) => id);
}

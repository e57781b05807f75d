/** Whether DRBD has a resource's copies on the very nodes that may run its service, and calls them alike. Pure. */
import { listed } from '#src/conditions/words.ts';
import { nodesOfHost } from '#src/config/node-names.ts';
import { type Complaint, error, warning } from '../wanted.ts';
import type { DrbdDefinition, DrbdHost } from './definitions.ts';
import type { DrbdUse, DrbdUseNode } from './use.ts';

/** `isHere`: whether drbdadm takes the resource for one of this host; undefined where that is not known. */
export function hostComplaints(
  { name, file, hosts }: DrbdDefinition,
  { nodes, here }: DrbdUse,
  isHere: boolean | undefined,
): readonly Complaint[] {
  if (hosts.some(({ names }) => names.length > 1))
    return [
      error(
        'the DRBD resource is stacked on another one, which Picket does not promote',
        `name the lower one, and leave ${name} to the host that has it`,
      ),
    ];
  const copies = hosts.map((host) => ({ called: calledBy(host), meant: nodesMeant(host, nodes) }));
  const torn = copies.find(({ meant }) => meant.length > 1);
  if (torn !== undefined) {
    const which = listed(torn.meant.map((node) => node.name));
    return [
      error(
        `DRBD's "on ${torn.called}" could be ${which}: with the peer lost, nobody would be fenced`,
        `name and address in ${file} must mean the same node of cluster.xml`,
      ),
    ];
  }
  const known = copies.flatMap(({ meant }) => meant);
  const strange = copies.filter(({ meant }) => meant.length === 0).map(({ called }) => called);
  const lacking = nodes.filter((node) => node.runs && !known.includes(node)).map((node) => node.name);
  const idle = known.filter(({ runs }) => !runs).map((node) => node.name);
  const found: Complaint[] = [];
  if (strange.length > 0 && lacking.length > 0)
    found.push(
      error(
        `DRBD has its copies on ${listed(strange)}, and nothing tells that ${listed(lacking)} is meant`,
        `write "on ${lacking[0]}" in ${file}, as cluster.xml has it, or replicate over addresses of heartbeat links`,
      ),
    );
  else if (strange.length > 0)
    found.push(
      error(
        `DRBD has a copy on ${listed(strange)}, which is no node of cluster.xml: nobody could fence it`,
        `take it out of ${file}, or call it there as cluster.xml does`,
      ),
    );
  else if (lacking.length > 0)
    found.push(
      error(
        `the service may run on ${listed(lacking)}, where DRBD has no copy of ${name}`,
        `add "on ${lacking[0]}" to ${file}, or keep the service off by a restricted failoverdomain`,
      ),
    );
  if (idle.length > 0)
    found.push(
      error(
        `DRBD has a copy on ${listed(idle)}, where the service may not run: nobody brings it up there`,
        `take it out of ${file}, or add ${idle[0]} to the failoverdomain`,
      ),
    );
  const own = copies.find(({ meant }) => meant.some((node) => node.name === here));
  if (isHere === false && own !== undefined && found.length === 0)
    found.push(
      error(
        `DRBD does not take this host for "on ${own.called}": it can't bring ${name} up`,
        `write in ${file} what uname -n prints here`,
      ),
    );
  const withDisk = hosts.filter(({ volumes }) => volumes.some(({ disk }) => disk !== 'none'));
  if (withDisk.length > 2)
    found.push(
      warning(
        `DRBD has ${withDisk.length} copies, but Picket is tested with two only`,
        'use two copies, or see "Limits" in docs/drbd.md',
      ),
    );
  return found;
}

function calledBy({ names, ips }: DrbdHost): string {
  return names.length > 0 ? names.join(' ') : (ips[0] ?? 'a host without a name');
}

/** All nodes that the name (with or without the domain) or an address means, which should be one. */
export function nodesMeant({ names, ips }: DrbdHost, nodes: readonly DrbdUseNode[]): readonly DrbdUseNode[] {
  const named = names.flatMap((name) => nodesOfHost(nodes, name));
  const addressed = nodes.filter((node) => node.ips.some((ip) => ips.includes(ip)));
  return [...new Set([...named, ...addressed])];
}

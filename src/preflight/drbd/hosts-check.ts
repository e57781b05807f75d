/** Checks that a DRBD resource has copies on exactly the nodes that may run its service, under matching names. */
import { listed } from '#src/conditions/format.ts';
import { type DrbdDefinition, type DrbdHost, hasCopy, nodesMeant } from '#src/drbd/definitions.ts';
import { type Complaint, error, warning } from '../requirements.ts';
import type { DrbdUse, DrbdUseNode } from './use.ts';

/** `isHere` is whether drbdadm assigns the resource to this host; undefined if unknown. */
export function hostComplaints(
  { name, file, hosts }: DrbdDefinition,
  { nodes, here }: DrbdUse,
  isHere: boolean | undefined,
): readonly Complaint[] {
  if (hosts.some(({ names }) => names.length > 1))
    return [
      error(
        'the DRBD resource is stacked on another resource, which Picket does not promote',
        `use the lower resource, and manage ${name} on its host outside of Picket`,
      ),
    ];
  const all = hosts.map((host) => ({
    called: calledBy(host),
    meant: nodesMeant(host, nodes),
    isCopy: hasCopy(host),
  }));
  const ambiguous = all.find(({ meant }) => meant.length > 1);
  if (ambiguous !== undefined) {
    const which = listed(ambiguous.meant.map((node) => node.name));
    return [
      error(
        `DRBD's "on ${ambiguous.called}" matches ${which}, so no node would be fenced if the peer were lost`,
        `the name and the address in ${file} must refer to the same node in cluster.xml`,
      ),
    ];
  }
  const copies = all.filter(({ isCopy }) => isCopy);
  const known = all.flatMap(({ meant }) => meant);
  const unmatched = copies.filter(({ meant }) => meant.length === 0).map(({ called }) => called);
  const lacking = nodes.filter((node) => node.runs && !known.includes(node)).map((node) => node.name);
  const idle = copies.flatMap(({ meant }) => meant.filter(({ runs }) => !runs).map((node) => node.name));
  const found: Complaint[] = [];
  if (unmatched.length > 0 && lacking.length > 0)
    found.push(
      error(
        `DRBD has copies on ${listed(unmatched)}, which cannot be matched to ${listed(lacking)}`,
        `use "on ${lacking[0]}" in ${file}, as in cluster.xml, or replicate over the addresses of the heartbeat links`,
      ),
    );
  else if (unmatched.length > 0)
    found.push(
      error(
        `DRBD has a copy on ${listed(unmatched)}, which is not a node in cluster.xml and cannot be fenced`,
        `remove the host from ${file}, or use its name from cluster.xml`,
      ),
    );
  else if (lacking.length > 0)
    found.push(
      error(
        `the service may run on ${listed(lacking)}, where DRBD has no copy of ${name}`,
        copies.length < 2
          ? `add "on ${lacking[0]}" to ${file}`
          : `set nodes="${copies.flatMap(({ meant }) => meant.map((node) => node.name)).join(' ')}" on the service`,
      ),
    );
  if (idle.length > 0)
    found.push(
      error(
        `DRBD has a copy on ${listed(idle)}, where the service is not allowed to run, so that copy can never take over`,
        `remove the host from ${file}, or add ${idle[0]} to the failoverdomain or nodes of the service`,
      ),
    );
  const own = all.find(({ meant }) => meant.some((node) => node.name === here));
  if (isHere === false && own !== undefined && found.length === 0)
    found.push(
      error(
        `DRBD does not recognize this host as "on ${own.called}", so it cannot bring up ${name}`,
        `use this host's name, as printed by uname -n, in ${file}`,
      ),
    );
  found.push(
    ...all.flatMap(({ called, meant, isCopy }) => (isCopy ? [] : disklessComplaints(called, meant[0], file))),
  );
  if (copies.length > 2)
    found.push(
      warning(
        `DRBD has ${copies.length} copies, but Picket is tested only with two`,
        'use two copies, or see "Limits" in docs/drbd.md',
      ),
    );
  return found;
}

/** DRBD calls its fence-peer handler for a lost diskless host too, because that host may be Primary. */
function disklessComplaints(host: string, node: DrbdUseNode | undefined, file: string): readonly Complaint[] {
  if (node === undefined)
    return [
      error(
        `the diskless DRBD host ${host} is not a node in cluster.xml, so it cannot be fenced and its loss would suspend I/O`,
        `remove the host from ${file}, or add it to cluster.xml under that name`,
      ),
    ];
  if (!node.runs) return [];
  return [
    warning(
      `the service may run on ${node.name}, but cannot start there because DRBD has no disk on that node`,
      `exclude ${node.name} with a restricted failoverdomain`,
    ),
  ];
}

function calledBy({ names, ips }: DrbdHost): string {
  return names.length > 0 ? names.join(' ') : (ips[0] ?? 'an unnamed host');
}

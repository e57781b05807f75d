/** Detects faults in the host's network or storage that make a healthy guest look hung. */

import { carrierFault, findInterface } from '#src/base/carrier.ts';
import { DIRECT_DD } from '#src/base/coreutils.ts';
import type { Millis } from '#src/base/ports.ts';
import { find, type XmlNode } from '#src/base/xml/tree.ts';
import type { Operation } from '#src/config/agent.ts';
import { diskOf } from '#src/libvirt/domain-xml.ts';
import { runProgram } from '../environment.ts';
import { readInterfaces } from '../interfaces.ts';

const PROGRAM_MS: Millis = 5_000;

export interface Route {
  readonly device: string;
  readonly gateway: string | undefined;
}

/** Returns undefined if this host has no route to the address, or cannot determine it. */
export async function routeTo(operation: Operation, address: string): Promise<Route | undefined> {
  const text = (await ip(operation, 'route', 'get', address)) ?? '';
  const device = /\bdev (\S+)/.exec(text)?.[1];
  return device === undefined ? undefined : { device, gateway: /\bvia (?:inet6? )?(\S+)/.exec(text)?.[1] };
}

/** `known` is the route on which the guest has responded, and `domain` is the live definition. */
export async function networkFault(
  operation: Operation,
  address: string,
  known: Route | undefined,
  domain: XmlNode,
): Promise<string | undefined> {
  const route = await routeTo(operation, address);
  if (route === undefined) return `this host has no route to ${address}`;
  const { device, gateway } = route;
  // A host that has lost its address on the guest's network falls back to the default route.
  if (known !== undefined && (known.device !== device || known.gateway !== gateway))
    return `this host's route to ${address} has changed`;
  const all = await readInterfaces({ ...operation, timeout: PROGRAM_MS });
  if (all === undefined) return 'this host cannot list its network interfaces';
  const devices = new Set([device]);
  for (const nic of find(domain, 'devices', 'interface')) {
    const { bridge, dev } = find(nic, 'source')[0]?.attributes ?? {};
    const tap = find(nic, 'target')[0]?.attributes['dev'];
    devices.add(bridge ?? dev ?? device);
    // A restart of the host's network creates the bridge again, without the guests' ports.
    if (bridge === undefined || tap === undefined) continue;
    if (findInterface(all, tap)?.master === undefined)
      return `the guest's interface ${tap} is not attached to ${bridge}`;
  }
  for (const name of devices) {
    const why = carrierFault(all, name);
    if (why !== '') return why;
  }
  if (gateway === undefined) return undefined;
  const neighbor = await ip(operation, 'neighbor', 'show', gateway, 'dev', device);
  const isDown = neighbor === undefined || /FAILED|INCOMPLETE/.test(neighbor);
  return isDown ? `the gateway ${gateway} does not respond` : undefined;
}

/**
 * Reads one block of each disk. libvirt counts only completed requests, so a guest that is waiting for a suspended DRBD
 * device or a lost SAN path appears to have no disk I/O.
 */
export async function storageFault(operation: Operation, domain: XmlNode): Promise<string | undefined> {
  const disks = find(domain, 'devices', 'disk')
    .map(diskOf)
    .filter(({ kind, device }) => (kind === 'file' || kind === 'block') && device !== 'cdrom');
  const faults = await Promise.all(
    disks.map(async ({ source }) => {
      const args = [
        '-c',
        `exec ${DIRECT_DD} "if=$1" of=/dev/null bs=4096 count=1 iflag=direct`,
        'sh',
        source,
      ];
      const { kind } = await runProgram({ ...operation, timeout: PROGRAM_MS }, 'sh', args);
      return kind === 'exited' ? undefined : `this host cannot read ${source} in time`;
    }),
  );
  return faults.find((fault) => fault !== undefined);
}

async function ip(operation: Operation, ...args: readonly string[]): Promise<string | undefined> {
  const outcome = await runProgram({ ...operation, timeout: PROGRAM_MS }, 'ip', args);
  return outcome.kind === 'exited' && outcome.code === 0 ? outcome.stdout : undefined;
}

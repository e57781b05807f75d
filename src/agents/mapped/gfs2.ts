/**
 * Additions of GFS2 to the OCF agent Filesystem. A mount that waits for the lock manager can't be killed, so what it needs is looked at
 * before.
 */
import { runProgram } from '#src/agents/environment.ts';
import { isInstanceOn } from '#src/config/instances.ts';
import type { Agent, Operation, OperationResult } from '../agent.ts';
import type { Attributes } from '../attributes.ts';
import { blockDevice } from './block-device.ts';
import { given } from './mapped-type.ts';

const NOT_CONFIGURED = 6;

/** Whether the file system gets its locks from the kernel's lock manager: of the others, OCFS2 has its own. */
export function isGfs2(attributes: Attributes): boolean {
  return (given(attributes, 'fstype') ?? 'gfs2') === 'gfs2';
}

/** The same agent for GFS2 whose locks Picket leads: mounted only where this cluster may, and with locks that somebody answers. */
export function mountingGfs2(agent: Agent): Agent {
  return {
    ...agent,
    async start(operation) {
      const { resource } = operation;
      const why = whyUnlocked(operation) ?? whyNotOurs(operation, await superblock(operation));
      if (why !== undefined) return { ok: false, reason: why, timedOut: false, unable: NOT_CONFIGURED };
      const attributes = { ...resource.attributes, options: optionsOf(operation) };
      const result = await agent.start({ ...operation, resource: { ...resource, attributes } });
      return result.ok ? result : withJournals(operation, result);
    },
  };
}

/** Without locks, two nodes that have it mounted destroy it. */
function whyUnlocked({ resource, service, nodeName }: Operation): string | undefined {
  const isAsked = given(resource.attributes, 'options')?.includes('lock_nolock') === true;
  return isAsked && isInstanceOn(service, nodeName)
    ? 'lockproto=lock_nolock is for one node at a time, and this service runs on each'
    : undefined;
}

/**
 * Only dlm_controld answers a program that locks a part of a file: without it QEMU would wait for ever for the lock of its image. The
 * kernel can answer for this node alone.
 */
function optionsOf({ resource }: Operation): string {
  const words = given(resource.attributes, 'options')?.split(',') ?? [];
  return [...new Set([...words, 'localflocks'])].join(',');
}

interface Superblock {
  readonly protocol: string;
  /** `CLUSTER:NAME`. */
  readonly table: string;
}

/** Undefined when nobody could read it here: then the mount tells why. */
async function superblock(operation: Operation): Promise<Superblock | undefined> {
  const outcome = await runProgram(operation, 'tunegfs2', ['-l', deviceOf(operation)]);
  return outcome.kind === 'exited' && outcome.code === 0 ? readSuperblock(outcome.stdout) : undefined;
}

/** `told`: by `tunegfs2 -l`. Undefined for text of another form. */
export function readSuperblock(told: string): Superblock | undefined {
  const field = (name: string): string => new RegExp(`^${name}: *(.*)$`, 'im').exec(told)?.[1]?.trim() ?? '';
  const protocol = field('Lock protocol');
  return protocol === '' ? undefined : { protocol, table: field('Lock table') };
}

/** Why this cluster may not mount the file system, with the way out. */
export function whyNotOurs(
  operation: Pick<Operation, 'resource' | 'clusterName'>,
  found: Superblock | undefined,
): string | undefined {
  // Who writes these options knows better than the superblock.
  if (found === undefined || /lockproto|locktable/.test(operation.resource.attributes['options'] ?? ''))
    return undefined;
  const device = deviceOf(operation);
  const { clusterName } = operation;
  const name = found.table.split(':')[1] || operation.resource.name;
  const change = `unmounted everywhere, tunegfs2 -o lockproto=lock_dlm,locktable=${clusterName}:${name} ${device} changes that`;
  if (found.protocol !== 'lock_dlm')
    return `the GFS2 on ${device} was made for one node alone (${found.protocol}): ${change}`;
  const [cluster] = found.table.split(':');
  return cluster === clusterName
    ? undefined
    : `the GFS2 on ${device} belongs to the cluster "${cluster}", not to "${clusterName}": ${change}`;
}

/** Each node that mounts it needs a journal of its own. */
async function withJournals(
  operation: Operation,
  result: Extract<OperationResult, { ok: false }>,
): Promise<OperationResult> {
  const outcome = await runProgram(operation, 'gfs2_edit', ['-p', 'journals', deviceOf(operation)]);
  const count = outcome.kind === 'exited' ? countJournals(outcome.stdout) : 0;
  if (count === 0) return result;
  const { mountpoint = '' } = operation.resource.attributes;
  const more = `it has ${count} journal${count === 1 ? '' : 's'}, one for each node: gfs2_jadd -j 1 ${mountpoint}, where it is mounted, adds one`;
  return { ...result, reason: `${result.reason}; ${more}` };
}

/** `told`: by `gfs2_edit -p journals`. */
export function countJournals(told: string): number {
  return [...told.matchAll(/^journal\d+:/gm)].length;
}

function deviceOf({ resource }: Pick<Operation, 'resource'>): string {
  return blockDevice(resource.attributes['device']?.trim() ?? '');
}

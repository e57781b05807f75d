/**
 * Extends the OCF agent Filesystem for GFS2. A mount that waits for the lock manager cannot be killed, so its
 * requirements are checked first.
 */
import { runProgram } from '#src/agents/environment.ts';
import type { Agent, Operation, OperationResult } from '#src/config/agent.ts';
import { isInstanceOn } from '#src/config/services/instances.ts';
import { type Attributes, withAttributes } from '../attributes.ts';
import { blockDevice } from './block-device.ts';
import { given } from './mapped-type.ts';

const NOT_CONFIGURED = 6;

/** Whether the file system uses DLM. OCFS2 has its own lock manager. */
export function isGfs2(attributes: Attributes): boolean {
  return (given(attributes, 'fstype') ?? 'gfs2') === 'gfs2';
}

/** Wraps the agent for GFS2 under Picket's DLM control. Verifies the lock settings and makes file locks local. */
export function mountingGfs2(agent: Agent): Agent {
  return {
    ...agent,
    async start(operation) {
      const why = whyUnlocked(operation) ?? whyNotOurs(operation, await superblock(operation));
      if (why !== undefined) return { ok: false, reason: why, timedOut: false, unable: NOT_CONFIGURED };
      const result = await agent.start(withAttributes(operation, { options: optionsOf(operation) }));
      return result.ok ? result : withJournals(operation, result);
    },
  };
}

/** Mounting on two nodes without locking corrupts the file system. */
function whyUnlocked({ resource, service, nodeName }: Operation): string | undefined {
  const isAsked = given(resource.attributes, 'options')?.includes('lock_nolock') === true;
  return isAsked && isInstanceOn(service, nodeName)
    ? 'lockproto=lock_nolock is safe on only one node at a time, but this service runs on every node'
    : undefined;
}

/**
 * Only dlm_controld handles cluster-wide POSIX locks. Without it, QEMU would wait forever for the lock on its image, so
 * `localflocks` makes the kernel handle them locally.
 */
function optionsOf({ resource }: Operation): string {
  const options = given(resource.attributes, 'options')?.split(',') ?? [];
  return [...new Set([...options, 'localflocks'])].join(',');
}

interface Superblock {
  readonly protocol: string;
  /** `CLUSTER:NAME`. */
  readonly table: string;
}

/** Returns undefined if the superblock is unreadable, in which case the mount reports the error. */
async function superblock(operation: Operation): Promise<Superblock | undefined> {
  const outcome = await runProgram(operation, 'tunegfs2', ['-l', deviceOf(operation)]);
  return outcome.kind === 'exited' && outcome.code === 0 ? readSuperblock(outcome.stdout) : undefined;
}

/** Parses the output of `tunegfs2 -l`. Returns undefined for an unknown format. */
export function readSuperblock(output: string): Superblock | undefined {
  const field = (name: string): string =>
    new RegExp(`^${name}: *(.*)$`, 'im').exec(output)?.[1]?.trim() ?? '';
  const protocol = field('Lock protocol');
  return protocol === '' ? undefined : { protocol, table: field('Lock table') };
}

/** Returns the reason why this cluster must not mount the file system, and the remedy. */
export function whyNotOurs(
  operation: Pick<Operation, 'resource' | 'clusterName'>,
  found: Superblock | undefined,
): string | undefined {
  // These mount options override the superblock.
  if (found === undefined || /lockproto|locktable/.test(operation.resource.attributes['options'] ?? ''))
    return undefined;
  const device = deviceOf(operation);
  const { clusterName } = operation;
  const name = found.table.split(':')[1] || operation.resource.name;
  const change = `To change this, unmount it on all nodes and run tunegfs2 -o lockproto=lock_dlm,locktable=${clusterName}:${name} ${device}`;
  if (found.protocol !== 'lock_dlm')
    return `the GFS2 file system on ${device} was created for a single node (${found.protocol}). ${change}`;
  const [cluster] = found.table.split(':');
  return cluster === clusterName
    ? undefined
    : `the GFS2 file system on ${device} belongs to cluster "${cluster}", not "${clusterName}". ${change}`;
}

/** Each node that mounts the file system needs its own journal. */
async function withJournals(
  operation: Operation,
  result: Extract<OperationResult, { ok: false }>,
): Promise<OperationResult> {
  const outcome = await runProgram(operation, 'gfs2_edit', ['-p', 'journals', deviceOf(operation)]);
  const count = outcome.kind === 'exited' ? countJournals(outcome.stdout) : 0;
  if (count === 0) return result;
  const { mountpoint = '' } = operation.resource.attributes;
  const more = `the file system has ${count} journal${count === 1 ? '' : 's'} and needs one per node. To add one, run gfs2_jadd -j 1 ${mountpoint} on a node where it is mounted`;
  return { ...result, reason: `${result.reason}; ${more}` };
}

/** Parses the output of `gfs2_edit -p journals`. */
export function countJournals(output: string): number {
  return [...output.matchAll(/^journal\d+:/gm)].length;
}

function deviceOf({ resource }: Pick<Operation, 'resource'>): string {
  return blockDevice(resource.attributes['device']?.trim() ?? '');
}

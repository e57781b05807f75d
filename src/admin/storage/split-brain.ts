/** `picket drbd resolve`: compares the two sides of a split brain, and discards the one that the operator names. */

import { hasCode } from '#src/conditions/catalog.ts';
import { findNode } from '#src/config/node-names.ts';
import { NO_DISK } from '#src/drbd/condition.ts';
import { adjust, CONNECT_MS, type Copy, minorsOf, requireResource, servicesOf } from './designs/replicas.ts';
import { surveyNodes } from './inventory.ts';
import { type Cluster, fail } from './node.ts';
import { onEach, type Plan, type Report, type Step, success, waitFor } from './plan.ts';
import { followResync } from './resync.ts';
import {
  isConnected,
  isStandAlone,
  readCounters,
  readGenerations,
  statusOf,
  traitsOf,
} from './tools/drbd.ts';
import { groupOn, requireSpace } from './tools/lvm.ts';
import { MIB, sizeText } from './values.ts';

export interface Side {
  readonly node: string;
  readonly role: string;
  readonly disk: string;
  /** The amount written since the split. After a crash, it includes the areas that were recently written before. */
  readonly changedBytes: number;
  /** The services that are running on this copy. */
  readonly services: readonly string[];
}

export interface SplitBrain {
  readonly sides: readonly Side[];
  /** What picketd has recorded about the cause. */
  readonly history: string | undefined;
  plan(discard: string, snapshot: boolean): Plan;
}

type SplitCopy = Copy & { readonly side: Side; readonly generations: readonly (readonly bigint[])[] };

/** Returns undefined if the copies are connected. */
export async function inspectSplitBrain(cluster: Cluster, name: string): Promise<SplitBrain | undefined> {
  const { copies } = requireResource(await surveyNodes(cluster), name);
  if (copies.every(({ status }) => isConnected(status))) return undefined;
  const { services, conditions = [] } = await cluster.client.status();
  const ids = servicesOf(cluster, name).map(({ id }) => id);
  const both = await Promise.all(
    copies.map(async (copy): Promise<SplitCopy> => {
      const { role, disks, connections } =
        copy.status ?? fail(`DRBD ${name} is down on ${copy.name}. Run there: drbdadm adjust ${name}`);
      // This is the result of an interrupted cancelDiscard.
      if (traitsOf(copy).remembersDiscard && connections.every(({ peerId }) => peerId === undefined))
        fail(`DRBD ${name} has no peer on ${copy.name}. Run there: drbdadm adjust ${name}`);
      if (disks.some((disk) => NO_DISK.has(disk)))
        fail(
          `DRBD ${name} has no disk on ${copy.name}, which is not a split brain. After replacing the disk, run: picket node rebuild ${copy.name}`,
        );
      const running = services
        .filter(({ id, owner }) => ids.includes(id) && owner === copy.name)
        .map(({ id }) => id);
      const { outOfSync: changedBytes } = await readCounters(copy, name, minorsOf(copy));
      const side = {
        node: copy.name,
        role,
        disk: [...new Set(disks)].join(', '),
        changedBytes,
        services: running,
      };
      return { ...copy, side, generations: await readGenerations(copy, name) };
    }),
  );
  const [first, second, third] = both;
  if (first === undefined || second === undefined || third !== undefined)
    fail('this command requires a resource with two copies; see "DRBD split brain" in docs/runbooks.md');
  if (!isAhead(first, second) || !isAhead(second, first))
    fail(
      `DRBD ${name} is disconnected, but has no split brain. Check the replication link, and run on both nodes: drbdadm adjust ${name}`,
    );
  const ancestors = first.generations.flat().filter((id) => id > JUST_CREATED);
  if (!second.generations.flat().some((id) => ancestors.includes(id)))
    fail(
      `the copies of DRBD ${name} have no common history, so DRBD cannot merge them. On the node with the wrong data, run drbdadm down ${name}, rename the volume with lvrename, and then run: picket node rebuild NODE`,
    );
  return {
    sides: both.map(({ side }) => side),
    history: conditions.find((one) => hasCode(one, 'drbd.split-brain') && one.resource === name)?.cause,
    plan(discard, snapshot) {
      const lost =
        findNode(both, discard) ??
        fail(`${discard} has no copy of DRBD ${name}. Specify ${first.name} or ${second.name}`);
      return planDiscard(cluster, name, lost === first ? second : first, lost, snapshot);
    },
  };
}

/** The generation of a volume that has never held data. */
const JUST_CREATED = 2n;

/** Whether a copy has a generation of the data that the other one has never had. */
function isAhead(copy: SplitCopy, other: SplitCopy): boolean {
  return copy.generations.some(
    ([current = 0n], index) =>
      current > JUST_CREATED && other.generations[index]?.includes(current) === false,
  );
}

const isInconsistent = ({ status }: Copy): boolean => status?.disks.includes('Inconsistent') === true;

function planDiscard(
  cluster: Cluster,
  name: string,
  kept: SplitCopy,
  lost: SplitCopy,
  snapshot: boolean,
): Plan {
  if (isInconsistent(kept))
    fail(`the copy on ${kept.name} is Inconsistent, so ${lost.name} has the only usable copy`);
  const [service] = lost.side.services;
  if (service !== undefined)
    fail(
      `${service} is using the copy on ${lost.name}. To discard that copy anyway, first run: picket disable ${service}`,
    );
  if (lost.side.role === 'Primary')
    fail(
      `DRBD ${name} is Primary on ${lost.name}. To discard that copy anyway, first run there: drbdadm secondary ${name}`,
    );
  const changed = kept.side.changedBytes + lost.side.changedBytes;
  const snapshots = snapshot ? planSnapshots(lost, changed) : { steps: [], warnings: [], paths: [] };

  async function discard(report: Report): Promise<void> {
    await disconnect(lost, name);
    // An earlier, interrupted command may have requested to discard the other copy. A Primary has no such request.
    if (kept.side.role !== 'Primary') await cancelDiscard(kept, name);
    await lost.run(['drbdadm', 'connect', '--discard-my-data', name]);
    report('DRBD now discards that copy as soon as it connects. Until then, Ctrl-C cancels the request');
    await adjust(kept, name);
    await waitFor(cluster.clock, CONNECT_MS, async () =>
      isConnected(await statusOf(lost, name))
        ? undefined
        : `DRBD ${name} did not connect. Check the replication link, and journalctl -k on both nodes`,
    );
  }
  const saved =
    snapshots.paths.length === 0
      ? ''
      : `. The discarded copy is saved as ${snapshots.paths.join(', ')} on ${lost.name}. Remove it with lvremove when you no longer need it, because it slows down writes`;
  return {
    steps: [
      ...snapshots.steps,
      // A pending request would discard the copy whenever the link recovers.
      {
        text: `Discard the changes on ${lost.name}, and reconnect DRBD ${name}`,
        run: discard,
        isLong: true,
        undo: () => cancelDiscard(lost, name),
      },
      {
        text: `Resync ${name} from ${kept.name}`,
        commits: true,
        isLong: true,
        run: (report) => followResync(cluster, lost, name, minorsOf(lost), report, { total: changed }),
      },
    ],
    warnings: [
      ...snapshots.warnings,
      `The changes on ${lost.name} (${sizeText(lost.side.changedBytes)}) will be ${snapshot ? 'kept only in the snapshot' : 'lost'}.`,
    ],
    destroys: lost.name,
    pending: {
      warning: `DRBD may still discard the changes on ${lost.name} when it connects. To prevent that, run there: drbdadm ${traitsOf(lost).remembersDiscard ? 'del-peer' : 'disconnect'} ${name}`,
      async cancel(current) {
        const { copies } = requireResource(await surveyNodes(current), name);
        const copy = findNode(copies, lost.name) ?? fail(`${lost.name} is offline`);
        // Once DRBD has connected, the changes are gone, and the resync must finish even if the link has failed since.
        if (isConnected(copy.status) || (isInconsistent(copy) && !isInconsistent(lost)))
          return `DRBD has already discarded the changes on ${lost.name}. The resync continues in the background.`;
        await cancelDiscard(copy, name);
        return `The discard was canceled, and ${lost.name} keeps its changes.`;
      },
    },
    result: success(`DRBD ${name} is in sync again, with the data of ${kept.name}${saved}`),
  };
}

async function cancelDiscard(copy: Copy, name: string): Promise<void> {
  if (traitsOf(copy).remembersDiscard) {
    await copy.run(['drbdadm', 'del-peer', name]);
    await adjust(copy, name);
  }
  await disconnect(copy, name);
}

/** DRBD 8.4 refuses to disconnect a resource that is StandAlone. */
async function disconnect(copy: Copy, name: string): Promise<void> {
  const command = ['drbdadm', 'disconnect', name];
  if ((await copy.attempt(command)).code !== 0 && !isStandAlone(await statusOf(copy, name)))
    await copy.run(command);
}

/** A snapshot becomes unreadable when it is full. It gets the size of its volume if possible, and at least room for the resync. */
function planSnapshots(
  lost: SplitCopy,
  changed: number,
): {
  readonly steps: readonly Step[];
  readonly warnings: readonly string[];
  readonly paths: readonly string[];
} {
  const [steps, warnings, paths]: [Step[], string[], string[]] = [[], [], []];
  for (const [index, { volume, disk }] of lost.parts.entries()) {
    if (volume === undefined)
      fail(
        `${disk} on ${lost.name} is not a logical volume, so it cannot have a snapshot. Back it up manually, and specify --no-snapshot`,
      );
    // The copy may have been written since an earlier attempt, so an existing snapshot is not reused.
    const name = freeName(lost, `${volume.name}.split`);
    const group = groupOn(lost, volume.group);
    const withOverhead = (bytes: number): number => (Math.ceil((bytes * 1.01) / MIB) + 4) * MIB;
    const share =
      group === undefined ? 0 : Math.floor(group.free / lost.parts.length / group.extent) * group.extent;
    const size = Math.min(withOverhead(volume.size), Math.max(share, withOverhead(2 * changed)));
    requireSpace(lost, group, ...lost.parts.slice(index).map(() => size));
    if (size < withOverhead(volume.size))
      warnings.push(
        `The snapshot becomes unreadable once ${sizeText(size)} of ${volume.id} has been rewritten, so copy what you need soon.`,
      );
    paths.push(`/dev/${volume.group}/${name}`);
    steps.push(
      ...onEach([lost], `Create the snapshot ${volume.group}/${name} (${sizeText(size)})`, () =>
        lost.run(['lvm', 'lvcreate', '--snapshot', '--name', name, '--size', `${size}b`, volume.id]),
      ),
    );
  }
  return { steps, warnings, paths };
}

function freeName({ volumes }: Copy, prefix: string): string {
  for (let number = 1; ; number++)
    if (!volumes.some(({ name }) => name === `${prefix}${number}`)) return `${prefix}${number}`;
}

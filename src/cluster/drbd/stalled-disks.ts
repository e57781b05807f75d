/**
 * Gets this node's services off a data disk that hangs or is extremely slow. A slow disk is detached, so that its guests
 * migrate as after a disk failure. A hung disk could only be detached by force, after which the kernel panics if a request
 * still completes (drbd_request_endio). Its guests can neither migrate nor be killed, so this node requests its own fence.
 */
import { type Millis, readTextOrEmpty } from '#src/base/ports.ts';
import { unfenceable } from '#src/cluster/ledger/device-records.ts';
import { servicesOn } from '#src/cluster/ledger/services-on.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { committedLedger } from '#src/membership/ledger.ts';
import type { KnownPrerequisite as Known } from '#src/resources/node/local-types.ts';
import type { DrbdClaiming } from './claim-requests.ts';
import type { DrbdContext } from './context.ts';
import type { CopyTracker } from './copy-tracker.ts';
import {
  type Activities,
  type DiskStack,
  isSuspect,
  pathsOf,
  SAMPLE_MS,
  type Stall,
  sampleDisks,
  stallOf,
} from './disk-activity.ts';
import { createStackReader } from './disk-stacks.ts';
import { mayDetach, resetObstacle, type StallFacts } from './stall-rules.ts';
import { endStalledVerifications } from './stalled-verifications.ts';

/** SCSI and NVMe time out a command after 30 s, and the reset of a controller can take another minute. */
const RESET_AFTER_MS: Millis = 120_000;
/** The time for the peer to publish a stall of its own, which may have the same cause. */
const PEER_REPORT_MS: Millis = 15_000;

export function createStalledDisks(
  deps: DrbdContext,
  copies: CopyTracker,
  claiming: DrbdClaiming,
): {
  sample(): Promise<void>;
  stallOf(resource: string): Stall | undefined;
  warnings(): readonly Condition[];
} {
  const { self, drbd, files, known, cancel } = deps;
  let activities: Activities = new Map();
  let readStacks: ReturnType<typeof createStackReader> | undefined;
  let stalls: ReadonlyMap<string, Stall> = new Map();
  /** The stalls that have caused a detach, until the disk is attached again. */
  const detached = new Map<string, Stall>();
  let slowFor = 0;
  let isDetaching = false;

  const affected = (fault: Stall['fault']): readonly Known[] =>
    known().filter(({ name }) => stalls.get(name)?.fault === fault);

  function facts(): StallFacts {
    const { agreement } = deps.membership();
    return {
      self: self.id,
      config: deps.config(),
      ledger: committedLedger(agreement),
      view: agreement.activeView,
      isGuest: deps.isGuest,
      copies: known().map(({ service, name }) => ({
        service,
        isAhead: copies.isAhead(name),
        isHung: stalls.get(name)?.fault === 'hung',
      })),
    };
  }

  function hungInUse(): readonly Known[] {
    const local = servicesOn(self.id, deps.config(), deps.ledger());
    return affected('hung').filter(({ service }) => local.some(({ id }) => id === service));
  }

  /** While all disks work, the result is empty, and no program runs. */
  async function suspectStacks(): Promise<ReadonlyMap<string, readonly DiskStack[]>> {
    const isNeeded = [...activities.values()].some(isSuspect);
    readStacks = isNeeded ? (readStacks ?? createStackReader(drbd, files)) : undefined;
    const stacks = new Map<string, readonly DiskStack[]>();
    if (readStacks !== undefined) for (const { name } of known()) stacks.set(name, await readStacks(name));
    return stacks;
  }

  /** Kernels have leaked counts of requests in flight, so the DRBD device must confirm that its user is waiting. */
  function isOverdue({ device, backing }: DiskStack, { replica }: Known): boolean {
    const stuckFor = (name: string): Millis => activities.get(name)?.stuckFor ?? 0;
    const isWaiting = stuckFor(device) > 0 || replica?.writable !== true;
    return isWaiting && backing.some((name) => stuckFor(name) >= RESET_AFTER_MS);
  }

  async function detachSlowDisks(): Promise<void> {
    isDetaching = true;
    for (const name of new Set(affected('slow').map((one) => one.name))) {
      const stall = stalls.get(name);
      const users = known().filter((one) => one.name === name);
      const isSafe = users.every(({ service, replica }) => replica?.connected && mayDetach(facts(), service));
      if (cancel.aborted || stall?.fault !== 'slow' || !isSafe) continue;
      deps.log.warn({ resource: name, disks: stall.disks }, 'detaching an extremely slow disk from DRBD');
      const failure = await drbd.detach(name);
      if (failure === undefined) detached.set(name, stall);
      else deps.log.warn({ resource: name, error: failure.reason }, 'cannot detach the disk');
    }
    isDetaching = false;
  }

  /** Must be called every SAMPLE_MS. */
  async function sample(): Promise<void> {
    const diskstats = known().length === 0 ? '' : await readTextOrEmpty(files, '/proc/diskstats');
    activities = sampleDisks(diskstats, activities);
    const stacks = await suspectStacks();
    if (cancel.aborted) return;
    const all = [...stacks.values()].flat();
    const before = stalls;
    stalls = new Map(
      [...stacks].flatMap(([name, volumes]) =>
        volumes.flatMap((one) => stallOf(one, all, activities) ?? []).map((stall) => [name, stall] as const),
      ),
    );
    for (const name of detached.keys())
      if (before.size === 0 && !known().some((one) => one.name === name && one.replica === undefined))
        detached.delete(name);
    if (before.size + stalls.size === 0) return endStalledVerifications(deps);
    deps.stallsChanged();
    slowFor = affected('slow').length > 0 ? slowFor + SAMPLE_MS : 0;
    if (slowFor > PEER_REPORT_MS && !isDetaching) void detachSlowDisks();
    const needsReset = hungInUse().some((one) =>
      stacks.get(one.name)?.some((stack) => isOverdue(stack, one)),
    );
    if (needsReset && claiming.mayYield() && resetObstacle(facts()) === undefined)
      claiming.yield('hung-disk');
  }

  function hungWarning(disks: string): Condition {
    const services = [...new Set(hungInUse().map(({ service }) => service))];
    const { why, survivor, lacksData } = resetObstacle(facts()) ?? {};
    return condition('drbd.disk-hung', {
      node: self.name,
      disks,
      services,
      lacksData: lacksData === true,
      unfenceable: unfenceable(deps.config().nodes, deps.ledger()),
      after: RESET_AFTER_MS,
      obstacle: why ?? (claiming.mayYield() ? undefined : 'its fence has failed'),
      survivor: survivor === undefined ? undefined : nameOfNode(deps.config().nodes, survivor),
    });
  }

  return {
    sample,
    stallOf: (resource) => stalls.get(resource),
    warnings() {
      const { hung, slow } = Object.groupBy([...stalls.values(), ...detached.values()], ({ fault }) => fault);
      const isDetached = detached.size > 0;
      return [
        ...(hung ? [hungWarning(pathsOf(hung))] : []),
        ...(slow ? [condition('drbd.disk-slow', { node: self.name, disks: pathsOf(slow), isDetached })] : []),
      ];
    },
  };
}

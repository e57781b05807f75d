/**
 * Promotes a DRBD resource for its service or for an incoming guest, and demotes it again.
 *
 * The promotion is attempted even if the peer still appears to be Primary. A Secondary normally takes up to 20 s to
 * detect its peer's death, but a promotion makes it check immediately.
 */
import {
  type DrbdFailure,
  type DrbdModel,
  type DrbdResource,
  type Millis,
  pause,
  readTextOrEmpty,
} from '#src/base/ports.ts';
import type { Operation, OperationResult } from '#src/config/agent.ts';
import { isUp, mayPromote } from '#src/drbd/condition.ts';
import { createDrbd, type DrbdTools } from '#src/drbd/drbd-tools.ts';
import { createDrbdModel } from '#src/drbd/model.ts';
import { whyUnready } from '#src/drbd/wording.ts';
import { durationOf } from '../attributes.ts';
import { isOn } from '../mapped/attribute-kinds.ts';

/** How long a start waits for a transient condition. DRBD may detect a dead peer later than the cluster does. */
const TRANSIENT_WAIT_MS: Millis = 15_000;
/** How long to retry while the device is in use, because udev, LVM and other tools open devices briefly. */
const HELD_MS: Millis = 10_000;
const RETRY_MS: Millis = 300;
/** Two hosts that boot together are connected within seconds. */
const WAIT_CONNECT_MS: Millis = 5_000;
/** Delay after a refused promotion, because each attempt makes DRBD call its handler several times. */
const REFUSED_MS: Millis = 2_000;
/** How long a start waits if the resource is already Primary. Another process (`use-data`) may soon demote it. */
const SETTLED_MS: Millis = 2_000;

/** DRBD's refusal code if the configuration allows only one Primary. */
const ONE_ALLOWED = -1;
/** DRBD's refusal code if it has just detected the peer's death and had it fenced. The next attempt can succeed. */
const NOW_OUTDATED = -7;

interface Obstacle {
  readonly kind: 'wait' | 'refused' | 'no';
  readonly why: string;
  readonly refusal?: number | undefined;
}

export const NO_POLICY =
  'the peer is missing and no fencing policy is configured, so DRBD cannot verify that the peer is off (see docs/drbd.md)';

export function resourceOf({ resource }: Operation): string {
  return resource.attributes['resource'] ?? resource.name;
}

/** Whether both nodes are permanently Primary. */
export function isShared({ resource }: Operation): boolean {
  return isOn(resource.attributes['shared'], false);
}

export function toolsFor({ ports, cancel }: Operation): DrbdTools {
  return createDrbd(ports.commands, undefined, cancel);
}

/** Without a daemon, as in `picket test`, each call reads the state again. */
export function modelFor({ ports, log }: Operation): DrbdModel {
  return ports.drbd ?? createDrbdModel(ports, createDrbd(ports.commands), log);
}

/** A start uses the current state, so that concurrent starts do not each run drbdsetup. */
export async function promote(
  operation: Operation,
  reading: 'current' | 'fresh' = 'current',
): Promise<OperationResult> {
  const name = resourceOf(operation);
  const tools = toolsFor(operation);
  const { clock } = operation.ports;
  const began = clock.now();
  const left = (): Millis => Math.max(1, operation.timeout - (clock.now() - began));
  const waits = durationOf(operation.resource.attributes, 'wait_connect', WAIT_CONNECT_MS);

  /** Returns undefined once the resource is Primary, or else the obstacle. */
  async function attempt(): Promise<Obstacle | undefined> {
    const found = await modelFor(operation)[reading](name);
    if (found !== undefined && 'problem' in found) return { kind: 'wait', why: found.problem };
    if (found === undefined) {
      const why = (await tools.adjust(name))?.reason;
      return { kind: why === undefined ? 'wait' : 'no', why: why ?? `DRBD ${name} has just been brought up` };
    }
    if (found.role === 'Primary' && found.isClient !== true) {
      if (clock.now() - began >= SETTLED_MS) return undefined;
      return { kind: 'wait', why: `DRBD ${name} was already Primary on this node` };
    }
    const verdict = mayPromote(found, isShared(operation));
    if ('fault' in verdict) return { ...verdict, why: whyUnready(verdict.fault, name, operation.nodeName) };
    const isOff = verdict.kind !== 'yes' && (await isKnownOff(operation, name));
    if (verdict.kind === 'alone' && !isOff) {
      if (clock.now() - began < waits)
        return { kind: 'wait', why: `DRBD ${name} is not connected to its peer` };
      const asks = await tools.asksHandler(name);
      if (asks === undefined)
        return { kind: 'wait', why: `cannot read the settings of ${name} with drbdsetup` };
      if (!asks) return { kind: 'no', why: `DRBD ${name}: ${NO_POLICY}` };
    }
    if (verdict.kind === 'contested' && !isOff) {
      // An interrupted migration may have left two Primaries allowed.
      const open = await tools.allowTwoPrimaries(name, false);
      if (open !== undefined) return { kind: 'wait', why: open.reason };
    }
    let failure = await tools.promote(name, left());
    if (failure?.refusal === NOW_OUTDATED) failure = await tools.promote(name, left());
    if (failure?.refusal === ONE_ALLOWED && isShared(operation))
      return {
        kind: 'no',
        why: `DRBD ${name} allows only one Primary. Add net { allow-two-primaries yes; } to the resource, then run drbdadm adjust ${name}`,
      };
    // DRBD may need more than one ping timeout to detect that a fenced peer is gone, and the handler has its answer.
    const isTooEarly = isOff && failure?.refusal === ONE_ALLOWED;
    return (
      failure && { kind: isTooEarly ? 'wait' : 'refused', why: failure.reason, refusal: failure.refusal }
    );
  }

  for (;;) {
    const obstacle = await attempt();
    if (obstacle === undefined) return { ok: true };
    const isOver = clock.now() - began >= Math.max(TRANSIENT_WAIT_MS, waits) || left() <= RETRY_MS;
    if (obstacle.kind === 'no' || isOver || operation.cancel.aborted)
      return {
        ok: false,
        reason: obstacle.why,
        timedOut: false,
        ...(obstacle.refusal === NOW_OUTDATED && { peerNotFenced: true }),
      };
    await pause(clock, obstacle.kind === 'wait' ? RETRY_MS : REFUSED_MS, operation.cancel);
  }
}

/** Makes this node a second Primary while the guest still runs on the peer. */
export async function share(operation: Operation): Promise<OperationResult> {
  if (isShared(operation)) return promote(operation, 'fresh');
  const name = resourceOf(operation);
  const tools = toolsFor(operation);
  const obstacle = await whyNotShared(operation);
  const attempt = async (): Promise<DrbdFailure | undefined> =>
    (await tools.allowTwoPrimaries(name, true)) ?? tools.promote(name, operation.timeout);
  let failure = obstacle === undefined ? await attempt() : undefined;
  // A `drbdadm adjust` that began on either node before the migration may have reset the option.
  if (failure?.refusal === ONE_ALLOWED) failure = await attempt();
  const why = obstacle ?? failure?.reason;
  return why === undefined ? { ok: true } : { ok: false, reason: why, timedOut: false };
}

/** Makes this node Secondary. The device stays up. */
export async function demote(operation: Operation): Promise<OperationResult> {
  const name = resourceOf(operation);
  const tools = toolsFor(operation);
  const { clock } = operation.ports;
  const began = clock.now();
  const retryLimit = Math.min(HELD_MS, operation.timeout / 2);
  for (;;) {
    const failure = await tools.demote(name);
    // A hung demotion may be queued behind a promotion that waits for the fence-peer handler. In that case, the
    // current role Secondary does not prove that the demotion is done.
    if (failure === undefined || (failure.unfinished !== true && (await isUnused(operation)))) {
      // A migration may have allowed two Primaries. If this call fails, the next `adjust` resets the option.
      if (!isShared(operation)) await tools.allowTwoPrimaries(name, false);
      return { ok: true };
    }
    if (clock.now() - began >= retryLimit || operation.cancel.aborted)
      return {
        ok: false,
        reason: `${failure.reason}${await holders(operation, tools, name)}`,
        timedOut: false,
      };
    await pause(clock, RETRY_MS, operation.cancel);
  }
}

/** Takes the device down, and verifies the result against the kernel state. */
export async function takeDown(operation: Operation): Promise<OperationResult> {
  const name = resourceOf(operation);
  const tools = toolsFor(operation);
  const { clock } = operation.ports;
  const began = clock.now();
  const before = await modelFor(operation).fresh(name);
  if (isUp(before) && servesPeer(before))
    return {
      ok: false,
      reason: `DRBD ${name} stays up because the peer is Primary and has no up-to-date copy`,
      timedOut: false,
    };
  for (;;) {
    const why = (await tools.down(name))?.reason;
    const found = await modelFor(operation).fresh(name);
    if (found === undefined || ('problem' in found && found.missing === true)) return { ok: true };
    if (clock.now() - began >= HELD_MS)
      return { ok: false, reason: why ?? `DRBD ${name} is still up`, timedOut: false };
    await pause(clock, RETRY_MS, operation.cancel);
  }
}

/** Whether a Primary peer would be left without access to current data. */
function servesPeer({ disks, connections }: DrbdResource): boolean {
  const isCurrent = (states: readonly string[]): boolean =>
    states.length > 0 && states.every((disk) => disk === 'UpToDate');
  const connected = connections.filter(({ state }) => state === 'Connected');
  return (
    isCurrent(disks) &&
    connected.some(({ peerRole }) => peerRole === 'Primary') &&
    !connected.some(({ peerDisks }) => isCurrent(peerDisks))
  );
}

/**
 * Whether picketd has already confirmed the peer off for the fence-peer handler, so that no wait is needed. The marker
 * file starts with the uptime at which it expires. It must expire, because a killed daemon leaves the file behind and
 * `picket test` runs without a daemon.
 */
async function isKnownOff({ ports, runDirectory }: Operation, name: string): Promise<boolean> {
  const first = async (path: string): Promise<number> =>
    Number.parseFloat(await readTextOrEmpty(ports.files, path));
  return (await first('/proc/uptime')) < (await first(`${runDirectory}/drbd-off-${name}`));
}

/** Whether nothing here can use the resource: it is Secondary, not up, or this host has no DRBD. */
async function isUnused(operation: Operation): Promise<boolean> {
  const found = await modelFor(operation).fresh(resourceOf(operation));
  return found === undefined || ('problem' in found ? found.missing === true : found.role !== 'Primary');
}

async function whyNotShared(operation: Operation): Promise<string | undefined> {
  const name = resourceOf(operation);
  const found = await modelFor(operation).fresh(name);
  if (found === undefined) return `DRBD ${name} is down on this node; run drbdadm adjust ${name}`;
  if ('problem' in found) return found.problem;
  const verdict = mayPromote(found, true);
  if ('fault' in verdict) return whyUnready(verdict.fault, name, operation.nodeName);
  const isInStep = found.connections.some(
    ({ state, peerRole }) => state === 'Connected' && peerRole === 'Primary',
  );
  return isInStep ? undefined : `DRBD ${name} is not connected to the node that uses it`;
}

/** Lists the devices stacked on the resource, which prevent its demotion. Empty if none is known. */
async function holders({ ports }: Operation, tools: DrbdTools, name: string): Promise<string> {
  const found: string[] = [];
  for (const minor of await tools.minors(name)) {
    const above = await ports.files.list(`/sys/class/block/drbd${minor}/holders`).catch(() => []);
    for (const holder of above) {
      const bytes = await ports.files.read(`/sys/class/block/${holder}/dm/name`).catch(() => undefined);
      found.push(bytes === undefined ? holder : new TextDecoder().decode(bytes).trim());
    }
    if (above.length === 0) found.push(`a process (see fuser -v /dev/drbd${minor})`);
  }
  return found.length === 0 ? '' : `; in use by ${found.join(', ')}`;
}

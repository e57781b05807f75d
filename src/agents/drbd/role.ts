/**
 * Changes a resource's role on this node: Primary for its service, or for a guest that is about to come; or back.
 *
 * The promotion is simply attempted: a Secondary detects its peer's death up to 20 s late, but immediately when it is
 * promoted.
 */
import { type DrbdProblem, type DrbdResource, type Millis, pause } from '#src/host/ports.ts';
import type { Operation, OperationResult } from '../agent.ts';
import { durationOf } from '../attributes.ts';
import { agentEnvironment } from '../environment.ts';
import { isOn } from '../mapped/attribute-kinds.ts';
import { mayPromote } from './condition.ts';
import { createDrbd, type DrbdTools } from './drbd-tools.ts';
import type { DrbdWatch } from './watch.ts';

/** How long a start waits for what passes by itself: DRBD may notice a dead peer later than the cluster. */
const PATIENCE_MS: Millis = 15_000;
/** udev, LVM and others open a device for a moment. */
const HELD_MS: Millis = 10_000;
const TRY_AGAIN_MS: Millis = 300;
/** Two hosts that boot together are connected within seconds. */
const WAIT_CONNECT_MS: Millis = 5_000;
/** Pause after DRBD has refused: each try has it call its handler, several times. */
const REFUSED_MS: Millis = 2_000;
/** Who has promoted it besides this start may be about to demote it: an operator's `use-data` does so. */
const SETTLED_MS: Millis = 2_000;

/** The configuration allows one Primary. */
const ONE_ALLOWED = -1;
/** DRBD has just found its peer dead, had it fenced, and refuses this once. */
const NOW_OUTDATED = -7;

interface Against {
  readonly kind: 'wait' | 'refused' | 'no';
  readonly why: string;
}

export const NO_POLICY =
  'its peer is missing, and its configuration has no fencing policy, so nobody would ask whether that is off: see docs/drbd.md';

export function resourceOf({ resource }: Operation): string {
  return resource.attributes['resource'] ?? resource.name;
}

/** Whether both nodes are Primary for good. */
export function isShared({ resource }: Operation): boolean {
  return isOn(resource.attributes['shared'], false);
}

export function toolsFor(operation: Operation): DrbdTools {
  return createDrbd(operation.ports.commands, agentEnvironment(operation)['PATH'], operation.cancel);
}

/** `look`: what is known of the resource, so that thirty starts at a time need no look each. */
export async function promote(operation: Operation, look?: DrbdWatch['look']): Promise<OperationResult> {
  const name = resourceOf(operation);
  const tools = toolsFor(operation);
  const { clock } = operation.ports;
  const began = clock.now();
  const left = (): Millis => Math.max(1, operation.timeout - (clock.now() - began));
  const waits = durationOf(operation.resource.attributes, 'wait_connect', WAIT_CONNECT_MS);

  /** Undefined when it is Primary; else why not, and whether that is final. */
  async function attempt(): Promise<Against | undefined> {
    const found = await (look === undefined ? lookAt(tools, name) : look(name));
    if (found !== undefined && 'problem' in found) return { kind: 'wait', why: found.problem };
    if (found === undefined) {
      const why = (await tools.adjust(name))?.reason;
      return { kind: why === undefined ? 'wait' : 'no', why: why ?? `DRBD ${name} has just been brought up` };
    }
    if (found.role === 'Primary') {
      if (clock.now() - began >= SETTLED_MS) return undefined;
      return { kind: 'wait', why: `DRBD ${name} was Primary here already` };
    }
    const verdict = mayPromote(found, isShared(operation));
    if (verdict.kind === 'no' || verdict.kind === 'wait') return verdict;
    const isOff = verdict.kind !== 'yes' && (await isKnownOff(operation, name));
    if (verdict.kind === 'alone' && !isOff) {
      if (clock.now() - began < waits)
        return { kind: 'wait', why: `DRBD ${name} is not connected to its peer` };
      const asks = await tools.asksHandler(name);
      if (asks === undefined) return { kind: 'wait', why: `drbdsetup does not show the settings of ${name}` };
      if (!asks) return { kind: 'no', why: `DRBD ${name}: ${NO_POLICY}` };
    }
    if (verdict.kind === 'contested' && !isOff) {
      // Two Primaries may still be allowed from a migration that was cut short.
      const open = await tools.allowTwoPrimaries(name, false);
      if (open !== undefined) return { kind: 'wait', why: open.reason };
    }
    let failure = await tools.promote(name, left());
    if (failure?.refusal === NOW_OUTDATED) failure = await tools.promote(name, left());
    if (failure?.refusal === ONE_ALLOWED && isShared(operation))
      return {
        kind: 'no',
        why: `DRBD ${name} allows one Primary only: write net { allow-two-primaries yes; } into the resource, then drbdadm adjust ${name}`,
      };
    return failure === undefined ? undefined : { kind: 'refused', why: failure.reason };
  }

  for (;;) {
    const against = await attempt();
    if (against === undefined) return { ok: true };
    const isOver = clock.now() - began >= Math.max(PATIENCE_MS, waits) || left() <= TRY_AGAIN_MS;
    if (against.kind === 'no' || isOver || operation.cancel.aborted)
      return { ok: false, reason: against.why, timedOut: false };
    await pause(clock, against.kind === 'wait' ? TRY_AGAIN_MS : REFUSED_MS, operation.cancel);
  }
}

/** Makes this node Primary beside the other one, on which the guest still runs. */
export async function share(operation: Operation): Promise<OperationResult> {
  if (isShared(operation)) return promote(operation);
  const name = resourceOf(operation);
  const tools = toolsFor(operation);
  const found = await lookAt(tools, name);
  const against = found !== undefined && 'problem' in found ? found.problem : whyNotShared(name, found);
  const why =
    against ??
    ((await tools.allowTwoPrimaries(name, true)) ?? (await tools.promote(name, operation.timeout)))?.reason;
  return why === undefined ? { ok: true } : { ok: false, reason: why, timedOut: false };
}

/** Makes this node Secondary. The device stays up. */
export async function demote(operation: Operation): Promise<OperationResult> {
  const name = resourceOf(operation);
  const tools = toolsFor(operation);
  const { clock } = operation.ports;
  const began = clock.now();
  const patience = Math.min(HELD_MS, operation.timeout / 2);
  for (;;) {
    const failure = await tools.demote(name);
    // A demotion that hangs may be queued behind a promotion that waits for the handler: Secondary proves nothing then.
    if (failure === undefined || (failure.unfinished !== true && (await isUnused(tools, name)))) {
      // A guest may have migrated: from now on one Primary is enough. What fails here, the next `adjust` puts right.
      if (!isShared(operation)) await tools.allowTwoPrimaries(name, false);
      return { ok: true };
    }
    if (clock.now() - began >= patience || operation.cancel.aborted)
      return {
        ok: false,
        reason: `${failure.reason}${await holders(operation, tools, name)}`,
        timedOut: false,
      };
    await pause(clock, TRY_AGAIN_MS, operation.cancel);
  }
}

/** Takes the device down. Success is what the kernel shows afterwards. */
export async function takeDown(operation: Operation): Promise<OperationResult> {
  const name = resourceOf(operation);
  const tools = toolsFor(operation);
  const { clock } = operation.ports;
  const began = clock.now();
  for (;;) {
    const why = (await tools.down(name))?.reason;
    const found = await lookAt(tools, name);
    if (found === undefined || ('problem' in found && found.missing === true)) return { ok: true };
    if (clock.now() - began >= HELD_MS)
      return { ok: false, reason: why ?? `DRBD ${name} is still up`, timedOut: false };
    await pause(clock, TRY_AGAIN_MS, operation.cancel);
  }
}

/**
 * Whether picketd has told the handler in advance that the peer is off: then nobody has to wait for it. Its word begins
 * with the uptime until which it holds, as a daemon that was killed leaves it, and `picket test` asks no daemon.
 */
async function isKnownOff({ ports, runFolder }: Operation, name: string): Promise<boolean> {
  const first = async (path: string): Promise<number> =>
    Number.parseFloat(new TextDecoder().decode(await ports.files.read(path).catch(() => undefined)));
  return (await first('/proc/uptime')) < (await first(`${runFolder}/drbd-off-${name}`));
}

/** The resource in the kernel; undefined when there is none. */
async function lookAt(tools: DrbdTools, name: string): Promise<DrbdResource | DrbdProblem | undefined> {
  const all = await tools.look();
  return 'problem' in all ? all : all.find((resource) => resource.name === name);
}

/** Whether nothing here can use the resource: it is Secondary, not up, or this host has no DRBD. */
async function isUnused(tools: DrbdTools, name: string): Promise<boolean> {
  const found = await lookAt(tools, name);
  return found === undefined || ('problem' in found ? found.missing === true : found.role !== 'Primary');
}

function whyNotShared(name: string, found: DrbdResource | undefined): string | undefined {
  if (found === undefined) return `DRBD ${name} is not up here: run drbdadm adjust ${name}`;
  const verdict = mayPromote(found, true);
  if (verdict.kind === 'no' || verdict.kind === 'wait') return verdict.why;
  const isInStep = found.connections.some(
    ({ state, peerRole }) => state === 'Connected' && peerRole === 'Primary',
  );
  return isInStep ? undefined : `DRBD ${name} is not connected to the node that uses it`;
}

/** Devices that stand on the resource's, and keep it from being demoted; empty when none is known. */
async function holders({ ports }: Operation, tools: DrbdTools, name: string): Promise<string> {
  const found: string[] = [];
  for (const minor of await tools.minors(name)) {
    const above = await ports.files.list(`/sys/class/block/drbd${minor}/holders`).catch(() => []);
    for (const holder of above) {
      const bytes = await ports.files.read(`/sys/class/block/${holder}/dm/name`).catch(() => undefined);
      found.push(bytes === undefined ? holder : new TextDecoder().decode(bytes).trim());
    }
    if (above.length === 0) found.push(`a program (fuser -v /dev/drbd${minor} names it)`);
  }
  return found.length === 0 ? '' : `; in use by ${found.join(', ')}`;
}

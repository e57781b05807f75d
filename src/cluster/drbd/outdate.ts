/**
 * Marks the local copies as Outdated at the request of a peer that has lost its DRBD connection to them. DRBD stores the
 * mark in its metadata and refuses to promote such a copy, so the peer can continue without fencing this node.
 *
 * On a hung disk, that command would never return, and would block all other DRBD commands on this host. Such a copy is
 * barred in the ledger instead (stalled-copies.ts), and reported as detached.
 */
import type { DrbdModel, DrbdResource } from '#src/base/ports.ts';
import type { OutdateResult } from '#src/cluster/base/call-schemas.ts';
import { isClosing } from '#src/drbd/condition.ts';
import { createSlots } from '#src/resources/node/slots.ts';
import { isFrozen } from './decision.ts';

export interface OutdaterDeps {
  readonly drbd: Pick<DrbdModel, 'outdate' | 'freshOrClosing'>;
  /** Why the copy must not be outdated, although it is not in use. */
  readonly objection: (resource: string) => string | undefined;
  /** Whether the disk is known to hang or to be extremely slow. */
  readonly isStalled: (resource: string) => boolean;
  /** See CopyTracker.bar. */
  readonly bar: (resource: string) => Promise<boolean>;
}

type Outdater = (request: {
  readonly resources: readonly string[];
}) => Promise<{ copies: Record<string, OutdateResult> }>;

/** Thirty concurrent programs would delay the heartbeats. */
const CONCURRENCY = 4;
const UNPROMOTABLE: ReadonlySet<string> = new Set(['Outdated', 'Inconsistent']);
const WITHOUT_DISK: ReadonlySet<string> = new Set(['Diskless', 'Failed']);

/** Returns the handler of the peer's request, which never rejects. */
export function createOutdater({ drbd, objection, isStalled, bar }: OutdaterDeps): Outdater {
  const slots = createSlots(() => CONCURRENCY);

  async function inspect(names: readonly string[]): Promise<readonly (OutdateResult | undefined)[]> {
    const found = await drbd.freshOrClosing(names);
    if ('problem' in found)
      return names.map(() => refusal(`cannot query DRBD (${found.problem})`, found.silent));
    const blocker = found.find((one) => requiresFence(one, names.includes(one.name)));
    // The survivor of that fence needs all of its copies to take over the services of the other node.
    const kept =
      blocker &&
      refusal(`keeps its copy, because ${blocker.name} cannot continue without a fence`, isClosing(blocker));
    // A node whose disk is stalled will not be that survivor.
    const isSurvivor = blocker !== undefined && !isClosing(blocker);
    const results = names.map(async (name) => {
      const resource = found.find((one) => one.name === name);
      const mustBar = resource !== undefined && !isSurvivor && (isClosing(resource) || isStalled(name));
      return stateOf(resource) ?? (mustBar ? giveUp(name) : kept);
    });
    return Promise.all(results);
  }

  async function giveUp(name: string): Promise<OutdateResult> {
    const why = objection(name);
    if (why !== undefined) return refusal(why);
    return (await bar(name))
      ? { state: 'detached', why: 'has a stalled disk, and will not use its copy' }
      : refusal('has a stalled disk, and has not recorded the loss in its ledger', true);
  }

  async function outdate(name: string): Promise<OutdateResult | undefined> {
    const release = await slots.acquire();
    const why = objection(name);
    const failure = why === undefined ? await drbd.outdate(name) : undefined;
    release();
    if (why !== undefined) return refusal(why);
    return failure && refusal(`cannot outdate its copy (${failure.reason})`);
  }

  return async ({ resources: names }) => {
    const before = await inspect(names);
    const failures = await Promise.all(names.map(async (name, index) => before[index] ?? outdate(name)));
    // The command also succeeds without any effect if DRBD has just reconnected, so only the state is evidence.
    const after = failures.includes(undefined) ? await inspect(names) : [];
    const results = names.map((name, index) => [name, failures[index] ?? after[index] ?? CONNECTED] as const);
    return { copies: Object.fromEntries(results) };
  };
}

const CONNECTED: OutdateResult = { state: 'connected', why: 'has not detected the loss yet' };

/** `isLost`: the peer has reported that it lost the resource. */
function requiresFence(resource: DrbdResource, isLost: boolean): boolean {
  if (resource.connections.length > 1) return isLost || isFrozen(resource);
  return isLost && resource.role === 'Primary';
}

/** Returns undefined if the copy still has to be outdated. */
function stateOf(resource: DrbdResource | undefined): OutdateResult | undefined {
  if (resource === undefined) return { state: 'detached', why: 'has taken its copy down' };
  const { role, disks, connections } = resource;
  if (role === 'Primary') return refusal('is Primary too', isClosing(resource));
  if (connections.length > 1) return refusal('has more than one peer');
  if (connections.some(({ state }) => state === 'Connected')) return CONNECTED;
  const attached = disks.filter((disk) => !WITHOUT_DISK.has(disk));
  if (!attached.every((disk) => UNPROMOTABLE.has(disk))) return undefined;
  return attached.length > 0
    ? { state: 'outdated', why: 'has marked its copy as Outdated' }
    : { state: 'detached', why: 'has no disk' };
}

function refusal(why: string, isStalled = false): OutdateResult {
  return { state: 'refused', why, ...(isStalled && { isStalled }) };
}

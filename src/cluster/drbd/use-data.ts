/**
 * An operator's decision that this node's copy of a resource counts. After a loss of power on both nodes nobody else can
 * know: the one that is back alone has data that was current when it went, and its peer may have gone on. The decision is
 * stored in the ledger before DRBD acts on it, so that the other copy is never used again without a resync.
 */
import type { CommandResult, DrbdUseDataCommand } from '#src/api/types/commands.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { result } from '#src/cluster/base/result.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { nodeOfHost } from '#src/config/node-names.ts';
import { type Drbd, type DrbdResource, type Millis, pause } from '#src/host/ports.ts';
import type { QuorumVerdict } from '#src/membership/quorum.ts';
import type { NodeId } from '#src/membership/types.ts';
import { timeText } from './copy-rules.ts';
import type { CopyTracker } from './copy-tracker.ts';
import { hasAllData } from './decision.ts';
import { findDrbdPeer } from './peer.ts';

export interface UseDataDeps extends Pick<NodeContext, 'clock' | 'emit'> {
  readonly self: { readonly id: NodeId; readonly name: string };
  readonly config: () => Pick<ClusterConfig, 'nodes'>;
  readonly drbd: Drbd | undefined;
  /** Proof that the node is off; undefined when it may have power. */
  readonly whyOff: (node: NodeConfig) => Promise<string | undefined>;
  readonly copies: Pick<CopyTracker, 'choose' | 'withdraw' | 'whyStale'>;
  readonly quorum: () => QuorumVerdict;
  readonly lastInSync: (resource: string) => Millis | undefined;
}

export interface UseData {
  /** Carries the decision out on this node. With `dryRun` it only says what speaks against it, and what is at stake. */
  decide(command: DrbdUseDataCommand): Promise<CommandResult>;
  /** Whether an operator has decided for the copy of that resource, and DRBD is being told so now. */
  isChosen(resource: string): boolean;
}

/** Longer than DRBD waits for its handler. */
const PROMOTION_MS: Millis = 90_000;
const TRY_AGAIN_MS: Millis = 300;

export function createUseData(deps: UseDataDeps): UseData {
  const { self, config, drbd, whyOff, copies, lastInSync, emit, clock } = deps;
  const chosen = new Set<string>();

  /** The resource, or why its copy can't be chosen. */
  async function inspect(name: string): Promise<DrbdResource | string> {
    const seen = await drbd?.look();
    if (seen === undefined || 'problem' in seen) return seen?.problem ?? 'this host has no DRBD';
    const found = seen.find((resource) => resource.name === name);
    if (found === undefined) return `${self.name} has no DRBD resource ${name}`;
    return objection(found, copies.whyStale(name) !== undefined) ?? found;
  }

  /** The peers, each with what proves that it is off; or why there is no such proof. */
  async function provePeersOff(name: string): Promise<string | readonly string[]> {
    const proofs: string[] = [];
    const hosts = (await drbd?.hosts(name)) ?? [];
    const isOwn = (host: string): boolean => nodeOfHost(config().nodes, host)?.id === self.id;
    for (const host of hosts.filter((one) => !isOwn(one))) {
      const peer = findDrbdPeer(config().nodes, self.id, { names: [host], address: '' });
      if ('problem' in peer) return peer.problem;
      const off = await whyOff(peer);
      if (off === undefined)
        return `${peer.name} may have power, and newer data: bring it back, or switch it off and run picket confirm-down ${peer.name}`;
      proofs.push(`${peer.name} is off (${off})`);
    }
    return proofs.length === 0 ? `drbdadm does not tell who else has ${name}` : proofs;
  }

  /** udev holds a device open that has just become writable. Where this fails, its service finds it Primary. */
  async function release(resource: string): Promise<void> {
    for (let tries = 0; tries < 4; tries += 1) {
      if ((await drbd?.demote(resource)) === undefined) return;
      await pause(clock, TRY_AGAIN_MS);
    }
  }

  /** Stores the decision and has DRBD accept it. Resolves with the reason if that failed. */
  async function execute({ name, role }: DrbdResource, who: string): Promise<string | undefined> {
    if (!(await copies.choose(name, who)))
      return 'the decision could not be stored in the ledger; check picket status, upgrade all members to this version, and try again';
    // A peer that has booted in the meantime may already be using its copy.
    const proofs = await provePeersOff(name);
    if (typeof proofs === 'string') return proofs;
    if (role === 'Primary') return undefined;
    // Promoting it is what makes DRBD call the copy up to date. Its service promotes it again.
    const failure = await drbd?.promote(name, PROMOTION_MS);
    // A promotion that timed out may still take effect, so the demotion follows in any case.
    await release(name);
    return failure?.reason;
  }

  return {
    isChosen: (resource) => chosen.has(resource),
    async decide({ resource, who, dryRun }) {
      const found = await inspect(resource);
      if (typeof found === 'string') return result('FAIL', found);
      const proofs = await provePeersOff(resource);
      if (typeof proofs === 'string') return result('FAIL', proofs);
      const { quorate, reason } = deps.quorum();
      if (!quorate) return result('FAIL', `${self.name} has no quorum (${reason}); see picket status`);
      if (chosen.has(resource)) return result('FAIL', `another use-data for ${resource} is in progress`);
      const since = lastInSync(resource);
      const age =
        since === undefined
          ? 'never seen in step with it'
          : `last seen in step with it at ${timeText(since)}`;
      const facts = `${proofs.join(', ')}; the copy of ${resource} on ${self.name} was ${age}`;
      if (dryRun === true) return result('SUCCESS', facts);
      chosen.add(resource);
      const why = await execute(found, who);
      if (why !== undefined) copies.withdraw(resource);
      chosen.delete(resource);
      if (why !== undefined) return result('FAIL', why);
      const message = `${who} decided that the copy of DRBD ${resource} on ${self.name} counts: ${facts}`;
      emit({ name: 'drbd.data-chosen', node: self.name, message, data: { resource, who } });
      return result(
        'SUCCESS',
        `the copy of ${resource} on ${self.name} counts from now on; what stands on it starts by itself`,
      );
    },
  };
}

function objection(found: DrbdResource, isStale: boolean): string | undefined {
  const { name, disks, connections } = found;
  if (connections.some(({ state }) => state === 'Connected'))
    return `${name} is connected to its peer: they have found out themselves whose data is newer`;
  if (hasAllData(found) && !isStale) return `the copy of ${name} here counts already: it is up to date`;
  const unfit = disks.find((disk) => disk !== 'Consistent' && disk !== 'UpToDate');
  if (disks.length > 0 && unfit === undefined) return undefined;
  return `the copy of ${name} here is ${unfit ?? 'missing'}, so it is no state that ever was: its peer has to come back`;
}

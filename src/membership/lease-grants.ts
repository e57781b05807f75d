/**
 * Answers the keeper of a peer (cluster/quorum/lease-keeper.ts), which uses the witness's protocol with the same protection
 * against replays. The daemon answers on the heartbeat port, and this host's keeper on its own port.
 */
import type { Random } from '#src/base/ports.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import { createSealer, type Sealer } from '#src/wire/seal.ts';
import { decodeWitnessRequest, encodeWitnessAnswer } from '#src/wire/witness-codec.ts';
import { type Voter, witnessKeys } from '#src/wire/witness-keys.ts';
import type { Member, NodeId } from './types.ts';
import { createReplayGuard } from './witness/replay-guard.ts';

export interface LeaseGrantsDeps {
  readonly self: NodeId;
  readonly keys: ClusterKeys;
  readonly random: Random;
  /** A keeper has only the witness's keys until its own daemon has seen that all nodes are upgraded. */
  readonly hasPeerKeys: (keeper: NodeId) => boolean;
  /** Decides a request that is not a replay. */
  readonly grant: (keeper: Member) => boolean;
}

/** Returns false if the datagram is not from a keeper. */
export type LeaseGrants = (packet: Uint8Array, reply: (packet: Uint8Array) => void) => boolean;

export function createLeaseGrants({ keys, hasPeerKeys, ...deps }: LeaseGrantsDeps): LeaseGrants {
  const grantsWith = (voter: Voter): LeaseGrants =>
    answerKeepers(
      deps,
      createSealer(witnessKeys(keys, 'request', voter), deps.random),
      createSealer(witnessKeys(keys, 'answer', voter), deps.random),
      (node) => voter === 'peer' || !hasPeerKeys(node),
    );
  const [peer, witness] = [grantsWith('peer'), grantsWith('witness')];
  return (packet, reply) => peer(packet, reply) || witness(packet, reply);
}

export function answerKeepers(
  { self, random, grant }: Pick<LeaseGrantsDeps, 'self' | 'random' | 'grant'>,
  requests: Pick<Sealer, 'open'>,
  answers: Pick<Sealer, 'seal'>,
  mayUseKey: (keeper: NodeId) => boolean = () => true,
): LeaseGrants {
  const guard = createReplayGuard(random);
  return (packet, reply) => {
    const plain = requests.open(packet);
    const request = plain && decodeWitnessRequest(plain);
    if (request === undefined || !mayUseKey(request.node)) return false;
    const { node, incarnation, sequence } = request;
    const isKnown = request.witness === guard.name();
    if (isKnown && guard.isReplayed(request)) return true;
    const granted = isKnown && grant({ id: node, incarnation });
    const answer = { node, incarnation, sequence, witness: guard.name(), peer: self, granted };
    reply(answers.seal(encodeWitnessAnswer({ ...answer, why: '', holder: undefined, former: [] })));
    return true;
  };
}

/**
 * Runs the real witness server over simulated datagrams. Cuts between nodes do not affect it. `setUp` controls which nodes
 * can reach it.
 */
import {
  type Address,
  type Clock,
  type Datagrams,
  HostError,
  type Log,
  type Millis,
  pause,
  type Random,
} from '#src/base/ports.ts';
import { compareEpochs, sameEpoch } from '#src/membership/epoch.ts';
import type { View } from '#src/membership/types.ts';
import type { StoredVote } from '#src/membership/witness/rule.ts';
import { createWitnessServer, type WitnessServer } from '#src/membership/witness/server.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import { votingKey } from '#src/wire/witness-keys.ts';
import type { Timeline } from './clock.ts';
import type { Life } from './life.ts';
import type { Network } from './network.ts';
import type { Dice } from './random.ts';
import { createReach, type Reach } from './reach.ts';

export interface SimWitness {
  readonly setUp: Reach['setUp'];
  readonly isReachable: Reach['includes'];
  /** Sets how long each later write takes, or makes it fail. */
  setDisk(writes: Millis | 'read-only'): void;
  /** Whether the witness exists, and its disk stores a vote in time. */
  canStore(): boolean;
  /** Restarts the witness. Its stored vote is kept, and the lease restarts. */
  restart(): void;
  /** Starts a new witness at the same address, without a stored vote. */
  replace(): void;
  /** Whether the view holds the witness's vote, or held it so recently that the grant is still valid. */
  granted(view: View): boolean;
  /** Whether the vote has passed to a newer view, which need not have become active. */
  hasRevoked(view: View | undefined): boolean;
  /** Adds a route to the witness to a host's datagram port. */
  reachedBy(node: number, life: Life, datagrams: Datagrams): Datagrams;
}

export interface SimWitnessParts {
  readonly timeline: Timeline;
  readonly network: Network;
  readonly dice: Dice;
  readonly keys: ClusterKeys;
  /** The address in cluster.xml, or undefined if there is no witness. */
  readonly address: Address | undefined;
  readonly deadtime: number;
  readonly log: Log;
}

/** An otherwise unused node ID that represents the witness in the simulated network. */
const PLACE = 250;

export function createSimWitness(parts: SimWitnessParts): SimWitness {
  const { timeline, network, dice, address, log } = parts;
  const random: Random = dice.fork();
  const clock: Clock = { now: () => timeline.now, wall: () => timeline.now, after: timeline.after };
  const reach = createReach();
  const held: { readonly vote: StoredVote; until: number }[] = [];
  let disk: StoredVote | undefined;
  let writes: Millis | 'read-only' = 0;
  let server = start();

  function start(): WitnessServer {
    const store = async (vote: StoredVote): Promise<void> => {
      if (writes === 'read-only') throw new HostError('EROFS', 'read-only file system');
      if (writes > 0) await pause(clock, writes);
      disk = vote;
      const before = held.at(-1);
      if (before !== undefined) before.until = timeline.now + parts.deadtime;
      held.push({ vote, until: Infinity });
    };
    return createWitnessServer({ key: votingKey(parts.keys), random, clock, log, initial: disk, store });
  }

  return {
    setUp: reach.setUp,
    isReachable: reach.includes,
    setDisk(next) {
      writes = next;
    },
    canStore: () => address !== undefined && writes !== 'read-only' && writes <= parts.deadtime / 2,
    restart() {
      server = start();
    },
    replace() {
      disk = undefined;
      server = start();
    },
    granted: ({ epoch }) =>
      held.some(({ vote, until }) => sameEpoch(vote.epoch, epoch) && timeline.now <= until),
    hasRevoked: (view) => compareEpochs(disk?.epoch, view?.epoch) > 0,
    reachedBy(node, life, datagrams) {
      if (address === undefined) return datagrams;
      return {
        async open(local, receive, ...handlers) {
          if (local.host !== '0.0.0.0' && local.host !== '::')
            return datagrams.open(local, receive, ...handlers);
          let closed = false;
          const comeBack = (packet: Uint8Array): void => {
            if (!reach.includes(node)) return;
            network.carry(PLACE, node, 0, () =>
              life.enter(() => {
                if (!closed) receive(packet, address);
              }, 'packet'),
            );
          };
          const arrive = async (packet: Uint8Array): Promise<void> => {
            const answer = await server.answer(packet);
            if (answer !== undefined) comeBack(answer);
          };
          return {
            send(packet, to) {
              const isMeant = to.host === address.host && to.port === address.port;
              if (life.over || closed || !isMeant || !reach.includes(node)) return;
              network.carry(node, PLACE, 0, () => void arrive(packet));
            },
            close() {
              closed = true;
            },
          };
        },
      };
    },
  };
}

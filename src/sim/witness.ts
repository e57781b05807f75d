/**
 * Runs the real witness server over simulated datagrams. Cuts between nodes do not affect it. `reach` controls which nodes
 * can reach it.
 */
import type { Address, Clock, Datagrams, Log, Random } from '#src/base/ports.ts';
import type { StoredVote } from '#src/membership/witness/rule.ts';
import { createWitnessServer, type WitnessServer } from '#src/membership/witness/server.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import { votingKey } from '#src/wire/witness-keys.ts';
import type { Timeline } from './clock.ts';
import type { Life } from './life.ts';
import type { Network } from './network.ts';
import type { Dice } from './random.ts';
import { createReach, type Reach } from './reach.ts';

export interface SimWitnessParts {
  readonly timeline: Timeline;
  readonly network: Network;
  readonly dice: Dice;
  readonly keys: ClusterKeys;
  /** The address in cluster.xml, or undefined if there is no witness. */
  readonly address: Address | undefined;
  readonly log: Log;
}

/** An otherwise unused node ID that represents the witness in the simulated network. */
const PLACE = 250;

export class SimWitness {
  readonly reach: Reach = createReach();
  protected readonly parts: SimWitnessParts;
  protected readonly clock: Clock;
  protected vote: StoredVote | undefined;
  readonly #random: Random;
  #server: WitnessServer;

  constructor(parts: SimWitnessParts) {
    const { timeline, dice } = parts;
    this.parts = parts;
    this.clock = { now: () => timeline.now, wall: () => timeline.now, after: timeline.after };
    this.#random = dice.fork();
    this.#server = this.#start();
  }

  /** Restarts the witness. Its stored vote is kept, and the lease restarts. */
  restart(): void {
    this.#server = this.#start();
  }

  /** Adds a route to the witness to a host's datagram port. */
  reachedBy(node: number, life: Life, datagrams: Datagrams): Datagrams {
    const { reach } = this;
    const { address, network } = this.parts;
    if (address === undefined) return datagrams;
    return {
      open: async (local, receive, ...handlers) => {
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
          const answer = await this.#server.answer(packet);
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
  }

  protected async store(vote: StoredVote): Promise<void> {
    this.vote = vote;
  }

  #start(): WitnessServer {
    const { keys, log } = this.parts;
    const ports = { random: this.#random, clock: this.clock, log };
    const store = (vote: StoredVote): Promise<void> => this.store(vote);
    return createWitnessServer({ ...ports, key: votingKey(keys), initial: this.vote, store });
  }
}

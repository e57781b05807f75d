/** Adds to the simulated witness a faulty disk, and the history of its votes. */
import { HostError, type Millis, pause } from '#src/base/ports.ts';
import { compareEpochs, sameEpoch } from '#src/membership/epoch.ts';
import type { View } from '#src/membership/types.ts';
import type { StoredVote } from '#src/membership/witness/rule.ts';
import { SimWitness, type SimWitnessParts } from '#src/sim/witness.ts';

export class TestWitness extends SimWitness {
  readonly #deadtime: Millis;
  readonly #held: { readonly vote: StoredVote; until: Millis }[] = [];
  #writes: Millis | 'read-only' = 0;

  constructor(parts: SimWitnessParts, deadtime: Millis) {
    super(parts);
    this.#deadtime = deadtime;
  }

  /** Sets how long each later write takes, or makes it fail. */
  setDisk(writes: Millis | 'read-only'): void {
    this.#writes = writes;
  }

  /** Whether the witness exists, and its disk stores a vote in time. */
  canStore(): boolean {
    return (
      this.parts.address !== undefined && this.#writes !== 'read-only' && this.#writes <= this.#deadtime / 2
    );
  }

  /** Starts a new witness at the same address, without a stored vote. */
  replace(): void {
    this.vote = undefined;
    this.restart();
  }

  /** Whether the view holds the witness's vote, or held it so recently that the grant is still valid. */
  granted({ epoch }: View): boolean {
    return this.#held.some(({ vote, until }) => sameEpoch(vote.epoch, epoch) && this.clock.now() <= until);
  }

  /** Whether the vote has passed to a newer view, which need not have become active. */
  hasRevoked(view: View | undefined): boolean {
    return compareEpochs(this.vote?.epoch, view?.epoch) > 0;
  }

  protected override async store(vote: StoredVote): Promise<void> {
    if (this.#writes === 'read-only') throw new HostError('EROFS', 'read-only file system');
    if (this.#writes > 0) await pause(this.clock, this.#writes);
    this.vote = vote;
    const before = this.#held.at(-1);
    if (before !== undefined) before.until = this.clock.now() + this.#deadtime;
    this.#held.push({ vote, until: Infinity });
  }
}

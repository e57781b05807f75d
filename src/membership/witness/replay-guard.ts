/**
 * Makes replays of the witness protocol ineffective. A request is valid only if it contains the random name that the
 * receiver chose at startup, and a higher sequence number than any earlier request from that incarnation.
 */
import type { Random } from '#src/base/ports.ts';
import type { WitnessRequest } from '#src/wire/witness-types.ts';

export interface ReplayGuard {
  name(): string;
  /** Records a request that contains the current name. */
  isReplayed(request: WitnessRequest): boolean;
}

const NAME_BYTES = 16;
/** Beyond this many incarnations, the receiver picks a new name, which invalidates all earlier requests. */
const MAX_INCARNATIONS = 1_000;

export function createReplayGuard(random: Random): ReplayGuard {
  const newName = (): string => Buffer.from(random.bytes(NAME_BYTES)).toString('hex');
  const sequences = new Map<string, number>();
  let name = newName();
  return {
    name: () => name,
    isReplayed({ node, incarnation, sequence }) {
      const key = `${node}/${incarnation.boot}/${incarnation.count}`;
      if (sequence <= (sequences.get(key) ?? -1)) return true;
      if (!sequences.has(key) && sequences.size >= MAX_INCARNATIONS) {
        sequences.clear();
        name = newName();
        return true;
      }
      sequences.set(key, sequence);
      return false;
    },
  };
}

/** The time for which a DRBD Primary waits for a peer whose disk hangs. */
import { type DrbdDefinition, valuesOf } from './definitions.ts';

/**
 * DRBD disconnects after twice 4.5 s, and the fence-peer handler needs about 3 s. A shorter time would also disconnect a disk
 * that is only busy. Resources with two Primaries keep DRBD's defaults, because their disconnection ends in a fence.
 */
export const PEER_TIMEOUT = 'timeout 45; ko-count 2;';
const LONGEST_S = 12;

export function hasLongPeerTimeout(definition: DrbdDefinition): boolean {
  if (valuesOf(definition, 'net/allow-two-primaries', 'no').some((value) => value !== 'no')) return false;
  const [count] = valuesOf(definition, 'net/ko-count', '7');
  const [tenths] = valuesOf(definition, 'net/timeout', '60');
  return Number(count) === 0 || (Number(count) * Number(tenths)) / 10 > LONGEST_S;
}

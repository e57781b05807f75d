import type { Dice } from '#src/sim/random.ts';
import type { TestDisk } from '#test/simulator/disk.ts';

const FLIPPED_BITS = 3;

/** Flips bits in a file. Returns false if the file is missing or empty. */
export function corruptFile({ files, damaged }: TestDisk, path: string, dice: Dice): boolean {
  const content = files.get(path)?.safe;
  if (content === undefined || content.length === 0) return false;
  const corrupted = Uint8Array.from(content);
  for (let bit = 0; bit < FLIPPED_BITS; bit++) {
    const at = dice.below(corrupted.length);
    corrupted[at] = (corrupted[at] as number) ^ (1 << dice.below(8));
  }
  files.set(path, { now: corrupted, safe: corrupted });
  damaged.add(path);
  return true;
}

/** Runs one sequence on the reference pair, and prints a failing one as the command that reproduces it. */
import { runSequence } from '#test/simulator/pair/sequences/run.ts';
import { parseSequence, printSequence, type Sequence } from '#test/simulator/pair/sequences/sequence.ts';
import { shrinkSequence } from '#test/simulator/pair/sequences/shrink.ts';
import { initXml } from './init-config.ts';

export function replayCommand(sequence: Sequence): string {
  return `npm run sim -- --replay '${printSequence(sequence)}'`;
}

/** Prints the log and the verdict. Resolves with the exit code. */
export async function replay(text: string): Promise<number> {
  const { log, violation, counts } = await runSequence(parseSequence(text), initXml);
  console.log(log.join('\n'));
  console.log(JSON.stringify({ violation: violation ?? null, exemptions: counts.exemptions }));
  return violation === undefined ? 0 : 1;
}

export async function showShrunk(sequence: Sequence, rule: string, hasTime: () => boolean): Promise<void> {
  const small = await shrinkSequence(
    sequence,
    async (candidate) => hasTime() && (await runSequence(candidate, initXml)).violation?.rule === rule,
  );
  if (small !== sequence) console.log(`Seed ${sequence.seed}, shrunk: ${replayCommand(small)}`);
}

/** Removes the steps of a failing sequence that its violation does not need. */
import type { Sequence } from './sequence.ts';

export async function shrinkSequence(
  sequence: Sequence,
  breaks: (candidate: Sequence) => Promise<boolean>,
): Promise<Sequence> {
  let best = sequence;
  for (let index = sequence.steps.length - 1; index >= 0; index--) {
    const pause = best.steps[index]?.after ?? 0;
    // The remaining steps keep their times.
    const steps = best.steps
      .toSpliced(index, 1)
      .map((step, at) => (at === index ? { ...step, after: step.after + pause } : step));
    if (await breaks({ ...best, steps })) best = { ...best, steps };
  }
  return best;
}

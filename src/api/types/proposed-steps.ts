/** Collects the commands that all parts of a status document propose. */
import type { Step } from '#src/conditions/step.ts';
import type { StatusDocument } from './status.ts';

export function proposedSteps({ waits, services, advice = [] }: StatusDocument): readonly Step[] {
  return [...waits, ...services, ...advice].flatMap(({ steps = [] }) => steps);
}

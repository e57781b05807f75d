/** All commands that a status document proposes, wherever they stand in it. */
import type { Step } from '#src/conditions/step.ts';
import type { StatusDocument } from './status.ts';

export function proposedSteps({ waits, services, advice = [] }: StatusDocument): readonly Step[] {
  return [...waits, ...services, ...advice].flatMap(({ steps = [] }) => steps);
}

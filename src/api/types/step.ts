/** The schema of a suggested command. */
import type { Step as ProposedStep } from '#src/conditions/step.ts';
import { described, list, object, oneOf, optional, schemaOf, text, union } from './schema.ts';

const precondition = union(
  object({ kind: oneOf(['node-is-off']), node: text() }),
  object({ kind: oneOf(['service-is-stopped']), service: text(), nodes: list(text()) }),
  object({ kind: oneOf(['repaired']), what: text() }),
);

export const Step = schemaOf<ProposedStep>()(
  object({
    command: list(text(), 'Program and arguments'),
    on: optional(text('Node on which to run the command; any member if absent')),
    condition: optional(described(precondition, 'What an operator must verify first')),
  }),
);

export const steps = list(Step, 'The commands that the text proposes');

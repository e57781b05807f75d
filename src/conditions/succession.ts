/** The text for a version of cluster.xml that waits for the witness. See cluster/config/succession.ts. */
import { type Advice, advise } from './advise.ts';
import { listed } from './format.ts';
import { picket } from './picket.ts';
import { START_WITNESS } from './remedies.ts';
import { whenRepaired } from './step.ts';

export interface Succession {
  readonly voters: readonly string[];
  readonly successors: readonly string[];
  /** The address of the witness. */
  readonly witness: string;
  readonly isUsable: boolean;
}

export function successionCause({ voters, successors, witness }: Succession): string {
  return `the witness (${witness}) has not voted for ${listed(successors)} yet, so ${listed(voters)} could get quorum with the old cluster.xml`;
}

export function successionRemedies({ voters, successors, witness, isUsable }: Succession): readonly Advice[] {
  if (isUsable) {
    const restore = whenRepaired('the change is to be reverted', picket('config', 'restore', '--file'));
    return [
      advise`verify that Picket runs on ${listed(successors)}`,
      advise`if ${listed(voters)} held the vote last, revert the change so that the cluster can fence ${listed(voters)}. Run on every node: ${restore}; picket restart-daemon`,
    ];
  }
  const replace = whenRepaired('the old witness cannot start again', picket('witness', 'add', witness));
  return [
    START_WITNESS,
    advise`if the witness host is permanently lost, give a new host its address and run: ${replace}`,
  ];
}

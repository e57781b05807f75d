/** Summarizes why a node was chosen for a service. The ledger keeps the summary for later diagnosis. */
import { abridged } from '#src/base/safe-text.ts';
import type { Choice } from '#src/resources/service-entry.ts';
import { CRITERIA, type NodeRank, summaries } from './placement.ts';

/** These limits keep records small in clusters with many nodes and long reasons. */
const MAX_OTHERS = 3;
const LONGEST_REASON = 100;

/** `ranks` is the ranking of all nodes at the time `node` was chosen. */
export function choiceOf(ranks: readonly NodeRank[], node: number): Pick<Choice, 'rule' | 'others'> {
  const others = ranks.filter((rank) => rank.node !== node);
  return {
    rule: ruleOf(ranks, node),
    others: others.slice(0, MAX_OTHERS).map((rank) => ({
      node: rank.node,
      able: rank.eligible,
      why: abridged(summaries(rank).join('; '), LONGEST_REASON),
    })),
  };
}

function ruleOf([first, second]: readonly NodeRank[], node: number): string {
  if (first?.node !== node) return 'restart on the same node';
  if (second?.eligible !== true) return RULE_TEXTS.able;
  const criterion = CRITERIA.find((_, index) => first.score[index] !== second.score[index]) ?? 'id';
  return criterion === 'place' && first.preference > 0
    ? `${RULE_TEXTS.place} (priority ${first.preference})`
    : RULE_TEXTS[criterion];
}

const RULE_TEXTS: Readonly<Record<(typeof CRITERIA)[number], string>> = {
  able: 'only eligible node',
  asked: 'target of the move',
  failed: 'recent failures on the other nodes',
  left: 'relocation from the previous node',
  fit: 'failed guest checks on the other nodes',
  network: "node on which the guest's network works",
  group: 'best node for the services that must run with it',
  yield: 'node on which no service must yield',
  place: 'preferred node in the failover domain',
  company: 'node without other services',
  owner: 'current owner',
  last: 'last node that ran the service',
  load: 'least loaded node',
  id: 'lowest node ID among equal nodes',
};

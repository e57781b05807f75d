/** What decided where a service was started, kept in the ledger for whoever asks at night. Pure. */
import type { Choice } from '#src/resources/service-entry.ts';
import { CRITERIA, type NodeRank, summaries } from './placement.ts';

/** Records stay small in clusters with many nodes and long reasons. */
const MOST_OTHERS = 3;
const LONGEST_REASON = 100;

/** `ranks`: all nodes as they were ranked when `node` was chosen. */
export function choiceOf(ranks: readonly NodeRank[], node: number): Pick<Choice, 'rule' | 'others'> {
  const others = ranks.filter((rank) => rank.node !== node);
  return {
    rule: ruleOf(ranks, node),
    others: others
      .slice(0, MOST_OTHERS)
      .map((rank) => ({ node: rank.node, able: rank.eligible, why: shortened(summaries(rank).join('; ')) })),
  };
}

function shortened(text: string): string {
  return text.length <= LONGEST_REASON ? text : `${text.slice(0, LONGEST_REASON).replace(/\s+\S*$/, '')} ...`;
}

function ruleOf([first, second]: readonly NodeRank[], node: number): string {
  if (first?.node !== node) return 'it goes on where it ran';
  if (second?.eligible !== true) return WORDS.able;
  const criterion = CRITERIA.find((_, index) => first.score[index] !== second.score[index]) ?? 'id';
  return criterion === 'place' && first.preference > 0
    ? `${WORDS.place}: priority ${first.preference}`
    : WORDS[criterion];
}

const WORDS: Readonly<Record<(typeof CRITERIA)[number], string>> = {
  able: 'no other node could take it',
  asked: 'it was to go there',
  failed: 'it had failed on the others',
  left: 'it was to leave the other node',
  group: 'what is kept together with it can follow there',
  place: 'first in its failover domain',
  company: 'no other service was there',
  owner: 'it was there already',
  load: 'the least load',
  id: 'all were equal, and it comes first',
};

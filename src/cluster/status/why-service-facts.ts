/** What the ledger remembers of a service: who said what, why a node was chosen, what failed. Pure. */
import type { Why } from '#src/api/types/status.ts';
import { legacy } from '#src/conditions/legacy.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { failureSummary } from '#src/resources/rules/failed-starts.ts';
import { mayRunOn } from '#src/resources/rules/service-record.ts';
import type { Choice, ServiceEntry } from '#src/resources/service-entry.ts';
import { fenceFacts, nameOf } from './why-fence.ts';
import type { WhyInput } from './why-node.ts';

type Facts = Why['known'];

export function serviceFacts(entry: ServiceEntry, input: WhyInput): Facts {
  const { told, frozenBy, frozen, choice, unsteady, failedOn, notTo = [], lastOwner, owner } = entry;
  const by = (who: string): string => (who === '' ? 'an operator' : who);
  const facts: Why['known'][number][] = [];
  if (told !== undefined) facts.push({ at: told.at, text: `${by(told.who)}: ${told.verb}` });
  if (frozen && frozenBy !== undefined) facts.push({ at: frozenBy.at, text: `${by(frozenBy.who)}: freeze` });
  if (choice !== undefined && choice.node === owner) facts.push(...choiceFacts(choice, input));
  if (unsteady !== undefined) {
    const times = unsteady.total > 1 ? ` (${unsteady.total} times in all)` : '';
    const text = `failed on ${nameOf(unsteady.node, input)}${times}: ${unsteady.why}`;
    facts.push({ at: unsteady.last, text });
  }
  for (const failure of failedOn.filter(({ at }) => at !== unsteady?.last))
    facts.push({
      at: failure.at,
      text: `failed on ${nameOf(failure.node, input)}: ${failureSummary(failure)}`,
    });
  for (const { node, at, why } of notTo)
    facts.push({ at, text: `did not migrate to ${nameOf(node, input)}: ${why}` });
  // The fence that it waits for, or that brought it here.
  const gone = mayRunOn(entry).find((node) => nodeRecord(input.ledger, node).standing === 'lost');
  const left = gone ?? (lastOwner === owner ? 0 : lastOwner);
  const fence = fenceFacts(left, input).filter(
    ({ at }) => gone !== undefined || at <= (choice?.at ?? entry.since),
  );
  return [...fence, ...facts].toSorted((a, b) => a.at - b.at);
}

function choiceFacts({ node, at, rule, others, facts }: Choice, input: WhyInput): Facts {
  const rejected = others.map((other) => {
    const name = nameOf(other.node, input);
    const why = facts === undefined ? legacy.withoutCommands(other.why) : other.why;
    return {
      at,
      text: other.able ? `${name} could have taken it as well: ${why}` : `not ${name}: ${why}`,
    };
  });
  return [{ at, text: `${nameOf(node, input)} was chosen: ${rule}` }, ...rejected];
}

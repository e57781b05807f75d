/** Describes what an operator needs to know before choosing this node's copies of DRBD resources. */
import type { Millis } from '#src/base/ports.ts';
import { firstOf, listed } from '#src/conditions/format.ts';
import { type Copies, isAhead, isMissing, rivalOf, timeText } from './copy-rules.ts';

export interface CopyHistory {
  readonly copies: Copies;
  /** The nodes that last ran the services on the resource, according to this node's ledger. */
  readonly ranOn: readonly string[];
  /** Wall-clock ms. */
  readonly lastInSync: Millis | undefined;
}

const MOST_NAMES = 5;

/** Resources with the same history are described together. */
export function decidingFacts(histories: readonly CopyHistory[]): string {
  const groups = [...Map.groupBy(histories, historyText)].map(([text, group]) => {
    const names = group.map(({ copies }) => copies.resource);
    return `${firstOf(names, MOST_NAMES)}: ${text}`;
  });
  return groups.join('; ');
}

function historyText({ copies, ranOn, lastInSync }: CopyHistory): string {
  const { own, peers } = copies;
  if (isMissing(copies, own))
    return `created while ${own.node} was offline, so its disk of that name probably holds other data`;
  const missing = listed(peers.flatMap(({ node, memberBoot }) => (memberBoot === undefined ? node : [])));
  const peer = missing === '' ? 'the peer' : missing;
  const rival = rivalOf(copies)?.node;
  const writers = [...(isAhead(copies) ? [own.node] : []), ...(rival === undefined ? [] : [rival])];
  const use = ranOn.length === 0 ? 'never used' : `last used on ${listed(ranOn)}`;
  const alone = writers.length === 0 ? '' : `, written alone on ${listed(writers)}`;
  const sync =
    lastInSync === undefined ? 'never seen in sync' : `last seen in sync at ${timeText(lastInSync)}`;
  const loss =
    rival !== undefined
      ? `everything that ${rival} has written alone would be lost`
      : own.record?.needsComparison
        ? `anything that ${peer} wrote after the copies were last in sync would be lost`
        : isAhead(copies)
          ? `nothing would be lost unless an operator has since chosen the copy on ${peer}`
          : `anything that ${peer} wrote after ${own.node} went down would be lost`;
  return `${use}${alone}, ${sync} (${loss})`;
}

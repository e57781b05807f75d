/** The failover readiness: the verdict, and what the failure of each member would do. */

import type { Readiness } from '#src/api/types/readiness.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { readinessSummary } from '#src/views/readiness-text.ts';
import { readinessNote, trialLines } from '#src/views/status/readiness.ts';
import type { Cell, ReadinessView } from './model.ts';

const STATES: Readonly<Record<Readiness['state'], Cell>> = {
  ready: { text: 'Ready', tone: 'good' },
  'not-ready': { text: 'Not ready', tone: 'careful' },
  checking: { text: 'Checking', tone: 'dim' },
  unknown: { text: 'Unknown', tone: 'careful' },
};

export function readinessOf(status: StatusDocument): ReadinessView | undefined {
  const { readiness } = status;
  if (readiness === undefined) return undefined;
  if (status.view?.quorate === false)
    return {
      tone: 'bad',
      title: 'No quorum',
      text: 'No service can fail over until quorum returns',
      nodes: [],
    };
  const text = [
    readinessNote(status, false) ?? readinessSummary(readiness, false),
    ...trialLines(status),
  ].join('. ');
  return {
    tone: STATES[readiness.state].tone,
    title: STATES[readiness.state].text,
    text,
    nodes: readiness.nodes.map(({ node, state, moves, down, bound, yielding = [], causes }) => {
      const moved = (moves ?? []).filter(({ service }) => !down.includes(service));
      return {
        node,
        state: STATES[state],
        moves:
          moves === undefined
            ? null
            : [...Map.groupBy(moved, (move) => move.node)].map(([target, all]) => ({
                node: target,
                services: all.map(({ service }) => service),
              })),
        down: [...new Set([...down, ...yielding])],
        bound,
        causes: causes.map(({ text }) => text),
      };
    }),
  };
}

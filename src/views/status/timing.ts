/** `picket status --timing`: heartbeat latency, and the warntime and deadtime that suit it. */

import type { Percentiles, StatusDocument } from '#src/api/types/status.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { conditionsOf } from '#src/conditions/legacy.ts';
import type { OutputStyle } from '#src/views/columns.ts';
import { type Cell, columns } from '../columns.ts';

/** The daemon only reads these settings at startup. */
const CHANGE = [
  '  To change them:',
  '    1. On every node, edit <heartbeat> in /etc/picket/cluster.xml and increase config_version.',
  '    2. On one node at a time, run: picket restart-daemon',
  '    3. When picket status shows all nodes as members, run: picket config push /etc/picket/cluster.xml',
];

export function timingText(status: StatusDocument, { palette, width }: OutputStyle): string {
  const { timing, node } = status;
  if (timing === undefined) return 'this version of picketd does not measure heartbeat timing';
  const { keepalive, warntime, deadtime, longestPause, failedSends, links, proposal } = timing;
  const head = ['From', 'Link', 'Heartbeats', 'Round trip', '', '', 'Late by', '', ''];
  const under = ['', '', '', 'p50', 'p99', 'max', 'p50', 'p99', 'max'];
  const dim = (titles: readonly string[]): readonly Cell[] =>
    titles.map((text) => ({ text, paint: palette.dim }));
  const rows = links.map(({ node: from, link, roundTrip, late }): readonly Cell[] => [
    { text: from },
    { text: link },
    { text: String(late.count) },
    ...cells(roundTrip),
    ...cells(late),
  ]);
  const lines = [
    palette.heading(`Heartbeats received by ${node}`),
    ...columns([dim(head), dim(under), ...rows], width, 2),
    '',
    `  longest stall of this node: ${ms(longestPause)}; ${failedSends} heartbeats could not be sent`,
    `  current:     keepalive ${ms(keepalive)}, warntime ${ms(warntime)}, deadtime ${ms(deadtime)}`,
  ];
  // An MTU problem is not about timing, but an operator who investigates heartbeats needs to see it.
  for (const one of conditionsOf(status))
    if (hasCode(one, 'link.mtu')) lines.push(`  ${palette.careful(one.text)}`);
  if (proposal === null) return [...lines, '  recommended: not enough measurements yet'].join('\n');
  const fits = proposal.warntime <= warntime && proposal.deadtime <= deadtime;
  const verdict = fits
    ? 'the current settings are safe'
    : 'the current settings are too short for this network and these nodes';
  const proposed = `warntime ${ms(proposal.warntime)}, deadtime ${ms(proposal.deadtime)} or more`;
  lines.push(`  recommended: ${proposed}; ${(fits ? palette.good : palette.careful)(verdict)}`);
  if (!fits) lines.push(...CHANGE);
  return lines.join('\n');
}

function cells({ count, p50, p99, max }: Percentiles): readonly Cell[] {
  return [p50, p99, max].map((value) => ({ text: count === 0 ? '-' : ms(value) }));
}

function ms(value: number): string {
  return value < 10 ? `${Number(value.toFixed(2))} ms` : `${Math.round(value)} ms`;
}

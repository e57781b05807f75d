/** `picket status --timing`: heartbeat latency, the warntime and deadtime that suit it, and the failover times. */

import type { FailureKind } from '#src/api/types/fencing-status.ts';
import type { Percentiles, StatusDocument, TimingStatus } from '#src/api/types/status.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { listed } from '#src/conditions/format.ts';
import { missingDetails } from '#src/conditions/incomplete.ts';
import type { OutputStyle } from '#src/views/columns.ts';
import { type Cell, columns } from '../columns.ts';
import { conditionsOf } from '../conditions.ts';

const FAILURES: Readonly<Record<FailureKind, string>> = {
  'power-off': 'Power off',
  'kernel-crash': 'Kernel crash',
  'daemon-hang': 'Daemon hang',
  'links-down': 'All links down',
  'power-loss': 'Total power loss',
};

export function timingText(status: StatusDocument, style: OutputStyle): string {
  const { timing } = status;
  if (timing === undefined)
    return missingDetails(status)?.text ?? 'this version of picketd does not measure heartbeat timing';
  return [heartbeatText(status, timing, style), ...failoverLines(status, timing, style)].join('\n');
}

function failoverLines(
  { nodes }: StatusDocument,
  { failover, speedups = [] }: TimingStatus,
  { palette, width }: OutputStyle,
): readonly string[] {
  if (failover === undefined) return [];
  const head = ['Node', ...Object.values(FAILURES)].map((text) => ({ text, paint: palette.dim }));
  const rows = failover.map(({ node, failures }): readonly Cell[] => [
    { text: node },
    ...Object.keys(FAILURES).map((kind) => {
      const time = failures.find((one) => one.kind === kind)?.time;
      if (time) return { text: tenths(time.total) };
      return kind === 'daemon-hang' ? { text: 'no fence' } : { text: 'manual', paint: palette.careful };
    }),
  ]);
  const assumed = failover.filter(({ assumedFence }) => assumedFence !== undefined);
  const names = listed(assumed.map(({ node }) => node));
  const isManual = failover.some(({ failures }) =>
    failures.some(({ kind, time }) => time === null && kind !== 'daemon-hang'),
  );
  const unarmed = nodes.filter(({ fencing }) => fencing?.armed === 'no' && fencing.alone !== true);
  const blocked = failover.filter(
    ({ node, failures }) =>
      unarmed.some(({ name }) => name === node) && failures.some(({ time }) => time !== null),
  );
  const remarks = [
    ...blocked.map(({ node }) =>
      palette.careful(
        `${node} cannot be fenced now, so its times do not apply; picket status shows the cause`,
      ),
    ),
    ...(isManual ? ['manual: the services stay down until an operator confirms that the node is off'] : []),
    ...(assumed.length === 0
      ? []
      : [
          `${tenths(assumed[0]?.assumedFence ?? 0)} is assumed for powering off ${names}; picket drill NODE measures it`,
        ]),
    ...(speedups.length === 0 ? [] : ['picket doctor shows how to shorten these times']),
  ];
  return [
    '',
    palette.heading('Expected time from a failure until the services start elsewhere'),
    ...columns([head, ...rows], width, 2),
    ...(remarks.length === 0 ? [] : ['', ...remarks.map((remark) => `  ${remark}`)]),
  ];
}

export function tenths(duration: number): string {
  return `${(duration / 1_000).toFixed(1)} s`;
}

function heartbeatText(
  status: StatusDocument,
  timing: TimingStatus,
  { palette, width }: OutputStyle,
): string {
  const { node } = status;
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
  if (!fits) lines.push('  To change them in <heartbeat>, run: picket config edit');
  return lines.join('\n');
}

function cells({ count, p50, p99, max }: Percentiles): readonly Cell[] {
  return [p50, p99, max].map((value) => ({ text: count === 0 ? '-' : ms(value) }));
}

function ms(value: number): string {
  return value < 10 ? `${Number(value.toFixed(2))} ms` : `${Math.round(value)} ms`;
}

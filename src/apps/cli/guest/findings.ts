/** Formats the results of the checks for a guest. */
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import type { GuestNode, GuestReport } from '#src/api/types/guest-results.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { whyUnchecked } from '#src/preflight/guests/unverified.ts';
import type { Palette } from '#src/views/columns.ts';

export function findingLines(guest: GuestReport, colors: Palette): readonly string[] {
  return [
    ...guest.findings.flatMap((one) => linesOf(one, colors)),
    ...guest.nodes.flatMap((host) => [
      `  ${host.node}: ${verdict(host, colors)}`,
      ...(host.trial === undefined || !host.starts ? [] : [`    trial start: ${oneLine(host.trial)}`]),
      ...(host.omitted === undefined ? [] : [`    not tested: ${oneLine(host.omitted.join(', '))}`]),
      ...host.findings.flatMap((one) => linesOf(one, colors).map((line) => `  ${line}`)),
    ]),
  ];
}

/** The nodes on which the guest can run, for `picket guest list`. */
export function usableNodes({ nodes }: GuestReport): string {
  const usable = nodes.flatMap(({ node, starts }) => (starts ? node : [])).join(', ');
  const unknown = nodes.flatMap((one) => (whyUnchecked(one) === undefined ? [] : one.node)).join(', ');
  if (unknown === '') return usable || 'none';
  return usable === '' ? 'unknown' : `${usable} (unknown: ${unknown})`;
}

function verdict(host: GuestNode, colors: Palette): string {
  if (whyUnchecked(host) !== undefined) return colors.careful('unknown, because the check is unavailable');
  if (!host.starts) return colors.bad('cannot run on this node');
  return host.migrates
    ? colors.good('can run on and migrate to this node')
    : colors.careful('can run on this node, but cannot migrate to it');
}

export function linesOf({ severity, unknown, text, fix }: GuestFinding, colors: Palette): readonly string[] {
  const name = severity === 'error' && unknown ? 'not checked' : severity;
  const label = name === 'error' ? colors.bad(name) : colors.careful(name);
  return [`  ${label}: ${oneLine(text)}`, ...(fix === '' ? [] : [`    ${colors.dim(oneLine(fix))}`])];
}

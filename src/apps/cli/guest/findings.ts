/** Formats the results of the checks for a guest. */
import { oneLine } from '#src/config/safe-text.ts';
import type { GuestFinding, GuestReport } from '#src/preflight/guests/guest-types.ts';
import type { Palette } from '#src/views/columns.ts';

export function findingLines(guest: GuestReport, colors: Palette): readonly string[] {
  return [
    ...guest.findings.flatMap((one) => linesOf(one, colors)),
    ...guest.nodes.flatMap(({ node, starts, migrates, findings, trial }) => [
      `  ${node}: ${verdict(starts, migrates, colors)}`,
      ...(trial === undefined || !starts ? [] : [`    trial start: ${oneLine(trial)}`]),
      ...findings.flatMap((one) => linesOf(one, colors).map((line) => `  ${line}`)),
    ]),
  ];
}

function verdict(starts: boolean, migrates: boolean, colors: Palette): string {
  if (!starts) return colors.bad('cannot run on this node');
  return migrates
    ? colors.good('can run on and migrate to this node')
    : colors.careful('can run on this node, but cannot migrate to it');
}

export function linesOf({ severity, text, fix }: GuestFinding, colors: Palette): readonly string[] {
  const label = severity === 'error' ? colors.bad('error') : colors.careful('warning');
  return [`  ${label}: ${oneLine(text)}`, ...(fix === '' ? [] : [`    ${colors.dim(oneLine(fix))}`])];
}

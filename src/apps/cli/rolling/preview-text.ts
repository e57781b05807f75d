/** Describes what status would report after a change. */
import type { ConfigPreview } from '#src/api/types/config-results.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { findingLines } from '#src/config/reading/report.ts';
import { readinessSummary } from '#src/views/readiness-text.ts';

export function previewLines({
  hosts = [],
  warnings = [],
  fencing = [],
  witness = [],
  readiness,
}: Partial<ConfigPreview> = {}): readonly string[] {
  const level = (ok: boolean): string => (ok ? '' : 'warning: ');
  // These findings do not stop the change. The daemon refuses it if one of them would take down a service.
  const findings = hosts.map(({ node, problems }) => ({
    node,
    problems: (problems ?? []).map((problem) => ({ ...problem, severity: 'warning' as const })),
  }));
  return [
    ...findingLines(findings),
    ...hosts.flatMap(({ node, reason }) => (reason === null ? [] : `${node}: not checked: ${reason}`)),
    ...warnings.map((warning) => `warning: ${warning}`),
    ...fencing.map(
      ({ from, ok, node, device, result }) =>
        `${from}: ${level(ok)}${device || 'fencing'} of ${node}: ${result}`,
    ),
    ...witness.map(
      ({ from, ok }) => `${from}: ${level(ok)}the new witness ${ok ? 'responds' : 'does not respond'}`,
    ),
    ...(readiness === undefined ? [] : [`After this change: ${readinessSummary(readiness)}`]),
  ].map(oneLine);
}

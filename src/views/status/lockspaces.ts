/** The lockspaces in `picket status`: their nodes and, if one is blocked, since when and why. */

import type { StatusDocument } from '#src/api/types/status.ts';
import { since } from '../../conditions/times.ts';
import { type Cell, type Palette, type Table, titled } from '../columns.ts';

export function lockspaceRows({ lockspaces = [], at }: StatusDocument, palette: Palette): Table {
  const allRunning = lockspaces.every(({ state }) => state === 'running');
  const head = ['Lockspace', 'State', 'Nodes', ...(allRunning ? [] : ['Since', 'Why'])];
  const rows = lockspaces.map((one): readonly Cell[] => [
    { text: one.name },
    { text: one.state, paint: one.state === 'running' ? palette.good : palette.bad },
    { text: one.nodes.join(', ') || '-' },
    ...(allRunning ? [] : [{ text: since(one.since, at) }, { text: one.why }]),
  ]);
  return titled(head, rows, palette);
}

/** `2 running (images, lvm_vg0)`; undefined if there are no lockspaces or one is blocked. */
export function healthyLockspacesLine({ lockspaces = [] }: StatusDocument): string | undefined {
  const isHealthy = lockspaces.length > 0 && lockspaces.every(({ state }) => state === 'running');
  return isHealthy
    ? `${lockspaces.length} running (${lockspaces.map(({ name }) => name).join(', ')})`
    : undefined;
}

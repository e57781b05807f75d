/** `picket fences`: lists the recent fences of one node or all nodes, newest first. */
import type { ControlClient } from '#src/api/client.ts';
import type { FenceStatus } from '#src/api/types/fencing-status.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { duration, took } from '#src/base/elapsed-time.ts';
import { times } from '#src/conditions/format.ts';
import { stamp } from '#src/conditions/times.ts';
import { columns } from '#src/views/columns.ts';
import { detailedStatus } from '../shared/detailed-status.ts';
import { requireNode } from '../shared/given-node.ts';
import { type OutputOptions, print, printJson } from '../shared/terminal.ts';

/** Returns exit code 0 even if there are no fences. */
export async function fencesCommand(
  client: ControlClient,
  wanted: string | undefined,
  options: OutputOptions,
): Promise<number> {
  const status = await detailedStatus(client);
  const node = wanted === undefined ? undefined : requireNode(status, wanted);
  const fences = status.fences.filter((fence) => node === undefined || fence.node === node);
  if (options.json === true) printJson(fences);
  else if (fences.length === 0) print(`no fences are recorded${node === undefined ? '' : ` for ${node}`}`);
  else print(fences.flatMap((fence) => lines(fence, status)).join('\n'));
  return 0;
}

function lines(fence: FenceStatus, status: StatusDocument): readonly string[] {
  const rows = [
    ['started:', `${stamp(fence.began)}${ending(fence, status)}`],
    // The reason of a requested fence already names the operator, but old records have no reason.
    ['by:', `${fence.by}${fence.asked === true && !fence.why ? ', requested by an operator' : ''}`],
    ['reason:', [fence.why, fence.early].filter(Boolean).join(', and ')],
    ['device:', [fence.method, fence.device ?? ''].filter((part) => part !== '').join('/')],
    ['agents:', fence.agentMs === undefined || fence.agentMs === null ? '' : took(fence.agentMs)],
    ['failed:', fence.attempts === 0 ? '' : `${times(fence.attempts)}, last error: ${fence.lastError}`],
    ['proof:', fence.evidence],
  ].filter(([, text]) => text !== '');
  return [`${fence.node} ${fence.state}`, ...columns(rows, Infinity, 2)];
}

function ending({ began, ended }: FenceStatus, { at }: StatusDocument): string {
  return ended === null
    ? `, ${duration(at - began)} ago, still in progress`
    : `, took ${took(ended - began)}`;
}

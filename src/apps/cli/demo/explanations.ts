/** The explanatory text of the demo: the introduction, the final table, and commands to try. */

import type { StatusDocument } from '#src/api/types/status.ts';
import { commandLine } from '#src/conditions/step.ts';
import { commandFile } from '#src/host/installation.ts';
import { columns } from '#src/views/columns.ts';
import { DEADTIME_MS, NODES } from './demo-cluster.ts';
import type { LocalNode } from './node.ts';
import type { DemoOutcome } from './outcome.ts';

const [VICTIM, SURVIVOR] = NODES;

export const OPENING = (directory: string): string =>
  `Picket demo: a cluster with two nodes, ${VICTIM} and ${SURVIVOR}, and three services, all on this machine.
  Each node is a real daemon. Heartbeats use loopback addresses, and the services are ordinary processes. Instead of cutting the power, the fence device kills all of a node's processes.
  All files are in ${directory} and are removed when the demo exits. Press Ctrl-C to stop at any time.
  In the output below, BY is the node that reported the event.`;

export interface Act {
  readonly title: string;
  readonly explanation: string;
}

export const FORMING: Act = {
  title: '1. The cluster forms and starts its services',
  explanation: `Both nodes boot, exchange heartbeats and agree on a view, which is the list of members. The coordinator decides where each service runs. A service is a tree of resources that starts from the root. Times are relative to the boot.`,
};

export const DYING: Act = {
  title: `2. ${VICTIM} loses power`,
  explanation: `All processes on ${VICTIM} are killed with SIGKILL, so it cannot stop its services or leave cleanly. ${SURVIVOR} may start them only after ${VICTIM} is confirmed off. A node is declared dead after ${DEADTIME_MS} ms without a heartbeat (deadtime). Times are relative to the kill.`,
};

export const RETURNING: Act = {
  title: `3. ${VICTIM} rejoins`,
  explanation: `The fence device has powered ${VICTIM} on again. It boots and rejoins, and the services that prefer it move back one at a time. Times are still relative to the kill.`,
};

/** The final location of each service, and how long its failover and failback took. */
export function endingTable(
  status: StatusDocument,
  result: DemoOutcome,
  services: readonly string[],
): readonly string[] {
  const ms = (value: number | undefined): string => (value === undefined ? '-' : `${value} ms`);
  const head = ['SERVICE', 'STATE', 'RUNS ON', `UP ON ${SURVIVOR} AFTER`, `BACK ON ${VICTIM} AFTER`];
  const rows = services.map((id) => {
    const service = status.services.find((one) => one.id === id);
    const state = service?.state ?? 'unknown';
    return [id, state, service?.owner ?? '-', ms(result.startedMs[id]), ms(result.failedBackMs[id])];
  });
  return columns([head, ...rows], Number.POSITIVE_INFINITY, 2);
}

/** Summarizes the measured times, which are relative to the kill. */
export function endingText({ ok, ...result }: DemoOutcome): string {
  const last = Math.max(...Object.values(result.startedMs));
  const order = ok
    ? 'Nothing started before the fence was confirmed.'
    : 'A service started before the fence was confirmed. This must never happen, so please report it as a bug.';
  return `${VICTIM} was declared dead ${result.detectedMs} ms after the kill (deadtime is ${result.deadtimeMs} ms from its last heartbeat) and confirmed off after ${result.fencedMs} ms. All of its services were running on ${SURVIVOR} after ${last} ms. ${order}`;
}

/** How to use the web page and the CLI with the demo's cluster. */
export function demoUsageHints(nodes: readonly LocalNode[], link: string | undefined): string {
  const cli = commandLine({ command: [commandFile('picket')] });
  const [, survivor] = nodes;
  const socket = survivor?.socket ?? '';
  return `
The cluster keeps running until you press Ctrl-C here.
Web page: ${link ?? `it did not start; to see why, run ${cli} web`}
In another terminal:
  export PICKET_SOCKET=${socket}
  ${cli} status
  ${cli} events --follow
  ${cli} relocate shop ${SURVIVOR}
  ${cli} fence ${VICTIM}
Kill a daemon and see what happens:  ${nodes.map((node) => `${node.name} has pid ${node.pid() ?? '-'}`).join(', ')}`;
}

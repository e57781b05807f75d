/**
 * `picket doctor` for the page: all findings, and each node's DRBD state. The checks put load on every node, so they
 * run only on request.
 */

import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { DoctorNode } from '#src/api/types/doctor.ts';
import { examine, wellOf } from '#src/apps/cli/doctor/command.ts';
import { mapTexts, oneLine } from '#src/config/harmless.ts';
import type { Clock, DrbdResource } from '#src/host/ports.ts';
import { clockTime, since as sinceText } from '#src/views/times.ts';
import type { Cell, DoctorView, Table } from '#src/views/web/model.ts';
import { commandOf } from '#src/views/web/rich-text.ts';

/** Rejects with ControlError if picketd does not respond. */
export function createDoctor(client: ControlClient, clock: Clock): () => Promise<DoctorView> {
  return once(() => runChecks(client, clock));
}

/** Runs `work` at most once at a time. Concurrent callers share the result. */
export function once<T>(work: () => Promise<T>): () => Promise<T> {
  let running: Promise<T> | undefined;
  return () => {
    running ??= work().finally(() => {
      running = undefined;
    });
    return running;
  };
}

async function runChecks(client: ControlClient, clock: Clock): Promise<DoctorView> {
  const now = clock.wall();
  const { report, collected } = await examine(client, await client.status(), now);
  const doctorView: DoctorView = {
    clock: clockTime(now, now),
    findings: report.findings.map(({ severity, text, since, steps }) => ({
      tone: severity === 'error' ? 'bad' : 'careful',
      text,
      since: since === undefined ? '' : sinceText(since, now),
      commands: steps.flatMap((step) => [
        ...(step.on === undefined ? [] : [`on ${step.on}: `]),
        commandOf(step),
      ]),
    })),
    well: wellOf(report),
    drbd: collected instanceof ControlError ? { head: [], rows: [] } : drbdTable(collected.nodes),
  };
  return mapTexts(doctorView, oneLine);
}

function drbdTable(nodes: readonly DoctorNode[]): Table {
  const rows = nodes.flatMap(({ node, look: found }) =>
    found?.drbd === undefined || 'problem' in found.drbd ? [] : found.drbd.map((one) => drbdRow(node, one)),
  );
  return { head: ['DRBD', 'Node', 'Role', 'Disk', 'Peer'], rows: rows.toSorted(byName) };
}

function drbdRow(node: string, { name, role, disks, connections }: DrbdResource): readonly Cell[] {
  const peers = connections.map(({ state, resyncs: [first] = [] }) =>
    first === undefined
      ? state
      : `${first.state}${first.done === undefined ? '' : ` ${Math.floor(first.done)} %`}`,
  );
  return [
    { text: name, tone: 'plain' },
    { text: node, tone: 'plain' },
    { text: role, tone: 'plain' },
    { text: disks.join(', '), tone: disks.every((state) => state === 'UpToDate') ? 'good' : 'bad' },
    { text: peers.join(', '), tone: peers.every((state) => state === 'Connected') ? 'good' : 'careful' },
  ];
}

function byName([a]: readonly Cell[], [b]: readonly Cell[]): number {
  return (a?.text ?? '').localeCompare(b?.text ?? '', 'en', { numeric: true });
}

/** `picket doctor` without a name: goes through everything, on all nodes, and names a command for what is wrong. */

import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { DoctorResult } from '#src/api/types/doctor.ts';
import type { GuestsResult } from '#src/api/types/guest-commands.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { createClock } from '#src/host/clock.ts';
import { createFiles } from '#src/host/files.ts';
import type { Millis } from '#src/host/ports.ts';
import { clusterFindings, clusterWell } from '#src/views/doctor/cluster.ts';
import { asStep, type Finding, type Report, sorted, type Well } from '#src/views/doctor/finding.ts';
import { guestFindings, guestsWell } from '#src/views/doctor/guests.ts';
import { hostFindings, nodeFindings, nodesWell } from '#src/views/doctor/nodes.ts';
import { reportFields, reportText } from '#src/views/doctor/text.ts';
import { palette, print, width } from '../terminal.ts';
import { findAlone } from './alone.ts';
import { hostHere } from './host.ts';

/** libvirt of every node is asked about every guest, and so is the way to the others. */
const GUESTS_WITHIN: Millis = 60_000;

/** Exit code 0 when nothing is wrong; warnings are fine. */
export async function doctorCommand(
  client: ControlClient,
  { json }: { readonly json?: boolean },
): Promise<number> {
  const now = createClock().wall();
  const status = await client.status().catch(asControlError);
  if (status instanceof ControlError) {
    const report = { findings: await findAlone(status, now), well: [] };
    const error = { kind: status.kind, error: status.message };
    return tell(report, now, json === true, { ...error, nodes: [], guests: [] });
  }
  const { report, guests } = await examine(client, status, now);
  const about = guests instanceof ControlError ? { nodes: [], guests: [] } : guests;
  return tell(report, now, json === true, about);
}

export interface Examination {
  /** The findings sorted; `well` also has areas in which something is wrong. */
  readonly report: Report;
  readonly guests: GuestsResult | ControlError;
  readonly looked: DoctorResult | ControlError;
}

/** Has all nodes look at themselves, and judges what they say. Rejects only for a mistake of ours. */
export async function examine(
  client: ControlClient,
  status: StatusDocument,
  now: Millis,
): Promise<Examination> {
  const looked = await client.doctor.look().catch(asControlError);
  const guests = await lookAtGuests(client, status, looked);
  const hosts =
    looked instanceof ControlError ? await unseen(looked, status, now) : nodeFindings(looked, now);
  const documents =
    looked instanceof ControlError ? [] : looked.nodes.flatMap(({ look }) => look?.status ?? []);
  const all = documents.some(({ node }) => node === status.node) ? documents : [status, ...documents];
  const findings = [
    ...hosts,
    ...clusterFindings(status, all),
    ...(guests instanceof ControlError ? [silentGuests(guests, status.node)] : guestFindings(guests)),
  ];
  const well = [
    ...(looked instanceof ControlError ? [] : nodesWell(looked)),
    ...clusterWell(status),
    ...(guests instanceof ControlError ? [] : guestsWell(guests)),
  ];
  return { report: { findings: sorted(findings), well }, guests, looked };
}

/** `more`: fields that the JSON had when the doctor knew guests only. */
function tell(found: Report, now: Millis, json: boolean, more: object): number {
  const { findings } = found;
  const report = { findings, well: wellOf(found) };
  const ok = findings.every(({ severity }) => severity !== 'error');
  if (json) print(JSON.stringify({ ok, ...more, ...reportFields(report) }));
  else print(reportText(report, now, { palette: palette(), width: width() }));
  return ok ? 0 : 1;
}

/** Areas in which nothing is wrong. */
export function wellOf({ findings, well }: Report): readonly Well[] {
  return well.filter(({ area }) => !findings.some((one) => one.area === area && one.severity === 'error'));
}

/** Managed guests. Hosts without any may have no libvirt. */
async function lookAtGuests(
  client: ControlClient,
  { services }: StatusDocument,
  looked: DoctorResult | ControlError,
): Promise<GuestsResult | ControlError> {
  const isAny =
    looked instanceof ControlError ? services.some(({ id }) => id.startsWith('vm:')) : looked.guests > 0;
  if (looked instanceof ControlError && looked.kind === 'denied') return { nodes: [], guests: [] };
  if (!isAny) {
    const nodes = looked instanceof ControlError ? [] : looked.nodes;
    return { nodes: nodes.map(({ node }) => ({ node, problem: '', findings: [] })), guests: [] };
  }
  const found = await client.withTimeout(GUESTS_WITHIN).guests.look([]).catch(asControlError);
  if (found instanceof ControlError) return found;
  return { ...found, guests: found.guests.filter(({ service }) => service !== null) };
}

function silentGuests({ kind, message }: ControlError, node: string): Finding {
  const text =
    kind === 'timeout' ? `not every libvirt has answered within ${GUESTS_WITHIN / 1_000} s` : message;
  return { area: 'guests', severity: 'error', nodes: [], text, steps: [asStep('virsh list --all', node)] };
}

/** The daemon tells its status, but not how the nodes are. */
async function unseen(
  { kind, problem, summary }: ControlError,
  { node }: StatusDocument,
  now: Millis,
): Promise<readonly Finding[]> {
  const about = { area: 'daemon', severity: 'warning', nodes: [node] } as const;
  if (kind === 'denied') {
    const text = 'how the hosts are is told to root and the group picket only';
    return [{ ...about, text, steps: [asStep('sudo picket doctor', node)] }];
  }
  const isOld = problem?.['status'] === 404;
  const text = isOld
    ? `picketd on ${node} is older than this command: it can't tell how the hosts are`
    : summary;
  const steps = [asStep(isOld ? 'picket restart-daemon' : 'journalctl -u picket -n 50', node)];
  const here = hostFindings(node, await hostHere(createFiles()), now);
  return [{ ...about, severity: isOld ? 'warning' : 'error', text, steps }, ...here];
}

function asControlError(error: unknown): ControlError {
  if (error instanceof ControlError) return error;
  throw error;
}

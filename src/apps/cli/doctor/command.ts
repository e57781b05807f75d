/** `picket doctor` without arguments: checks all nodes and suggests a command for each problem. */
import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { DoctorResult } from '#src/api/types/doctor.ts';
import type { GuestsResult } from '#src/api/types/guest-results.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { type Finding, finding } from '#src/conditions/findings.ts';
import { createClock } from '#src/host/clock.ts';
import { createFiles } from '#src/host/files.ts';
import { decisive } from '#src/views/derived/decisive.ts';
import { alertNotes } from '#src/views/doctor/alerts.ts';
import { withCablesFirst } from '#src/views/doctor/cables.ts';
import { isRaisedFor, withoutPreventedChecks } from '#src/views/doctor/causes.ts';
import { clusterFindings, healthyClusterAreas } from '#src/views/doctor/cluster.ts';
import { drillNotes } from '#src/views/doctor/drills.ts';
import { failoverTimeNotes } from '#src/views/doctor/failover-time.ts';
import { asStep, type HealthyArea, type Report } from '#src/views/doctor/finding.ts';
import { guestFindings, healthyGuests, leaseNotes, unavailable } from '#src/views/doctor/guests.ts';
import { healthyNodeAreas, hostFindings, nodeFindings } from '#src/views/doctor/nodes.ts';
import { peerTimeoutNotes } from '#src/views/doctor/peer-timeout.ts';
import { explainedPorts, healthyPorts } from '#src/views/doctor/ports.ts';
import { powerLossNotes } from '#src/views/doctor/power-loss.ts';
import { resyncNotes } from '#src/views/doctor/resync-rate.ts';
import { reportFields, reportText } from '#src/views/doctor/text.ts';
import { untestedNotes } from '#src/views/doctor/untested.ts';
import { verificationNotes } from '#src/views/doctor/verification.ts';
import { versionNotes } from '#src/views/doctor/versions.ts';
import { palette, print, width } from '../shared/terminal.ts';
import { hostHere } from './host.ts';
import { findWithoutDaemon } from './without-daemon.ts';

/** The check queries libvirt on every node about every guest, and tests the connections between the nodes. */
const GUESTS_TIMEOUT_MS: Millis = 60_000;

/** Returns exit code 0 if there are no errors and the essential checks were completed. */
export async function doctorCommand(
  client: ControlClient,
  { json }: { readonly json?: boolean },
): Promise<number> {
  const now = createClock().wall();
  const status = await client.status().catch(asControlError);
  if (status instanceof ControlError) {
    const report = { findings: await findWithoutDaemon(status, now), well: [] };
    const error = { kind: status.kind, error: status.message };
    return printReport(report, now, json === true, { ...error, nodes: [], guests: [] });
  }
  const { report, guests } = await examine(client, status, now);
  const about = guests instanceof ControlError ? { nodes: [], guests: [] } : guests;
  return printReport(report, now, json === true, about);
}

export interface Examination {
  readonly report: Report;
  readonly guests: GuestsResult | ControlError;
  readonly collected: DoctorResult | ControlError;
}

/** Runs the checks on all nodes and evaluates the results. Rejects only on an internal error. */
export async function examine(
  client: ControlClient,
  before: StatusDocument,
  now: Millis,
): Promise<Examination> {
  // The guests are checked first, because their results change the status of the members.
  const early = before.services.some(({ hasGuest }) => hasGuest) ? await managedGuests(client) : undefined;
  const collected = await client.doctor.look().catch(asControlError);
  const members = collected instanceof ControlError ? [] : collected.nodes;
  // The checks have changed the status since `before` was read.
  const status = await client.status().catch(() => before);
  const guests = await checkGuests(client, status, collected, early);
  const hosts =
    collected instanceof ControlError ? await unseen(collected, status, now) : nodeFindings(collected, now);
  const documents = members.flatMap(({ look: diagnostics }) => diagnostics?.status ?? []);
  const all = documents.some(({ node }) => node === status.node) ? documents : [status, ...documents];
  const ports = collected instanceof ControlError ? undefined : collected.ports;
  const findings = [
    ...hosts,
    ...clusterFindings(status, all, ports).filter((one) => !hosts.some((host) => isRaisedFor(one, host))),
    ...(ports === undefined ? [] : explainedPorts(ports, all)),
    ...(guests instanceof ControlError
      ? [guestCheckFailure(guests, status.node)]
      : guestFindings(
          guests,
          documents.map(({ node }) => node),
        )),
  ];
  const well = [
    ...(collected instanceof ControlError ? [] : healthyNodeAreas(collected)),
    ...healthyClusterAreas(status, findings),
    ...(ports === undefined ? [] : healthyPorts(ports)),
    ...(guests instanceof ControlError ? [] : healthyGuests(guests)),
  ];
  const notes = [
    ...versionNotes(status),
    ...powerLossNotes(status),
    ...failoverTimeNotes(status),
    ...drillNotes(status),
    ...untestedNotes(status),
    ...(collected instanceof ControlError
      ? []
      : [alertNotes, resyncNotes, peerTimeoutNotes, verificationNotes].flatMap((of) => of(collected))),
    ...(guests instanceof ControlError ? [] : leaseNotes(guests)),
  ];
  // A check without a result proves no fault, so it is an error only if every status has a problem too.
  const isOk = all.some((one) => decisive(one).length === 0);
  const missing = findings.filter(
    ({ code, severity }) => code === 'check.unavailable' && severity === 'error',
  );
  const shown = findings.map(
    (one): Finding => (isOk && missing.includes(one) ? { ...one, severity: 'warning' } : one),
  );
  // An area is not healthy if its errors are reported as the effects of a cable.
  const report = {
    findings: withCablesFirst(withoutPreventedChecks(shown), status, all, ports),
    isIncomplete: missing.length > 0,
    notes,
    well: areasWithoutErrors({ findings, well }),
  };
  return { report, guests, collected };
}

/** `more` holds additional JSON fields, which remain for compatibility with versions that checked only guests. */
function printReport(report: Report, now: Millis, json: boolean, more: object): number {
  const { findings, isIncomplete } = report;
  const ok = !isIncomplete && findings.every(({ severity }) => severity !== 'error');
  if (json)
    print(
      JSON.stringify({ ok, ...(isIncomplete && { incomplete: true }), ...more, ...reportFields(report) }),
    );
  else print(reportText(report, now, { palette: palette(), width: width() }));
  return ok ? 0 : 1;
}

/** The areas that have neither an error nor a check without a result. */
export function areasWithoutErrors({ findings, well }: Report): readonly HealthyArea[] {
  const failed = new Set(findings.filter(({ severity }) => severity === 'error').map(({ area }) => area));
  // A guest cannot start on a node whose storage has failed.
  if (failed.has('storage')) failed.add('guests');
  for (const { code, area } of findings) if (code === 'check.unavailable') failed.add(area);
  return well.filter(({ area }) => !failed.has(area));
}

/** Checks the managed guests. A cluster without guests may not have libvirt installed. */
async function checkGuests(
  client: ControlClient,
  { services }: StatusDocument,
  collected: DoctorResult | ControlError,
  early: GuestsResult | ControlError | undefined,
): Promise<GuestsResult | ControlError> {
  const isAny =
    collected instanceof ControlError
      ? services.some(({ id, hasGuest }) => hasGuest || id.startsWith('vm:'))
      : collected.guests > 0;
  if (collected instanceof ControlError && collected.kind === 'denied') return { nodes: [], guests: [] };
  if (!isAny) {
    const nodes = collected instanceof ControlError ? [] : collected.nodes;
    return { nodes: nodes.map(({ node }) => ({ node, problem: '', findings: [] })), guests: [] };
  }
  return early ?? managedGuests(client);
}

async function managedGuests(client: ControlClient): Promise<GuestsResult | ControlError> {
  const found = await client.withTimeout(GUESTS_TIMEOUT_MS).guests.look([]).catch(asControlError);
  if (found instanceof ControlError) return found;
  return { ...found, guests: found.guests.filter(({ service }) => service !== null) };
}

function guestCheckFailure({ kind, message }: ControlError, node: string): Finding {
  const text =
    kind === 'timeout'
      ? `libvirt did not respond on every node within ${GUESTS_TIMEOUT_MS / 1_000} s`
      : message;
  return unavailable(node, text, { nodes: [], unknown: kind !== 'timeout' });
}

/** Findings for a daemon that reports its status but not the results of the host checks. */
async function unseen(
  { kind, summary }: ControlError,
  { node }: StatusDocument,
  now: Millis,
): Promise<readonly Finding[]> {
  if (kind === 'denied') {
    const text = 'host checks require root or membership in the picket group';
    return [
      finding('check.unavailable', node, text, [asStep('sudo picket doctor', node)], { severity: 'warning' }),
    ];
  }
  const failure = finding('check.unavailable', node, summary, [asStep('journalctl -u picket -n 50', node)], {
    unknown: true,
  });
  return [failure, ...hostFindings(node, await hostHere(createFiles()), now)];
}

function asControlError(error: unknown): ControlError {
  if (error instanceof ControlError) return error;
  throw error;
}

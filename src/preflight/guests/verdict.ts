/**
 * Completes the report about a managed guest. Its errors are the facts that status shows: the findings that each node
 * publishes, and the faults of the migrations. Whatever the cluster does not currently depend on is a warning.
 */
import { commonCpuRemedy } from '#src/conditions/cpu-text.ts';
import {
  asWarning,
  error,
  type GuestFinding,
  type GuestNode,
  type GuestReport,
  type SizeDifference,
} from './guest-types.ts';

export interface ManagedFacts {
  /** The nodes that the guest's failover domain allows. */
  readonly eligible: readonly string[];
  /** An operator has stopped or disabled the guest. */
  readonly isTurnedOff: boolean;
  /** The running guest has a fixed CPU model. Any other guest boots on every host. */
  readonly hasCpuModel: boolean;
  readonly faults: readonly (Readonly<Record<'from' | 'to' | 'cause' | 'fix', string>> & {
    readonly isCpu: boolean;
  })[];
}

export function managedVerdict(
  report: GuestReport,
  { eligible, isTurnedOff, hasCpuModel, faults }: ManagedFacts,
  raised: readonly SizeDifference[] = [],
): GuestReport {
  function findingOf({ from, cause, fix, isCpu }: ManagedFacts['faults'][number]): GuestFinding {
    if (!isCpu) return error(cause, fix, 'migration');
    const found = error(cpuText(from, cause), commonCpuRemedy(report.name).text, 'migration');
    return hasCpuModel ? found : asWarning(found);
  }

  function ofNode(host: GuestNode): GuestNode {
    const migration = faults.filter(({ to }) => to === host.node).map(findingOf);
    const isNeeded = !isTurnedOff && eligible.includes(host.node);
    const sizes = raised.flatMap(({ text, disks }) => (disks[0].node === host.node ? text : []));
    const own = host.findings
      .map((one) => (sizes.includes(one.text) ? error(one.text, one.fix) : one))
      .filter(({ text }) => !migration.some((one) => one.text === text))
      .map((one) => (isNeeded || one.unknown ? one : asWarning(one)));
    return {
      ...host,
      starts: host.starts && sizes.length === 0,
      migrates: host.migrates && migration.length + sizes.length === 0,
      findings: [...own, ...migration],
    };
  }

  const isIdle = isTurnedOff && report.on.every(({ state, autostart }) => state === 'off' && !autostart);
  return {
    ...report,
    nodes: report.nodes.map(ofNode),
    findings: isIdle ? report.findings.map(asWarning) : report.findings,
  };
}

export function cpuText(from: string, cause: string): string {
  return `the guest cannot migrate live from ${from}, because ${cause}`;
}

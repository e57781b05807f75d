/**
 * Derives where a guest can start and migrate, whether it is managed or not. If a node publishes its findings about the
 * guest, only those and the faults of the migrations are errors, so the verdict agrees with the status.
 */
import type {
  GuestFinding,
  GuestFit,
  HostDisk,
  HostFits,
  HostGuest,
  HostGuests,
} from '#src/api/types/guest-checks.ts';
import type { GuestNode, GuestReport } from '#src/api/types/guest-results.ts';
import { nearest } from '#src/base/suggest.ts';
import { commonCpuRemedy, lacksFeatures } from '#src/conditions/cpu-text.ts';
import { compareHosts } from './comparison.ts';
import { connectionFault } from './connection.ts';
import { error, nameConflicts, warning } from './findings.ts';
import { asWarning } from './unverified.ts';

/** The guests of one node, or `problem` if it did not respond. */
export interface NodeGuests extends HostGuests, Pick<NodeFits, 'absence'> {
  readonly node: string;
}

export interface NodeFits extends Partial<HostFits> {
  readonly node: string;
  /** Why the node did not respond; empty if it did. */
  readonly problem: string;
  /** Set if the problem is with the node or its daemon, and not with its libvirt. */
  readonly absence?: string;
}

/** Returns the authoritative definition: from the node that runs the guest, or else the first node that has one. */
export function definedBy(name: string, hosts: readonly NodeGuests[]): HostGuest | undefined {
  const all = hosts.flatMap(({ guests }) => guests.filter((guest) => guest.name === name));
  return all.find(({ state }) => state !== 'off') ?? all[0];
}

/** A reason why the guest cannot migrate live between two nodes. */
export interface RouteFault extends Readonly<Record<'from' | 'to' | 'cause' | 'fix', string>> {
  readonly isCpu?: boolean;
  /** The fault is only a warning. */
  readonly isTolerated?: boolean;
}

/** What the cluster knows about the guest. A new guest has only `conflicts`. */
export interface ClusterFacts {
  /** The cluster's own definition, which applies if no libvirt that responded has the guest. */
  readonly stored?: HostGuest | undefined;
  readonly isMigrating?: boolean;
  /** The nodes that the guest's failover domain allows. A fault of any other node is a warning. */
  readonly eligible?: readonly string[];
  /** An operator has stopped or disabled the guest, so its faults are warnings. */
  readonly isTurnedOff?: boolean;
  /** The other users of the guest's disks. */
  readonly conflicts?: readonly GuestFinding[];
  readonly faults?: readonly RouteFault[];
}

export function verdictOn(
  name: string,
  service: string | null,
  hosts: readonly NodeGuests[],
  fits: readonly NodeFits[],
  {
    stored,
    isMigrating = false,
    eligible,
    isTurnedOff = false,
    conflicts = [],
    faults = [],
  }: ClusterFacts = {},
): GuestReport {
  const known = hosts.flatMap(({ node, guests }) =>
    guests.filter((guest) => guest.name === name).map((guest) => ({ node, ...guest })),
  );
  const definition = definedBy(name, hosts) ?? stored;
  const reference = known.find((one) => one.uuid === definition?.uuid && one.state === definition.state);
  // If no node has the guest, only the nodes that did not respond can be reported.
  const reportable = fits.filter((fit) => definition !== undefined || problemOf(fit, hosts) !== '');
  const routes = [...faults, ...testedRoutes(name, fits, reference?.node), ...cpuFaults(name, fits)];
  const nodes = reportable.map((fit): GuestNode => {
    const own = nodeFindings(name, reference?.node, definition, fit, hosts, fits);
    const errors = own.filter(({ severity }) => severity === 'error');
    const migration = routes.filter(({ to }) => to === fit.node).map((one) => routeFinding(name, one, known));
    const isNeeded = !isTurnedOff && eligible?.includes(fit.node) !== false;
    const all = [...own.map((one) => (isNeeded || one.unknown ? one : asWarning(one))), ...migration];
    const { trial, omitted } = fitOf(name, fit) ?? {};
    return {
      node: fit.node,
      starts: errors.every(({ stops }) => stops !== 'start'),
      migrates: errors.length + migration.length === 0,
      findings: all.filter(({ text }, index) => all.findIndex((one) => one.text === text) === index),
      ...(trial && { trial }),
      ...(omitted && { omitted }),
    };
  });
  const general = [
    ...conflicts,
    ...(definition === undefined
      ? [unknownGuest(name, hosts)]
      : guestFindings(name, known, definition, isMigrating, fits)),
  ];
  const isIdle = isTurnedOff && known.every(({ state, autostart }) => state === 'off' && !autostart);
  return {
    name,
    uuid: definition?.uuid ?? '',
    service,
    on: known.map(({ node, state, autostart }) => ({ node, state, autostart })),
    nodes,
    findings: isIdle ? general.map(asWarning) : general,
    ...(isOnNfs4(name, fits) && { waitsForLease: true }),
  };
}

function fitOf(name: string, fits: NodeFits | undefined): GuestFit | undefined {
  return fits?.guests?.find((one) => one.name === name);
}

function isOnNfs4(name: string, fits: readonly NodeFits[]): boolean {
  const disks = fits.flatMap(({ guests }) => guests?.find((one) => one.name === name)?.disks ?? []);
  return disks.some(({ identity }) => identity.startsWith('nfs4 '));
}

/** Adds the faults of each host to the report about a new guest. They do not prevent adding it. */
export function withHostWarnings(report: GuestReport, hosts: readonly NodeGuests[]): GuestReport {
  const warnings = hosts.flatMap(({ node, host = [] }) =>
    host.map((one): GuestFinding => ({ ...one, severity: 'warning', node, text: `${node}: ${one.text}` })),
  );
  return { ...report, findings: [...report.findings, ...warnings] };
}

/** `name` may be that of a service (`vm:web0`). */
function unknownGuest(name: string, hosts: readonly NodeGuests[]): GuestFinding {
  const names = hosts.flatMap(({ guests }) => guests.map((guest) => guest.name));
  const bare = name.replace(/^\w+:/, '');
  const meant = names.includes(bare) ? bare : nearest(bare, names);
  const silent = hosts.filter(({ problem }) => problem !== '').map(({ node }) => node);
  if (silent.length === hosts.length)
    return error(
      `cannot look up guest ${name} on any node: ${hosts.map(({ node, problem }) => `${node}: ${problem}`).join('; ')}`,
      'verify that libvirt is running, and retry',
    );
  const where =
    silent.length === 0
      ? 'on any node'
      : `on the nodes that responded (no response from ${silent.join(', ')})`;
  return error(
    `guest ${name} is not defined in libvirt ${where}${meant === undefined ? '' : `; did you mean ${meant}?`}`,
    'list all guests with picket guest list, or define a new one with virsh define FILE',
  );
}

type Known = HostGuest & { readonly node: string };

function guestFindings(
  name: string,
  known: readonly Known[],
  definition: HostGuest,
  isMigrating: boolean,
  fits: readonly NodeFits[],
): readonly GuestFinding[] {
  const found: GuestFinding[] = [];
  const up = known.filter(({ state }) => state !== 'off').map(({ node }) => node);
  if (up.length > 1 && !isMigrating)
    found.push(
      error(
        `the guest is running on ${up.join(' and ')} at the same time`,
        'stop all copies but one immediately, because they corrupt its disks. Then check its file systems',
      ),
    );
  if (definition.transient && !isMigrating) {
    const text = 'the guest is transient, so its definition is lost when it stops';
    const finding = error(text, `virsh dumpxml --inactive --security-info ${name} | virsh define /dev/stdin`);
    // The cluster has its own copy of a definition that a node checks continuously.
    const isStored = fits.some(({ guests }) => guests?.some((one) => one.name === name && one.isPublished));
    found.push(isStored ? asWarning(finding) : finding);
  }
  for (const { node, autostart } of known)
    if (autostart)
      found.push(
        error(
          `libvirt on ${node} starts the guest automatically at boot, even if it is running elsewhere`,
          `on ${node}: virsh autostart --disable ${name}`,
        ),
      );
  return found;
}

const START_LIBVIRT =
  'run systemctl start libvirtd on that node, and include libvirtd-tcp.socket or libvirtd-tls.socket if migration uses it; with modular daemons, start virtqemud and the sockets of virtproxyd instead';

function nodeFindings(
  name: string,
  reference: string | undefined,
  definition: HostGuest | undefined,
  fit: NodeFits,
  hosts: readonly NodeGuests[],
  fits: readonly NodeFits[],
): readonly GuestFinding[] {
  const { node } = fit;
  const host = hosts.find((one) => one.node === node);
  const silent = problemOf(fit, hosts);
  const isAbsent = (host?.absence ?? fit.absence) !== undefined;
  // Only the check is unavailable. This remains an error, so that `picket guest add` refuses an unchecked guest.
  if (host?.problem === '' && fit.absence === 'no-response')
    return [error(silent, 'see picket status', { code: 'check.unavailable', unknown: true })];
  if (silent !== '') return [error(silent, isAbsent ? `see picket why ${node}` : START_LIBVIRT)];
  const own = fitOf(name, fit);
  const other = host?.guests.find((one) => one.name === name);
  const first = fitOf(
    name,
    fits.find((one) => one.node === reference),
  );
  const isPeer = reference !== undefined && node !== reference;
  const differences = [
    ...nameConflicts(other?.uuid, definition?.uuid),
    ...(isPeer && own && first ? compareHosts(own, first, reference) : []),
  ];
  return [
    ...(own?.findings ?? []),
    ...(own?.disks.filter((disk) => disk.hasNfs3Locks).map(nfs3Warning) ?? []),
    // A node that publishes its findings has already reported the differences that it can prove.
    ...(own?.isPublished === true ? differences.map(asWarning) : differences),
  ];
}

function routeFinding(name: string, fault: RouteFault, known: readonly Known[]): GuestFinding {
  const { from, cause, fix, isCpu, isTolerated } = fault;
  const found = isCpu
    ? error(`the guest cannot migrate live from ${from}, because ${cause}`, commonCpuRemedy(name).text, {
        stops: 'migration',
      })
    : error(cause, fix, { stops: 'migration' });
  // A guest without a fixed model boots on any host.
  const hasModel = known.some(({ node, runningCpu }) => node === from && runningCpu.includes('<model'));
  return isTolerated || (isCpu && !hasModel) ? asWarning(found) : found;
}

/** Includes the nodes on which the guest does not run now. */
function cpuFaults(name: string, fits: readonly NodeFits[]): readonly RouteFault[] {
  const all = fits.map((fit) => ({ node: fit.node, ...fitOf(name, fit) }));
  return all.flatMap(({ node: to, features: target, isPublished: isTolerated = false }) => {
    const offered = target?.host.split(' ');
    return all.flatMap(({ node: from, features }) => {
      const lost = features?.guest.match(/\S+/g)?.filter((one) => offered?.includes(one) === false) ?? [];
      if (from === to || lost.length === 0) return [];
      return { from, to, cause: lacksFeatures(to, lost), fix: '', isCpu: true, isTolerated };
    });
  });
}

/** The faults of the routes from and to `reference` that the nodes have tested on request. */
function testedRoutes(
  name: string,
  fits: readonly NodeFits[],
  reference: string | undefined,
): readonly RouteFault[] {
  return fits.flatMap((fit) =>
    (fitOf(name, fit)?.peers ?? []).flatMap((peer): readonly RouteFault[] => {
      const [from, to] = [fit.node, peer.node];
      if (![from, to, undefined].includes(reference)) return [];
      // Earlier releases add a guest despite a blocked port.
      if (peer.why === '') return peer.blocked ? [{ from, to, ...peer.blocked, isTolerated: true }] : [];
      const { cause, fix } = connectionFault(from, to, peer);
      return [{ from, to, cause, fix: fix.text }];
    }),
  );
}

function nfs3Warning({ target, source }: HostDisk): GuestFinding {
  const text = `disk ${target} is on NFSv3, whose server keeps the locks of a failed host until that host boots again, which can prevent a failover`;
  return warning('start', text, `mount the file system of ${source} with vers=4.1 or later on every host`);
}

/** Returns why a node did not respond, or an empty string. */
function problemOf(fit: NodeFits, hosts: readonly NodeGuests[]): string {
  return fit.problem || hosts.find(({ node }) => node === fit.node)?.problem || '';
}

/** Combines the replies of all hosts to determine where a guest can start and migrate. See also verdict.ts. */
import { commonCpuRemedy, lacksFeatures } from '#src/conditions/cpu-text.ts';
import { legacy } from '#src/conditions/legacy.ts';
import { nearest } from '#src/config/suggest.ts';
import { QUERY_MS } from '#src/libvirt/virsh.ts';
import { connectionRemedy } from './connection.ts';
import {
  asWarning,
  error,
  type GuestFinding,
  type GuestFit,
  type GuestNode,
  type GuestReport,
  type HostDisk,
  type HostFits,
  type HostGuest,
  type HostGuests,
  nameConflicts,
  type SizeDifference,
  warning,
} from './guest-types.ts';
import { cpuText } from './verdict.ts';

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

/** `stored` is the cluster's own definition, which applies if no libvirt that responded has the guest. */
export function judge(
  name: string,
  service: string | null,
  hosts: readonly NodeGuests[],
  fits: readonly NodeFits[],
  stored?: HostGuest,
  isMigrating = false,
): GuestReport {
  const known = hosts.flatMap(({ node, guests }) =>
    guests.filter((guest) => guest.name === name).map((guest) => ({ node, ...guest })),
  );
  const definition = definedBy(name, hosts) ?? stored;
  const reference = known.find((one) => one.uuid === definition?.uuid && one.state === definition.state);
  // If no node has the guest, only the nodes that did not respond can be reported.
  const reportable = fits.filter((fit) => definition !== undefined || problemOf(fit, hosts) !== '');
  const nodes = reportable.map((fit): GuestNode => {
    const ofCpu = asAdvice(
      fit.guests?.find((one) => one.name === name),
      cpuFindings(name, fit.node, fits, known),
    );
    const findings = [...nodeFindings(name, reference?.node, definition, fit, hosts, fits), ...ofCpu];
    const errors = findings.filter(({ severity }) => severity === 'error');
    const starts = errors.every(({ stops }) => stops !== 'start');
    const { trial, omitted } = fit.guests?.find((one) => one.name === name) ?? {};
    return {
      node: fit.node,
      starts,
      migrates: errors.length + ofCpu.length === 0,
      findings,
      ...(trial && { trial }),
      ...(omitted && { omitted }),
    };
  });
  return {
    name,
    uuid: definition?.uuid ?? '',
    service,
    on: known.map(({ node, state, autostart }) => ({ node, state, autostart })),
    nodes,
    findings:
      definition === undefined
        ? [unknownGuest(name, hosts)]
        : guestFindings(name, known, definition, isMigrating, fits),
    ...(isOnNfs4(name, fits) && { waitsForLease: true }),
  };
}

function isOnNfs4(name: string, fits: readonly NodeFits[]): boolean {
  const disks = fits.flatMap(({ guests }) => guests?.find((one) => one.name === name)?.disks ?? []);
  return disks.some(({ identity }) => identity.startsWith('nfs4 '));
}

/** Adds the faults of each host to the report about a new guest. They do not prevent adding it. */
export function withHostWarnings(report: GuestReport, hosts: readonly NodeGuests[]): GuestReport {
  const warnings = hosts.flatMap(({ node, host = [] }) =>
    host.map((one): GuestFinding => ({ ...one, severity: 'warning', text: `${node}: ${one.text}` })),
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
    const finding = error(text, `virsh dumpxml ${name} > FILE; virsh define FILE`);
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
    return [{ ...error(silent, 'see picket status'), unknown: true }];
  if (silent !== '') return [error(silent, isAbsent ? `see picket why ${node}` : START_LIBVIRT)];
  const own = fit.guests?.find((one) => one.name === name);
  const other = host?.guests.find((one) => one.name === name);
  const first = fits.find((one) => one.node === reference)?.guests?.find((one) => one.name === name);
  const compared =
    node === reference || first === undefined || own === undefined ? [] : compare(own, first, reference);
  return [
    ...(own?.findings ?? []),
    ...(own?.disks.filter((disk) => disk.hasNfs3Locks).map(nfs3Warning) ?? []),
    ...asAdvice(own, [...nameConflicts(other?.uuid, definition?.uuid), ...compared]),
    ...(reference === undefined || node === reference
      ? []
      : openConsoles(definition, other, node, reference)),
    ...unreached(name, node, fits, node === reference ? undefined : reference),
  ];
}

/**
 * A comparison of the replies is the only evidence about a new guest. A node that publishes its findings has already
 * compared itself with the cluster's records, which also decide the start.
 */
function asAdvice(own: GuestFit | undefined, compared: readonly GuestFinding[]): readonly GuestFinding[] {
  if (own?.isPublished !== true) return compared;
  return compared.filter(({ text }) => !own.findings.some((one) => one.text === text)).map(asWarning);
}

/** Reports each node from which the guest could not migrate to `node`, even if the guest does not run there now. */
function cpuFindings(
  name: string,
  node: string,
  fits: readonly NodeFits[],
  known: readonly Known[],
): readonly GuestFinding[] {
  const all = new Map(fits.map((fit) => [fit.node, fit.guests?.find((one) => one.name === name)?.features]));
  const offered = all.get(node)?.host.split(' ');
  if (offered === undefined) return [];
  return [...all].flatMap(([from, features]) => {
    const lost = features?.guest.match(/\S+/g)?.filter((one) => !offered.includes(one)) ?? [];
    if (from === node || lost.length === 0) return [];
    const text = cpuText(from, lacksFeatures(node, lost));
    // A guest without a fixed model boots on any host, so `picket guest add` accepts it.
    const hasModel = known.some((one) => one.node === from && one.runningCpu.includes('<model'));
    const fix = commonCpuRemedy(name).text;
    return hasModel ? error(text, fix, 'migration') : warning('migration', text, fix);
  });
}

function nfs3Warning({ target, source }: HostDisk): GuestFinding {
  const text = `disk ${target} is on NFSv3, whose server keeps the locks of a failed host until that host boots again, which can prevent a failover`;
  return warning('start', text, `mount the file system of ${source} with vers=4.1 or later on every host`);
}

/** Returns why a node did not respond, or an empty string. */
function problemOf(fit: NodeFits, hosts: readonly NodeGuests[]): string {
  return fit.problem || hosts.find(({ node }) => node === fit.node)?.problem || '';
}

/** Definitions are copied without passwords, so a host that lacks one would run the guest with an open console. */
function openConsoles(
  definition: HostGuest | undefined,
  own: HostGuest | undefined,
  node: string,
  reference: string,
): readonly GuestFinding[] {
  if (own !== undefined && own.guarded === undefined) return [];
  const open = (definition?.guarded ?? []).filter((kind) => own?.guarded?.includes(kind) !== true);
  const name = definition?.name ?? '';
  return open.map((kind) => ({
    severity: 'warning',
    stops: 'start',
    text: `on this node, the guest's ${kind} console would have no password, unlike on ${reference}`,
    fix: `on ${reference}: virsh dumpxml --inactive --security-info ${name} | ssh ${node} virsh define /dev/stdin`,
  }));
}

/** Compares the guest's disks and the CPU on two hosts. */
function compare(own: GuestFit, first: GuestFit, reference: string | undefined): readonly GuestFinding[] {
  const found: GuestFinding[] = [];
  for (const disk of own.disks) {
    const same = first.disks.find(({ target }) => target === disk.target);
    if (same !== undefined) found.push(...compareDisks(disk, same, reference));
  }
  const hasFeatures = own.features !== undefined && first.features !== undefined;
  if (!hasFeatures && own.cpu !== first.cpu && own.cpu !== '' && first.cpu !== '')
    found.push({
      severity: 'warning',
      stops: 'migration',
      text: `this host's CPU is ${own.cpu}, but ${reference} has ${first.cpu}`,
      fix: 'give the guest a CPU model that both hosts support (mode="custom"), or live migration may fail',
    });
  return found;
}

/** The cluster's records have no sizes, so only a comparison of the replies finds these faults. */
export function sizeDifferences(
  { name: guest, on }: GuestReport,
  fits: readonly NodeFits[],
): readonly SizeDifference[] {
  const reference = (on.find(({ state }) => state !== 'off') ?? on[0])?.node;
  const all = fits.flatMap(({ node, guests }) =>
    (guests?.find(({ name }) => name === guest)?.disks ?? []).map((disk) => ({ ...disk, node })),
  );
  return all.flatMap((own): readonly SizeDifference[] => {
    const first = all.find(({ node, target }) => node === reference && target === own.target);
    if (first === undefined || own.size === first.size) return [];
    return compareDisks(own, first, reference)
      .filter(({ severity }) => severity === 'error')
      .map(({ text }) => ({ guest, text, disks: [own, first] }));
  });
}

function compareDisks(
  own: HostDisk,
  first: HostDisk,
  reference: string | undefined,
): readonly GuestFinding[] {
  const what = `disk ${own.target} (${own.source})`;
  const fix = `connect this host to the disk that ${reference} uses, or move the data to DRBD or shared storage`;
  if (own.identity !== '' && first.identity !== '' && own.identity !== first.identity)
    return [
      error(
        `${what} is not the same disk as on ${reference}: ${own.identity} instead of ${first.identity}`,
        fix,
      ),
    ];
  // An image can grow between the checks of the two hosts.
  if (own.identity === first.identity && own.identity.endsWith(` ${own.source}`)) return [];
  if (own.size !== first.size && own.size > 0 && first.size > 0)
    return [
      error(
        `${what} is not the same disk as on ${reference}: ${own.size} bytes instead of ${first.size}`,
        fix,
      ),
    ];
  if (own.identity !== '' || own.size === 0) return [];
  const text = `cannot verify that ${what} is the same disk as on ${reference}`;
  return [warning('start', text, 'verify this manually')];
}

/** Reports nodes that cannot reach libvirt on `node`. A migration's source must connect to its target. */
function unreached(
  guest: string,
  node: string,
  fits: readonly NodeFits[],
  reference: string | undefined,
): readonly GuestFinding[] {
  return fits
    .filter((one) => one.node !== node && (reference === undefined || one.node === reference))
    .flatMap((one): readonly GuestFinding[] => {
      const own = one.guests?.find(({ name }) => name === guest);
      const peer = own?.peers.find((each) => each.node === node);
      if (peer === undefined || peer.why === '') return [];
      // A timeout does not indicate an SSH key problem, because a bad key is refused immediately.
      if (peer.timedOut ?? legacy.isLibvirtTimeout(peer.why)) {
        const silent = `libvirt on ${node} did not respond to ${one.node} within ${QUERY_MS / 1_000} s (${peer.uri})`;
        return [error(silent, `on ${one.node}: ${query(peer.uri)}`, 'migration')];
      }
      const text = `${one.node} cannot reach libvirt on ${node} (${peer.uri}): ${peer.why}`;
      return [error(text, connectionRemedy(one.node, peer).text, 'migration')];
    });
}

function query(uri: string): string {
  return `virsh -c '${uri}' uri`;
}

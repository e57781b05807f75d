/** Decides from all hosts' answers which can run a guest and take it from each other, as no host can alone. Pure. */
import { legacy } from '#src/conditions/legacy.ts';
import { nearest } from '#src/config/suggest.ts';
import { QUERY_MS } from '#src/libvirt/virsh.ts';
import {
  error,
  type Finding,
  type GuestFit,
  type GuestNode,
  type GuestReport,
  type HostDisk,
  type HostFits,
  type HostGuest,
  type HostGuests,
  warning,
} from './guest-types.ts';

/** The guests of one node; `problem` instead when it did not answer. */
export interface NodeGuests extends HostGuests {
  readonly node: string;
}

export interface NodeFits extends Partial<HostFits> {
  readonly node: string;
  /** Why the node did not answer; empty when it did. */
  readonly problem: string;
}

/** The definition that counts: that of the node where the guest runs, else of the first node that knows it. */
export function definedBy(name: string, hosts: readonly NodeGuests[]): HostGuest | undefined {
  const all = hosts.flatMap(({ guests }) => guests.filter((guest) => guest.name === name));
  return all.find(({ state }) => state !== 'off') ?? all[0];
}

export function judge(
  name: string,
  service: string | null,
  hosts: readonly NodeGuests[],
  fits: readonly NodeFits[],
): GuestReport {
  const known = hosts.flatMap(({ node, guests }) =>
    guests.filter((guest) => guest.name === name).map((guest) => ({ node, ...guest })),
  );
  const definition = definedBy(name, hosts);
  const reference = known.find((one) => one.uuid === definition?.uuid && one.state === definition.state);
  // For a guest that no node knows, only the nodes that did not answer can be reported.
  const told = fits.filter((fit) => definition !== undefined || silence(fit, hosts) !== '');
  const nodes = told.map((fit): GuestNode => {
    const findings = nodeFindings(name, reference?.node, definition, fit, hosts, fits);
    const errors = findings.filter(({ severity }) => severity === 'error');
    const starts = errors.every(({ stops }) => stops !== 'start');
    return { node: fit.node, starts, migrates: errors.length === 0, findings };
  });
  return {
    name,
    uuid: definition?.uuid ?? '',
    service,
    on: known.map(({ node, state, autostart }) => ({ node, state, autostart })),
    nodes,
    findings: definition === undefined ? [unknownGuest(name, hosts)] : guestFindings(name, known, definition),
  };
}

/** `name` may be that of a service (`vm:web0`). */
function unknownGuest(name: string, hosts: readonly NodeGuests[]): Finding {
  const names = hosts.flatMap(({ guests }) => guests.map((guest) => guest.name));
  const bare = name.replace(/^\w+:/, '');
  const meant = names.includes(bare) ? bare : nearest(bare, names);
  const silent = hosts.filter(({ problem }) => problem !== '').map(({ node }) => node);
  const where = silent.length === 0 ? 'on any node' : `(${silent.join(', ')} did not answer)`;
  return error(
    `libvirt knows no guest ${name} ${where}${meant === undefined ? '' : `: did you mean ${meant}?`}`,
    'picket guest list shows all of them; virsh define FILE makes a new one known',
  );
}

type Known = HostGuest & { readonly node: string };

function guestFindings(name: string, known: readonly Known[], definition: HostGuest): readonly Finding[] {
  const found: Finding[] = [];
  const up = known.filter(({ state }) => state !== 'off').map(({ node }) => node);
  if (up.length > 1)
    found.push(
      error(
        `it runs on ${up.join(' and ')} at once`,
        'stop all but one now: two copies destroy its disks; then check its file systems',
      ),
    );
  if (definition.transient)
    found.push(
      error(
        'it is transient: its definition is gone when it ends',
        `virsh dumpxml ${name} > FILE; virsh define FILE`,
      ),
    );
  for (const { node, autostart } of known)
    if (autostart)
      found.push(
        error(
          `libvirt of ${node} starts it by itself when the host boots, perhaps for the second time`,
          `on ${node}: virsh autostart --disable ${name}`,
        ),
      );
  return found;
}

function nodeFindings(
  name: string,
  reference: string | undefined,
  definition: HostGuest | undefined,
  fit: NodeFits,
  hosts: readonly NodeGuests[],
  fits: readonly NodeFits[],
): readonly Finding[] {
  const { node } = fit;
  const host = hosts.find((one) => one.node === node);
  const silent = silence(fit, hosts);
  if (silent !== '') return [error(silent, 'start libvirtd there: systemctl start libvirtd')];
  const own = fit.guests?.find((one) => one.name === name);
  const other = host?.guests.find((one) => one.name === name);
  const twin =
    other === undefined || definition === undefined || other.uuid === definition.uuid
      ? []
      : [
          error(
            `another guest there has its name (${other.uuid}; the other one is ${definition.uuid})`,
            `rename or undefine one of them: virsh domrename, virsh undefine`,
          ),
        ];
  const first = fits.find((one) => one.node === reference)?.guests?.find((one) => one.name === name);
  const compared =
    node === reference || first === undefined || own === undefined ? [] : compare(own, first, reference);
  return [
    ...(own?.findings ?? []),
    ...twin,
    ...compared,
    ...(reference === undefined || node === reference
      ? []
      : openConsoles(definition, other, node, reference)),
    ...unreached(name, node, fits, node === reference ? undefined : reference),
  ];
}

/** Why a node did not answer; empty when it did. */
function silence(fit: NodeFits, hosts: readonly NodeGuests[]): string {
  return fit.problem || hosts.find(({ node }) => node === fit.node)?.problem || '';
}

/** Definitions travel without passwords, so a host that lacks one would run the guest with an open console. */
function openConsoles(
  definition: HostGuest | undefined,
  own: HostGuest | undefined,
  node: string,
  reference: string,
): readonly Finding[] {
  if (own !== undefined && own.guarded === undefined) return [];
  const open = (definition?.guarded ?? []).filter((kind) => own?.guarded?.includes(kind) !== true);
  const name = definition?.name ?? '';
  return open.map((kind) => ({
    severity: 'warning',
    stops: 'start',
    text: `started here, its ${kind} console has no password, unlike on ${reference}`,
    fix: `on ${reference}: virsh dumpxml --inactive --security-info ${name} | ssh ${node} virsh define /dev/stdin`,
  }));
}

/** Compares two hosts that both have all the guest asks for. */
function compare(own: GuestFit, first: GuestFit, reference: string | undefined): readonly Finding[] {
  const found: Finding[] = [];
  for (const disk of own.disks) {
    const same = first.disks.find(({ target }) => target === disk.target);
    if (same !== undefined) found.push(...compareDisks(disk, same, reference));
  }
  if (own.cpu !== first.cpu && own.cpu !== '' && first.cpu !== '')
    found.push({
      severity: 'warning',
      stops: 'migration',
      text: `this host's CPU is ${own.cpu}, that of ${reference} ${first.cpu}`,
      fix: 'give the guest a CPU model that both have (mode="custom"), or it may not migrate live',
    });
  return found;
}

function compareDisks(own: HostDisk, first: HostDisk, reference: string | undefined): readonly Finding[] {
  const what = `disk ${own.target} (${own.source})`;
  const fix = `give both hosts the same disk under that path: ${reference} has the one in use`;
  if (own.identity !== '' && first.identity !== '' && own.identity !== first.identity)
    return [
      error(`${what} is another disk than on ${reference}: ${own.identity}, not ${first.identity}`, fix),
    ];
  if (own.size !== first.size && own.size > 0 && first.size > 0)
    return [error(`${what} has ${own.size} bytes, and ${first.size} on ${reference}: another disk`, fix)];
  if (own.identity !== '' || own.size === 0) return [];
  const text = `${what}: whether it is the same disk as on ${reference} can't be seen`;
  return [warning('start', text, 'make sure that it is')];
}

/** Reports nodes that can't reach libvirt of `node`: a migration needs a connection of its source to its target. */
function unreached(
  guest: string,
  node: string,
  fits: readonly NodeFits[],
  reference: string | undefined,
): readonly Finding[] {
  return fits
    .filter((one) => one.node !== node && (reference === undefined || one.node === reference))
    .flatMap((one): readonly Finding[] => {
      const own = one.guests?.find(({ name }) => name === guest);
      const peer = own?.peers.find((each) => each.node === node);
      if (peer === undefined || peer.why === '') return [];
      // A timeout is not a problem of SSH keys, which are refused immediately.
      if (peer.timedOut ?? legacy.isLibvirtTimeout(peer.why)) {
        const silent = `libvirt of ${node} did not answer ${one.node} within ${QUERY_MS / 1_000} s (${peer.uri})`;
        return [error(silent, `on ${one.node}: ${query(peer.uri)}`, 'migration')];
      }
      const text = `${one.node} can't reach libvirt of ${node} (${peer.uri}): ${peer.why}`;
      return [error(text, wayTo(one.node, peer.uri), 'migration')];
    });
}

function query(uri: string): string {
  return `virsh -c '${uri}' uri`;
}

function wayTo(from: string, uri: string): string {
  const works = `${query(uri)} must work there as root, without a question`;
  const host = /^[a-z]+\+ssh:\/\/(?:[^@/]*@)?([^/]+)/.exec(uri)?.[1];
  return host === undefined ? `on ${from}: ${works}` : `on ${from} as root: ssh-copy-id ${host}; ${works}`;
}

/** Checks whether this host has the disks, files, networks and memory that a guest needs. */
import type { FitQuestion, GuestFinding } from '#src/api/types/guest-checks.ts';
import { find, readTree, type XmlNode } from '#src/base/xml/tree.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { type DomainDefinition, parseDomain } from '#src/libvirt/domain-xml.ts';
import {
  attributeOf,
  domainInterfaces,
  interfaceOfNetwork,
  isOpenVswitch,
} from '#src/libvirt/guest-interfaces.ts';
import { hostUri, isXenHost } from '#src/libvirt/host-uri.ts';
import { runScript } from '#src/libvirt/shell.ts';
import { QUERY_MS, type Virsh } from '#src/libvirt/virsh.ts';
import { xenMemory } from '#src/libvirt/xl.ts';
import { isLibvirtState } from '#src/preflight/guests/firmware-state.ts';
import type { AskPorts } from '../ask-host.ts';
import { missingMounts } from '../mounts.ts';
import { inspectPaths } from '../paths.ts';
import { isHostPath, type Provided } from '../provided.ts';
import { inspectBackingFiles } from './backing-files.ts';
import { configuredRoutes } from './connection.ts';
import { accessFindings } from './disk-access.ts';
import { type DisksHere, disksHere, type HostPorts } from './disk-check.ts';
import { error, warning } from './findings.ts';
import { stateFindings } from './host-bound-state.ts';
import { readOnlyPaths } from './host-obstacles.ts';
import { type Inspected, inspectResources } from './host-resources.ts';
import { HOW_TO_EDIT } from './trial-errors.ts';
import { unverified } from './unverified.ts';

export interface StandbyFit extends Pick<DisksHere, 'disks' | 'writable'> {
  readonly findings: readonly GuestFinding[];
  /** Paths that must exist for the guest to start. */
  readonly required: readonly string[];
  /** The image files and directories to which the guest writes, with symbolic links resolved. */
  readonly written: readonly string[];
  /** Further paths that indicate a change of the host when they appear or disappear. */
  readonly indicators: readonly string[];
  /** What the checks had to skip, as noun phrases. Status shows them as not tested, without a warning. */
  readonly omitted: readonly string[];
}

/**
 * Finds problems that would prevent the guest from moving to this host, or make it lose state. The machine, the CPU and
 * the device models are left to `trialStart`. Never rejects.
 */
export async function standbyFit(
  ports: HostPorts,
  virsh: Virsh,
  definition: string,
  provided: Provided,
  node?: string,
): Promise<StandbyFit | undefined> {
  const whole = parseDomain(definition);
  if (whole === undefined) return undefined;
  const domain = withoutProvided(whole, provided);
  const { findings, disks, writable, written, paths, omitted } = await fitOf(
    ports,
    virsh,
    domain,
    { definition, drbd: [] },
    provided,
    node,
  );
  const isPath = (path: string): boolean => path.startsWith('/');
  const required = [
    ...disks.map(({ source }) => source),
    ...[...domain.files, ...domain.hostPaths].map(({ path }) => path).filter((path) => !isLibvirtState(path)),
    ...domain.networks.flatMap(({ kind, source }) =>
      kind === 'bridge' || kind === 'direct' ? [`/sys/class/net/${source}`] : [],
    ),
    domain.emulator ?? '',
    ...paths,
  ];
  // libvirt keeps files for each active network and for each secret.
  const indicators = [
    ...domain.networks.flatMap(({ kind, source }) =>
      kind === 'network' ? [`/run/libvirt/network/${source}.xml`] : [],
    ),
    ...domain.secrets.flatMap((secret) =>
      ['xml', 'base64'].map((type) => `/etc/libvirt/secrets/${secret}.${type}`),
    ),
  ];
  return { findings, disks, required: required.filter(isPath), written, indicators, writable, omitted };
}

function withoutProvided(domain: DomainDefinition, provided: Provided): DomainDefinition {
  if (provided === 'anything') return { ...domain, disks: [], files: [], hostPaths: [], networks: [] };
  const { directories, volumes } = provided;
  const isOwn = (path: string): boolean => isHostPath(path, provided);
  return {
    ...domain,
    // The path of a pool's volume is unknown while the pool's storage is not active.
    disks: domain.disks.filter(
      ({ kind, source, optional }) =>
        !optional && (kind === 'volume' ? directories.length + volumes.length === 0 : isOwn(source)),
    ),
    files: domain.files.filter(({ path }) => isOwn(path)),
    hostPaths: domain.hostPaths.filter(({ path }) => isOwn(path)),
  };
}

/** What `withoutProvided` removes, except for volumes and file systems, whose own resources have host checks. */
function skippedParts(domain: DomainDefinition, provided: Provided): readonly string[] {
  if (provided === 'anything') return ['the disks, files and networks that a preceding resource may provide'];
  const { disks } = withoutProvided(domain, provided);
  return domain.disks
    .filter((disk) => disk.kind === 'volume' && !disk.optional && !disks.includes(disk))
    .map(({ source }) => `storage pool ${source.split('/')[0]}`);
}

export type Peers = FitQuestion['guests'][number]['peers'];

/**
 * Returns a function that lists each node's migration URIs for a guest's attributes. Nodes are assumed to run
 * the same hypervisor as this host, unless the attributes specify one.
 */
export async function findPeers(
  { files }: Pick<HostPorts, 'files'>,
  config: ClusterConfig,
): Promise<(attributes: Readonly<Record<string, string>>) => Peers> {
  const here = await hostUri(files);
  return (attributes) =>
    config.nodes.map((node) => {
      const routes = configuredRoutes(config, here, attributes, node);
      const [uri = '', ...fallbacks] = routes.map((route) => route.uri);
      return { node: node.name, uri, fallbacks, streams: routes.map(({ data = '' }) => data) };
    });
}

/** The direct checks of what a stand-in replaces or omits. */
export async function fitOf(
  ports: HostPorts,
  virsh: Virsh,
  domain: DomainDefinition,
  { definition, drbd, volumes = [] }: Pick<FitQuestion['guests'][number], 'definition' | 'drbd' | 'volumes'>,
  provided: Provided,
  node: string | undefined,
): Promise<DisksHere & Inspected & Pick<StandbyFit, 'written' | 'omitted'>> {
  const { disks, findings, writable } = await disksHere(ports, virsh, domain, drbd, volumes, node);
  const tree = readTree(definition);
  const backing = await inspectBackingFiles(ports, tree, disks, (path) => isHostPath(path, provided));
  const resources = await inspectResources(ports, tree, provided);
  const use = await inspectUse(ports, withoutProvided(domain, provided), tree, disks, backing.paths);
  const all = [
    ...findings,
    ...backing.findings,
    ...use.findings,
    ...(await fileFindings(ports, domain)),
    ...(await hostPathFindings(ports, domain)),
    ...resources.findings,
    ...(await stateFindings(ports, virsh, domain)),
    ...(await networkFindings(ports, virsh, domain)),
    ...(await memoryFindings(ports, domain)),
    ...[...new Set(domain.tied)].map((text) =>
      warning(
        'migration',
        text,
        'the guest can be stopped and started on another host, but not migrated live',
      ),
    ),
  ];
  const paths = [...backing.paths, ...resources.paths];
  const omitted = [
    ...skippedParts(parseDomain(definition) ?? domain, provided),
    ...(await unmonitoredNetworks(definition, virsh)).map((name) => `the traffic through ${name}`),
    ...backing.omitted,
  ];
  const images = [...disks.map(({ source }) => source), ...backing.paths];
  const explained = await withMissingMounts(ports, withoutProvided(domain, provided), images, all);
  return { findings: explained, disks, writable, written: use.written, paths, omitted };
}

/** Checks that the guest could read and write its files. */
async function inspectUse(
  ports: HostPorts,
  domain: DomainDefinition,
  tree: XmlNode | undefined,
  found: DisksHere['disks'],
  backing: readonly string[],
): Promise<Pick<StandbyFit, 'findings' | 'written'>> {
  const disks = domain.disks.flatMap(({ target, device, readonly }) => {
    // A disk of size 0 is absent, is not a path, or is on storage that hangs.
    const path = found.find((one) => one.target === target && one.size > 0)?.source;
    return path === undefined ? [] : [[path, !readonly && device !== 'cdrom'] as const];
  });
  const given = [
    ...disks.flatMap(([path, writes]) => (writes && !path.startsWith('/dev/') ? path : [])),
    ...domain.hostPaths.flatMap(({ path, isWritten }) => (isWritten ? path : [])),
  ];
  const script = { script: 'realpath -m -- "$@"', args: given, timeout: QUERY_MS };
  const resolved = given.length === 0 ? '' : await runScript(ports.commands, script);
  if (resolved instanceof Error)
    return { findings: [unverified("the paths of the guest's files", resolved.message)], written: [] };
  const written = resolved.match(/^\/.*/gm) ?? [];
  const readOnly = await readOnlyPaths(ports.files, written);
  if (readOnly.some(({ unknown }) => !unknown)) return { findings: readOnly, written };
  const files = new Map([...backing.map((path) => [path, false] as const), ...disks]);
  return { findings: [...readOnly, ...(await accessFindings(ports, tree, files))], written };
}

async function fileFindings(
  { files }: HostPorts,
  domain: DomainDefinition,
): Promise<readonly GuestFinding[]> {
  const there = await Promise.all(domain.files.map(({ path }) => files.stat(path).catch(() => undefined)));
  return domain.files
    .filter(({ path }, index) => there[index] === undefined && !isLibvirtState(path))
    .map(({ what, path }) =>
      what === 'nvram'
        ? warning(
            'start',
            `${path} (nvram) does not exist, so the guest would start with empty NVRAM`,
            COPY_FIX,
          )
        : error(`${path} (${what}) does not exist`, COPY_FIX, { subject: path }),
    );
}

const COPY_FIX = 'copy the file to that host, or keep it on shared storage';

async function hostPathFindings(
  { files }: HostPorts,
  domain: DomainDefinition,
): Promise<readonly GuestFinding[]> {
  const there = await Promise.all(
    domain.hostPaths.map(({ path }) => files.stat(path).catch(() => undefined)),
  );
  const fix = `provide it on this host, or remove it from the guest ${HOW_TO_EDIT}`;
  return domain.hostPaths
    .filter((_, index) => there[index] === undefined)
    .map(({ what, path }) => error(`${what} does not exist`, fix, { subject: path }));
}

async function networkFindings(
  { files }: HostPorts,
  virsh: Virsh,
  { networks }: DomainDefinition,
): Promise<readonly GuestFinding[]> {
  const found = new Map<string, GuestFinding>();
  for (const { kind, source } of networks) {
    if (kind === 'network') {
      const active = await virsh(['net-list', '--name']);
      const isActive = active.kind === 'done' && active.stdout.split('\n').includes(source);
      const fix = `define the network if necessary, and run on this host: virsh net-start ${source}; virsh net-autostart ${source}`;
      if (!isActive)
        found.set(
          source,
          error(`libvirt network ${source} is not active on this host`, fix, { subject: source }),
        );
    } else if (kind !== 'other') {
      const there = await files.stat(`/sys/class/net/${source}`).catch(() => undefined);
      const what = kind === 'bridge' ? 'bridge' : 'interface';
      const fix = `create ${what} ${source} on this host, as on the other nodes`;
      if (there === undefined)
        found.set(source, error(`${what} ${source} does not exist`, fix, { subject: source }));
    }
  }
  return [...found.values()];
}

async function memoryFindings(
  ports: HostPorts,
  { memoryKiB }: DomainDefinition,
): Promise<readonly GuestFinding[]> {
  const isXen = await isXenHost(ports.files);
  const total = isXen ? (await xenMemory(ports.commands))?.totalKiB : await memoryOfHost(ports);
  if (total === undefined || total > memoryKiB) return [];
  const text = `the guest needs ${mebi(memoryKiB)} MiB, but this host has only ${mebi(total)} MiB`;
  return [error(text, "reduce the guest's memory, or add memory to this host")];
}

async function memoryOfHost({ files }: HostPorts): Promise<number | undefined> {
  const bytes = await files.read('/proc/meminfo').catch(() => undefined);
  const total = /^MemTotal:\s+(\d+) kB$/m.exec(new TextDecoder().decode(bytes))?.[1];
  return total === undefined ? undefined : Number(total);
}

function mebi(kib: number): number {
  return Math.round(kib / 1024);
}

/**
 * Replaces the findings about a guest's files with their common cause, if that is a missing mount. `images` lists the
 * paths of the disks and their backing files. Never rejects.
 */
export async function withMissingMounts(
  ports: AskPorts,
  { files, hostPaths }: Pick<DomainDefinition, 'files' | 'hostPaths'>,
  images: readonly string[],
  findings: readonly GuestFinding[],
): Promise<readonly GuestFinding[]> {
  const isAbout = ({ severity, subject }: GuestFinding, path: string): boolean =>
    severity === 'error' && subject === path;
  const faulty = [...images, ...[...files, ...hostPaths].map(({ path }) => path)].filter((path) =>
    findings.some((finding) => isAbout(finding, path)),
  );
  // A shared directory that is itself the mount point exists without the mount, but is empty.
  const shared = hostPaths.flatMap(({ isShared, path }) => (isShared ? `${path.replace(/\/$/, '')}/.` : []));
  // Only a path inside the directory triggers its automount.
  await inspectPaths(ports, shared);
  const missing = [...(await missingMounts(ports, [...faulty, ...shared]))].filter(
    ([path, { point }]) => faulty.includes(path) || path === `${point}/.`,
  );
  const mounts = new Set(missing.map(([, mount]) => mount));
  return [
    ...[...mounts].map(({ message, fix }) => error(message, fix.text, { steps: fix.steps })),
    ...findings.filter((finding) => !missing.some(([path]) => isAbout(finding, path))),
  ];
}

/** The networks whose carrier and traffic Picket cannot check: Open vSwitch, pools of interfaces, NAT and routing. */
export async function unmonitoredNetworks(xml: string, virsh: Virsh): Promise<readonly string[]> {
  const names = find(readTree(xml), 'devices', 'interface')
    .filter(isOpenVswitch)
    .flatMap((nic) => attributeOf(nic, 'source', 'network') ?? attributeOf(nic, 'source', 'bridge') ?? []);
  for (const network of domainInterfaces(xml).networks) {
    const answer = await virsh(['net-dumpxml', '--network', network]);
    if (answer.kind !== 'done') continue;
    const isRouted = /<forward [^>]*mode='(?:nat|route|open)'/.test(answer.stdout);
    if (isRouted || interfaceOfNetwork(answer.stdout) === undefined) names.push(network);
  }
  return [...new Set(names)];
}

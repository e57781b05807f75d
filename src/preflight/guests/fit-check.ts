/** Implements `guests-fit-here`, a read-only check of whether this host can run guests that are defined elsewhere. */
import type { ClusterConfig } from '#src/config/model.ts';
import { find, readTree, textAt, type XmlNode } from '#src/config/xml/tree.ts';
import { type DomainDefinition, parseDomain } from '#src/libvirt/domain-xml.ts';
import { hostUri, isXenHost } from '#src/libvirt/host-uri.ts';
import { type Virsh, type VirshPorts, virshAt } from '#src/libvirt/virsh.ts';
import { xenMemory } from '#src/libvirt/xl.ts';
import { isLibvirtState } from '#src/preflight/guests/firmware-state.ts';
import { type ConnectionTest, migrationUris, testConnection } from './connection.ts';
import { type DisksHere, disksHere, type HostPorts, isOn } from './disk-check.ts';
import {
  error,
  type FitQuestion,
  type GuestFinding,
  type GuestFit,
  type HostFits,
  warning,
} from './guest-types.ts';
import { stateFindings } from './host-bound-state.ts';

/** `node` is this node, which is excluded from the connection test. Never rejects. */
export async function fitsHere(
  ports: HostPorts & VirshPorts,
  { guests }: FitQuestion,
  node: string,
): Promise<HostFits> {
  const virsh = virshAt(ports, await hostUri(ports.files));
  const reached = new Map<string, Promise<ConnectionTest>>();
  const others = guests.flatMap(({ peers }) => peers).filter((peer) => peer.node !== node);
  for (const { uri } of others) if (!reached.has(uri)) reached.set(uri, testConnection(ports, uri));
  const fits: GuestFit[] = [];
  for (const guest of guests) {
    const domain = parseDomain(guest.definition);
    if (domain === undefined) continue;
    const peers = await Promise.all(
      guest.peers
        .filter((peer) => peer.node !== node)
        .map(async (peer) => ({ ...peer, why: '', ...(await reached.get(peer.uri)) })),
    );
    const { name, findings, disks, cpu } = await fitOf(ports, virsh, domain, guest);
    fits.push({ name, findings, disks, cpu, peers });
  }
  return { guests: fits };
}

/**
 * What exists only where the guest's service runs: its logical volumes (see KeptGuest) and everything below the
 * directories. `anything` means that the service may create any file or interface.
 */
export type Provided =
  | { readonly volumes: readonly string[]; readonly directories: readonly string[] }
  | 'anything';

export interface StandbyFit extends Pick<DisksHere, 'writable'> {
  readonly findings: readonly GuestFinding[];
  /** Paths that must exist for the guest to start. */
  readonly required: readonly string[];
  /** Further paths that indicate a change of the host when they appear or disappear. */
  readonly indicators: readonly string[];
}

/** Finds problems that would prevent the guest from moving to this host, or make it lose state. Never rejects. */
export async function standbyFit(
  ports: HostPorts,
  virsh: Virsh,
  definition: string,
  provided: Provided,
): Promise<StandbyFit | undefined> {
  const whole = parseDomain(definition);
  if (whole === undefined) return undefined;
  const domain = withoutProvided(whole, provided);
  const { findings, disks, writable } = await fitOf(ports, virsh, domain, {
    definition,
    runningCpu: '',
    drbd: [],
    peers: [],
  });
  const isPath = (path: string): boolean => path.startsWith('/');
  const required = [
    ...disks.map(({ source }) => source),
    ...[...domain.files, ...domain.hostPaths].map(({ path }) => path).filter((path) => !isLibvirtState(path)),
    ...domain.networks.flatMap(({ kind, source }) =>
      kind === 'bridge' || kind === 'direct' ? [`/sys/class/net/${source}`] : [],
    ),
    domain.emulator ?? '',
  ];
  // libvirt keeps a file for each active network and for each secret.
  const indicators = [
    ...domain.networks.flatMap(({ kind, source }) =>
      kind === 'network' ? [`/run/libvirt/network/${source}.xml`] : [],
    ),
    ...domain.secrets.map((secret) => `/etc/libvirt/secrets/${secret}.xml`),
  ];
  return { findings, required: required.filter(isPath), indicators, writable };
}

function withoutProvided(domain: DomainDefinition, provided: Provided): DomainDefinition {
  if (provided === 'anything') return { ...domain, disks: [], files: [], hostPaths: [], networks: [] };
  const { directories, volumes } = provided;
  const isOwn = (path: string): boolean =>
    !directories.some((one) => `${path}/`.startsWith(`${one}/`)) && !volumes.some((one) => isOn(one, path));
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

type Peers = FitQuestion['guests'][number]['peers'];

/**
 * Returns a function that lists each node's preferred migration URI for a guest's attributes. Nodes are assumed to run
 * the same hypervisor as this host, unless the attributes specify one.
 */
export async function findPeers(
  { files }: Pick<HostPorts, 'files'>,
  config: ClusterConfig,
): Promise<(attributes: Readonly<Record<string, string>>) => Peers> {
  const here = await hostUri(files);
  return (attributes) =>
    config.nodes.map((node) => ({
      node: node.name,
      uri: migrationUris(config, here, attributes, node)[0] ?? '',
    }));
}

const LATE =
  'retry when the host is less busy, and check for a hang with systemctl status libvirtd (or virtqemud)';

async function fitOf(
  ports: HostPorts,
  virsh: Virsh,
  domain: DomainDefinition,
  { runningCpu, drbd, volumes = [] }: FitQuestion['guests'][number],
): Promise<Omit<GuestFit, 'peers'> & DisksHere> {
  const { disks, findings, writable } = await disksHere(ports, virsh, domain, drbd, volumes);
  const capable = await virsh(['domcapabilities', ...hypervisorArgs(domain, 'emulatorbin')]);
  const capabilities = capable.kind === 'done' ? readTree(capable.stdout) : undefined;
  const all = [
    ...(capable.kind === 'done'
      ? [...capabilityFindings(domain, capabilities), ...(await cpuFindings(virsh, domain, runningCpu))]
      : [
          capable.kind === 'silent' && capable.late
            ? error(capable.message, LATE)
            : machineFinding(domain, capable.message),
        ]),
    ...findings,
    ...(await fileFindings(ports, domain)),
    ...(await hostPathFindings(ports, domain)),
    ...(await stateFindings(virsh, domain)),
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
  return { name: domain.name, findings: all, disks, cpu: hostCpu(capabilities), writable };
}

function hypervisorArgs(
  { type, arch, machine, emulator }: DomainDefinition,
  emulatorOption: string,
): readonly string[] {
  const given = { virttype: type || undefined, arch, machine, [emulatorOption]: emulator };
  return Object.entries(given).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, value]));
}

function machineFinding({ machine }: DomainDefinition, why: string): GuestFinding {
  const message = why.replace(/^invalid argument: /, '');
  // The message may be localized, but it always contains the machine type.
  const isType = /machine/.test(message) || (machine !== undefined && message.includes(machine));
  const fix = isType
    ? `install the same version of QEMU on all nodes, or change the guest's machine type (${machine})`
    : 'install the same virtualization packages on all nodes';
  return error(message, fix);
}

function capabilityFindings(
  domain: DomainDefinition,
  capabilities: XmlNode | undefined,
): readonly GuestFinding[] {
  const found: GuestFinding[] = [];
  const most = Number(find(capabilities, 'vcpu')[0]?.attributes['max'] ?? Number.POSITIVE_INFINITY);
  if (domain.vcpus > most)
    found.push(
      error(
        `the guest has ${domain.vcpus} CPUs, but this host supports at most ${most}`,
        "reduce the guest's CPU count",
      ),
    );
  const { mode, model } = domain.cpu;
  const supported = find(capabilities, 'cpu', 'mode').find(({ attributes }) => attributes['name'] === mode);
  if (mode !== '' && supported !== undefined && supported.attributes['supported'] !== 'yes')
    found.push(error(`CPU mode ${mode} is not supported on this host`, 'choose another <cpu> for the guest'));
  if (mode === 'custom' && model !== '') {
    const known = find(supported, 'model').find(({ text }) => text === model);
    if (known === undefined) found.push(error(`CPU model ${model} is unknown on this host`, CPU_FIX));
    else if (known.attributes['usable'] === 'no' && !hasCustomFeatures(domain))
      found.push(error(`this host cannot provide CPU model ${model}`, CPU_FIX));
  }
  return found;
}

const CPU_FIX = 'choose a CPU model that all nodes support; virsh hypervisor-cpu-baseline computes one';

/** libvirt's `usable` attribute applies only to an unmodified CPU model. */
function hasCustomFeatures({ cpu }: DomainDefinition): boolean {
  return cpu.mode === 'custom' && find(readTree(cpu.xml), 'feature').length > 0;
}

/** A running guest may have CPU features that are not in its definition (`host-model`), so both are compared. */
async function cpuFindings(
  virsh: Virsh,
  domain: DomainDefinition,
  runningCpu: string,
): Promise<readonly GuestFinding[]> {
  const isIncompatible = async (cpu: string): Promise<boolean> => {
    const compared = await virsh(
      ['hypervisor-cpu-compare', ...hypervisorArgs(domain, 'emulator'), '/dev/stdin'],
      cpu,
    );
    return compared.kind !== 'done' && /incompatible/.test(compared.message);
  };
  if (hasCustomFeatures(domain) && (await isIncompatible(domain.cpu.xml)))
    return [
      error(`this host cannot provide CPU model ${domain.cpu.model} with the guest's features`, CPU_FIX),
    ];
  if (!runningCpu.includes('<model') || !(await isIncompatible(runningCpu))) return [];
  const text = 'the running guest uses CPU features that this host lacks';
  return [{ severity: 'error', stops: 'migration', text, fix: CPU_FIX }];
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
        : error(`${path} (${what}) does not exist`, COPY_FIX),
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
  const fix = `provide it on this host, or remove it from the guest with virsh edit ${domain.name}`;
  return domain.hostPaths
    .filter((_, index) => there[index] === undefined)
    .map(({ what }) => error(`${what} does not exist`, fix));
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
      const fix = `virsh net-start ${source}; virsh net-autostart ${source} (define the network first if necessary)`;
      if (!isActive) found.set(source, error(`libvirt network ${source} is not active on this host`, fix));
    } else if (kind !== 'other') {
      const there = await files.stat(`/sys/class/net/${source}`).catch(() => undefined);
      const what = kind === 'bridge' ? 'bridge' : 'interface';
      const fix = `create ${what} ${source} on this host, as on the other nodes`;
      if (there === undefined) found.set(source, error(`${what} ${source} does not exist`, fix));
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

function hostCpu(capabilities: XmlNode | undefined): string {
  const mode = find(capabilities, 'cpu', 'mode').find(
    ({ attributes }) => attributes['name'] === 'host-model',
  );
  return mode === undefined ? '' : `${textAt(mode, 'vendor')} ${textAt(mode, 'model')}`.trim();
}

/** Whether this host could run guests that are defined elsewhere: `guests-fit-here`. Asks, and changes nothing. */
import { driverOf } from '#src/agents/vm/driver.ts';
import { routesTo } from '#src/agents/vm/migrate-command.ts';
import { hypervisorUri, migrationSettings } from '#src/agents/vm/settings.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { type DomainDefinition, parseDomain } from '#src/libvirt/domain-xml.ts';
import { hostUri, isXenHost } from '#src/libvirt/host-uri.ts';
import { type Answer, type Virsh, type VirshPorts, virshAt } from '#src/libvirt/virsh.ts';
import { xenMemory } from '#src/libvirt/xl.ts';
import { find, readTree, textAt, type XmlNode } from '#src/libvirt/xml-tree.ts';
import { isLibvirtState } from '#src/preflight/guests/firmware-state.ts';
import { disksHere, type HostPorts } from './disks-here.ts';
import {
  error,
  type Finding,
  type FitQuestion,
  type GuestFit,
  type HostFits,
  warning,
} from './guest-types.ts';
import { stateFindings } from './host-bound-state.ts';

/** `node`: this node, which needs no connection to itself. Never rejects. */
export async function fitsHere(
  ports: HostPorts & VirshPorts,
  { guests }: FitQuestion,
  node: string,
): Promise<HostFits> {
  const virsh = virshAt(ports, await hostUri(ports.files));
  const reached = new Map<string, Promise<Answer>>();
  const others = guests.flatMap(({ peers }) => peers).filter((peer) => peer.node !== node);
  for (const { uri } of others) if (!reached.has(uri)) reached.set(uri, virshAt(ports, uri)(['uri']));
  const fits: GuestFit[] = [];
  for (const guest of guests) {
    const domain = parseDomain(guest.definition);
    if (domain === undefined) continue;
    const peers = await Promise.all(
      guest.peers
        .filter((peer) => peer.node !== node)
        .map(async (peer) => {
          const answer = await reached.get(peer.uri);
          const why = answer === undefined || answer.kind === 'done' ? '' : answer.words;
          return { ...peer, why, timedOut: answer?.kind === 'silent' && answer.late };
        }),
    );
    fits.push({ ...(await fitOf(ports, virsh, domain, guest)), peers });
  }
  return { guests: fits };
}

/** What would prevent a start of the guest on this host, or make it lose state. Never rejects. */
export async function standbyFindings(
  ports: HostPorts,
  virsh: Virsh,
  {
    definition,
    volumes,
    hasAllPaths,
  }: { readonly definition: string; readonly volumes: readonly string[]; readonly hasAllPaths: boolean },
): Promise<readonly Finding[]> {
  const domain = parseDomain(definition);
  if (domain === undefined) return [];
  if (!hasAllPaths) return stateFindings(virsh, domain);
  const { findings } = await fitOf(ports, virsh, domain, {
    definition,
    volumes,
    runningCpu: '',
    drbd: [],
    peers: [],
  });
  return findings.filter(({ stops, fix }) => stops === 'start' && fix !== LATE);
}

type Peers = FitQuestion['guests'][number]['peers'];

/**
 * The nodes, with the URI that the agent tries first to reach libvirt there, for a guest with the given attributes. All
 * nodes have this host's hypervisor, unless the attributes name one.
 */
export async function findPeers(
  { files }: Pick<HostPorts, 'files'>,
  nodes: ClusterConfig['nodes'],
): Promise<(attributes: Readonly<Record<string, string>>) => Peers> {
  const here = await hostUri(files);
  return (attributes) => {
    const driver = driverOf(hypervisorUri(attributes) ?? here);
    const settings = migrationSettings(attributes, driver);
    return nodes.map(({ name, addresses }) => {
      const target = { nodeName: name, addresses: addresses.map(({ ip }) => ip) };
      return { node: name, uri: routesTo(target, settings, driver)[0]?.uri ?? '' };
    });
  };
}

const LATE = 'try again when the host is less busy; systemctl status libvirtd says whether it hangs';

async function fitOf(
  ports: HostPorts,
  virsh: Virsh,
  domain: DomainDefinition,
  { runningCpu, drbd, volumes = [] }: FitQuestion['guests'][number],
): Promise<Omit<GuestFit, 'peers'>> {
  const { disks, findings } = await disksHere(ports, virsh, domain, drbd, volumes);
  const capable = await virsh(capabilityArgs(domain));
  const capabilities = capable.kind === 'done' ? readTree(capable.stdout) : undefined;
  const all = [
    ...(capable.kind === 'done'
      ? [...capabilityFindings(domain, capabilities), ...(await cpuFindings(virsh, domain, runningCpu))]
      : [
          capable.kind === 'silent' && capable.late
            ? error(capable.words, LATE)
            : machineFinding(domain, capable.words),
        ]),
    ...findings,
    ...(await fileFindings(ports, domain)),
    ...(await stateFindings(virsh, domain)),
    ...(await networkFindings(ports, virsh, domain)),
    ...(await memoryFindings(ports, domain)),
    ...[...new Set(domain.tied)].map((text) =>
      warning('migration', text, 'it can be started on another host after a stop, but not migrated live'),
    ),
  ];
  return { name: domain.name, findings: all, disks, cpu: hostCpu(capabilities) };
}

function capabilityArgs({ type, arch, machine, emulator }: DomainDefinition): readonly string[] {
  const given = { virttype: type || undefined, arch, machine, emulatorbin: emulator };
  const set = Object.entries(given).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, value],
  );
  return ['domcapabilities', ...set];
}

function machineFinding({ machine }: DomainDefinition, why: string): Finding {
  const words = why.replace(/^invalid argument: /, '');
  // The words come in the language of the host, and name the type in any.
  const isType = /machine/.test(words) || (machine !== undefined && words.includes(machine));
  const fix = isType
    ? `install the same version of QEMU on all nodes, or change the guest's machine type (${machine})`
    : 'install the same packages for virtualization on all nodes';
  return error(words, fix);
}

function capabilityFindings(domain: DomainDefinition, capabilities: XmlNode | undefined): readonly Finding[] {
  const found: Finding[] = [];
  const most = Number(find(capabilities, 'vcpu')[0]?.attributes['max'] ?? Number.POSITIVE_INFINITY);
  if (domain.vcpus > most)
    found.push(error(`it has ${domain.vcpus} CPUs, and this host gives at most ${most}`, 'give it fewer'));
  const { mode, model } = domain.cpu;
  const supported = find(capabilities, 'cpu', 'mode').find(({ attributes }) => attributes['name'] === mode);
  if (mode !== '' && supported !== undefined && supported.attributes['supported'] !== 'yes')
    found.push(error(`CPU mode ${mode} is not supported here`, 'choose another <cpu> for the guest'));
  if (mode === 'custom' && model !== '') {
    const known = find(supported, 'model').find(({ text }) => text === model);
    if (known === undefined) found.push(error(`CPU model ${model} is not known here`, CPU_FIX));
    else if (known.attributes['usable'] === 'no') found.push(error(`this host can't be a ${model}`, CPU_FIX));
  }
  return found;
}

const CPU_FIX = 'choose a CPU model that all nodes have: virsh hypervisor-cpu-baseline finds one';

/** Compares the host's CPU with a running guest's, which has features its definition does not name (`host-model`). */
async function cpuFindings(
  virsh: Virsh,
  domain: DomainDefinition,
  runningCpu: string,
): Promise<readonly Finding[]> {
  if (!runningCpu.includes('<model')) return [];
  const { type, arch, machine } = domain;
  const where = ['--virttype', type, '--arch', arch ?? '', '--machine', machine ?? ''];
  const compared = await virsh(['hypervisor-cpu-compare', ...where, '/dev/stdin'], runningCpu);
  if (compared.kind === 'done' || !/incompatible/.test(compared.words)) return [];
  const text = 'the CPU that the running guest has is more than this host can give';
  return [{ severity: 'error', stops: 'migration', text, fix: CPU_FIX }];
}

async function fileFindings({ files }: HostPorts, domain: DomainDefinition): Promise<readonly Finding[]> {
  const there = await Promise.all(domain.files.map(({ path }) => files.stat(path).catch(() => undefined)));
  return domain.files
    .filter(({ path }, index) => there[index] === undefined && !isLibvirtState(path))
    .map(({ what, path }) =>
      what === 'nvram'
        ? warning('start', `${path} (nvram) is not here: it would start with an empty one`, COPY_FIX)
        : error(`there is no ${path} (${what})`, COPY_FIX),
    );
}

const COPY_FIX = 'copy it there, or keep it on storage that all nodes share';

async function networkFindings(
  { files }: HostPorts,
  virsh: Virsh,
  { networks }: DomainDefinition,
): Promise<readonly Finding[]> {
  const found = new Map<string, Finding>();
  for (const { kind, source } of networks) {
    if (kind === 'network') {
      const active = await virsh(['net-list', '--name']);
      const isActive = active.kind === 'done' && active.stdout.split('\n').includes(source);
      const fix = `virsh net-start ${source}; virsh net-autostart ${source}, or define it there first`;
      if (!isActive) found.set(source, error(`libvirt's network ${source} is not active here`, fix));
    } else if (kind !== 'other') {
      const there = await files.stat(`/sys/class/net/${source}`).catch(() => undefined);
      const what = kind === 'bridge' ? 'bridge' : 'interface';
      const fix = `make the ${what} ${source} on this host, as on the others`;
      if (there === undefined) found.set(source, error(`there is no ${what} ${source}`, fix));
    }
  }
  return [...found.values()];
}

async function memoryFindings(
  ports: HostPorts,
  { memoryKiB }: DomainDefinition,
): Promise<readonly Finding[]> {
  const isXen = await isXenHost(ports.files);
  const total = isXen ? (await xenMemory(ports.commands))?.totalKiB : await memoryOfHost(ports);
  if (total === undefined || total > memoryKiB) return [];
  const text = `it needs ${mebi(memoryKiB)} MiB, and this host has ${mebi(total)}`;
  return [error(text, 'give the guest less memory, or this host more')];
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

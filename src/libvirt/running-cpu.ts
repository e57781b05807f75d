/**
 * The host CPU as a running guest sees it. An update of QEMU or of the microcode changes what libvirt reports, but not what
 * the guest has detected. The first report for each QEMU process is therefore kept in a note, which survives a daemon restart.
 */
import { type Files, readTextOrEmpty } from '#src/base/ports.ts';
import { type Cpu, type HostCpu, isComparable, queryHostCpu } from './cpu-features.ts';
import { type DomainDefinition, domainId, parseDomain } from './domain-xml.ts';
import type { Virsh } from './virsh.ts';

export interface CpuNotes {
  readonly runDirectory: string;
  readonly ports: { readonly files: Pick<Files, 'read' | 'makeDirectory' | 'writeDurably'> };
}

export interface RunningCpu {
  readonly domain: DomainDefinition;
  readonly host: HostCpu;
}

/** Undefined if the guest is off, is not wanted, or has a CPU that cannot be compared. Never rejects. */
export async function runningCpu(
  notes: CpuNotes,
  virsh: Virsh,
  name: string,
  isWanted: (domain: DomainDefinition) => boolean = () => true,
): Promise<RunningCpu | Error | undefined> {
  const live = await virsh(['dumpxml', '--domain', name]);
  if (live.kind !== 'done') return new Error(live.message);
  const domain = parseDomain(live.stdout);
  return domain && isWanted(domain) ? cpuOfLive(notes, virsh, name, live.stdout) : undefined;
}

/** Like runningCpu, for a caller that has the guest's live XML. */
export async function cpuOfLive(
  { runDirectory, ports: { files } }: CpuNotes,
  virsh: Virsh,
  name: string,
  live: string,
): Promise<RunningCpu | Error | undefined> {
  const [domain, id] = [parseDomain(live), domainId(live)];
  if (domain === undefined || id === '' || !isComparable(domain)) return undefined;
  // libvirt reuses IDs after its own restart.
  const instance = `${id} ${await readTextOrEmpty(files, `/run/libvirt/qemu/${name}.pid`)}`;
  const directory = `${runDirectory}/cpus`;
  const path = `${directory}/${name}.json`;
  const note = await readTextOrEmpty(files, path)
    .then((text) => JSON.parse(text) as { instance: string; cpu: Cpu })
    .catch(() => undefined);
  if (note?.instance === instance) return { domain, host: { cpu: note.cpu, virsh } };
  const host = await queryHostCpu(virsh, domain);
  if (host instanceof Error) return host;
  const data = new TextEncoder().encode(JSON.stringify({ instance, cpu: host.cpu }));
  // Without the note, the next call queries libvirt again.
  await files
    .makeDirectory(directory, 0o755)
    .then(() => files.writeDurably(path, data))
    .catch(() => undefined);
  return { domain, host };
}

/** Queries Xen with `xl` for information that libvirt does not provide: its memory and its live domains. */
import type { CommandOutcome, Commands, Millis } from '#src/base/ports.ts';
import { VIRSH_ENVIRONMENT } from './virsh.ts';

type Ports = Pick<Commands, 'run'>;

const XL_MS: Millis = 10_000;

export function runXl(commands: Ports, ...args: readonly string[]): Promise<CommandOutcome> {
  return commands.run({ file: 'xl', args, env: VIRSH_ENVIRONMENT, timeout: XL_MS, childless: true });
}

export interface XenMemory {
  /** Memory of the machine. */
  readonly totalKiB: number;
  /** Unallocated memory. Undefined if libvirt balloons dom0 down to make room for guests. */
  readonly freeKiB: number | undefined;
}

/** Returns undefined if Xen does not respond. Never rejects. */
export async function xenMemory(commands: Ports): Promise<XenMemory | undefined> {
  const outcome = await runXl(commands, 'info');
  return outcome.kind === 'exited' && outcome.code === 0 ? parseXenMemory(outcome.stdout) : undefined;
}

/**
 * Parses lines such as `free_memory : 498`, in MiB. Like libvirt, this assumes that dom0 gives up memory unless Xen was
 * booted with dom0_mem.
 */
export function parseXenMemory(text: string): XenMemory | undefined {
  const values = new Map(
    text.split('\n').map((line) => [line.split(':', 1)[0]?.trim(), line.slice(line.indexOf(':') + 1).trim()]),
  );
  const size = (name: string): number => Number.parseInt(values.get(name) ?? '', 10) * 1024;
  const [totalKiB, freeKiB] = [size('total_memory'), size('free_memory')];
  if (Number.isNaN(totalKiB) || Number.isNaN(freeKiB)) return undefined;
  const isFixed = /(?:^|\s)dom0_mem=/.test(values.get('xen_commandline') ?? '');
  return { totalKiB, freeKiB: isFixed ? freeKiB : undefined };
}

/** `halted` means that the domain's CPUs have stopped permanently. */
export type XenDomain = 'absent' | 'runs' | 'paused' | 'halted';

/** Returns the guest's state in Xen, `missing` if xl is not installed, or undefined if it fails. Never rejects. */
export async function xenDomain(commands: Ports, name: string): Promise<XenDomain | 'missing' | undefined> {
  const outcome = await runXl(commands, 'list');
  if (outcome.kind === 'not-started') return 'missing';
  if (outcome.kind !== 'exited' || outcome.code !== 0) return undefined;
  return parseXenDomains(outcome.stdout).get(name) ?? 'absent';
}

/**
 * Parses rows of `xl list`, such as `web0   3   128   1   -b----   4.6`. The flags are running, blocked, paused, shut
 * down, crashed and dying. A dying domain has released its disks and loses its name, so it is omitted.
 */
export function parseXenDomains(text: string): ReadonlyMap<string, XenDomain> {
  const row = /^(\S.*?)\s+\d+\s+\d+\s+\d+\s+[r-][b-]([p-])([s-])([c-])([d-])\s+[\d.]+$/;
  const found = text.split('\n').flatMap((line): readonly [string, XenDomain][] => {
    const [, name, paused, shut, crashed, dying] = row.exec(line.trimEnd()) ?? [];
    if (name === undefined || dying === 'd') return [];
    if (shut === 's' || crashed === 'c') return [[name, 'halted']];
    return [[name, paused === 'p' ? 'paused' : 'runs']];
  });
  return new Map(found);
}

/** Finds what paths refer to. Except for block devices in /dev, a child process does that, because their storage may hang. */
import type { Commands, Files, Millis } from '#src/base/ports.ts';
import { runScript } from '#src/libvirt/shell.ts';

export interface PathPorts {
  readonly commands: Pick<Commands, 'run'>;
  readonly files: Pick<Files, 'device'>;
}

/** The texts are those of stat(1). Only `resolved` is set for a missing path. */
export interface PathFacts {
  readonly resolved: string;
  readonly kind?: string | undefined;
  /** `DEVICE:NUMBER`. */
  readonly inode?: string | undefined;
  /** `MAJOR:MINOR` of a block device. */
  readonly device?: string | undefined;
  /** The type and the ID of the file system. */
  readonly type?: string | undefined;
  readonly id?: string | undefined;
  /** Whether the file system also contains / or /var. */
  readonly isOnSystemDisk?: boolean;
}

const SCRIPT = `realpath -m -- "$@" || exit
stat -L -c 'file|%F|%d:%i|%t:%T|%n' -- "$@" / /var 2>/dev/null
stat -f -c 'system|%T|%i|%n' -- "$@" 2>/dev/null
exit 0`;

/** Converts a device number to `MAJOR:MINOR`. See makedev(3) for the encoding. */
export function deviceName(number: number): string {
  return `${(number >>> 8) & 0xfff}:${(number & 0xff) | ((number >>> 12) & 0xfff00)}`;
}

/** Never rejects. */
export async function examinePaths(
  { commands, files }: PathPorts,
  paths: readonly string[],
  timeout: Millis,
): Promise<ReadonlyMap<string, PathFacts> | Error> {
  const facts = new Map<string, PathFacts>();
  const devices = files.device && (await Promise.all(paths.map(files.device)));
  const others = paths.filter((path, index) => {
    const found = devices?.[index];
    if (found) facts.set(path, { resolved: found.resolved, kind: 'block', device: deviceName(found.number) });
    return found === undefined;
  });
  if (others.length === 0) return facts;
  const output = await runScript(commands, { script: SCRIPT, args: others, timeout });
  if (output instanceof Error) return output;
  const real = output.split('\n');
  const byPath = (line: RegExp) => new Map([...output.matchAll(line)].map((row) => [row.at(-1), row]));
  const stats = byPath(/^file\|(.*?)\|(.*?)\|(.*?)\|(.*)$/gm);
  const systems = byPath(/^system\|(.*?)\|(.*?)\|(.*)$/gm);
  const deviceOf = (path: string): string | undefined => stats.get(path)?.[2]?.split(':')[0];
  for (const [index, path] of others.entries()) {
    const [, kind, inode, hex] = stats.get(path) ?? [];
    const [, type, id] = systems.get(path) ?? [];
    const device = hex?.replace(/\w+/g, (digits) => String(Number.parseInt(digits, 16)));
    const isOnSystemDisk = ['/', '/var'].some((own) => deviceOf(own) === deviceOf(path));
    facts.set(path, { resolved: real[index] ?? path, kind, inode, device, type, id, isOnSystemDisk });
  }
  return facts;
}

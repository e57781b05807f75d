/** A simulated host that returns the output of the programs that src/preflight runs. */
import type { Command, CommandOutcome } from '#src/base/ports.ts';
import type { AskPorts } from '#src/preflight/ask-host.ts';
import { withoutRepeats } from '#src/preflight/check-host.ts';
import { evaluate, type HostFinding } from '#src/preflight/evaluate.ts';
import type { Requirement } from '#src/preflight/requirements.ts';

export interface PretendedHost {
  /** The type of each path. Parent directories exist implicitly. */
  readonly paths: Readonly<Record<string, 'directory' | 'file' | 'program' | 'other' | 'unclear'>>;
  /** By name: `LoadState UnitFileState ActiveState`, followed by other properties as `Name=value`. */
  readonly units?: Readonly<Record<string, string>>;
  readonly groups?: readonly string[];
  readonly replicas?: readonly string[];
  readonly missingModules?: readonly string[];
  /** What other programs print. */
  readonly prints?: Readonly<Record<string, string>>;
  /** Programs that fail, with their exit code and message. */
  readonly fails?: Readonly<Record<string, readonly [code: number, stderr: string]>>;
  /** Programs that never respond. */
  readonly hangs?: readonly string[];
}

export function pretend(host: PretendedHost): AskPorts & { readonly ran: readonly Command[] } {
  const ran: Command[] = [];
  const run = (given: Command): Promise<CommandOutcome> => {
    // `sh -c '...' sh PROGRAM ARGUMENTS`, for root alone.
    const [, script = '', , file = '', ...args] = given.args;
    const command = script.includes('exec "$@"') ? { ...given, file, args } : given;
    ran.push(command);
    if (host.hangs?.includes(command.file) === true)
      return Promise.resolve({ kind: 'timed-out', stdout: '', stderr: '' });
    const line = [command.file, ...command.args].join(' ');
    const [code, stderr] = host.fails?.[line] ?? [];
    if (code !== undefined && stderr !== undefined)
      return Promise.resolve({ kind: 'exited', code, stdout: '', stderr });
    const stdout = answer(host, command) ?? host.prints?.[line] ?? host.prints?.[command.file];
    return Promise.resolve(
      stdout === undefined
        ? { kind: 'not-started', reason: `cannot start ${command.file}: no such program`, missing: true }
        : { kind: 'exited', code: 0, stdout, stderr: '' },
    );
  };
  return { commands: { run }, ran };
}

/** The findings as `picket check` reports them. */
export async function checkHostRequirements(
  ports: AskPorts,
  wanted: readonly Requirement[],
): Promise<readonly HostFinding[]> {
  return withoutRepeats(await evaluate(ports, wanted)).map((one) => ({
    ...one,
    fix: one.suggestion ?? one.fix,
  }));
}

function answer(host: PretendedHost, { file, args }: Command): string | undefined {
  switch (file) {
    case 'sh':
      if (args[1]?.includes('modprobe')) return host.missingModules?.join('\n') ?? '';
      return args
        .slice(3)
        .map((path, index) => (path === '' ? '' : `${index} ${observation(host, path)}\n`))
        .join('');
    case 'ls':
      return namesIn(host, args.at(-1) ?? '').join('\n');
    case 'systemctl':
      return host.units && systemctl(host.units, args);
    case 'vgs':
      return host.groups?.map((name) => `  ${name}\n`).join('');
    case 'drbdadm':
      return args[0] === 'sh-resources' ? host.replicas?.join(' ') : undefined;
    case 'ip':
      if (args.includes('route')) return JSON.stringify([{ dst: '10.0.0.0/24', dev: 'eth0', scope: 'link' }]);
      return JSON.stringify([
        { ifname: 'eth0', flags: ['UP'], addr_info: [{ local: '10.0.0.1', prefixlen: 24 }] },
      ]);
    default:
      return undefined;
  }
}

function observation({ paths }: PretendedHost, path: string): string {
  const there = paths[path];
  if (there !== undefined) return there;
  const all = Object.keys(paths);
  if (all.some((one) => one.startsWith(`${path}/`))) return 'directory';
  const name = path.slice(path.lastIndexOf('/') + 1);
  const inPath = all.find((one) => one === `/usr/sbin/${name}` || one === `/usr/bin/${name}`);
  if (!path.startsWith('/')) return inPath === undefined ? 'missing' : 'program';
  return `missing ${inPath ?? ''}`;
}

function namesIn({ paths, units = {} }: PretendedHost, directory: string): readonly string[] {
  if (directory === '/usr/lib/systemd/system') return Object.keys(units);
  const inside = Object.keys(paths).filter((path) => path.startsWith(`${directory}/`));
  return [...new Set(inside.map((path) => path.slice(directory.length + 1).split('/')[0] ?? ''))];
}

function systemctl(units: Readonly<Record<string, string>>, args: readonly string[]): string {
  const names = args.slice(args.indexOf('--') + 1);
  return names
    .map((name) => {
      const [load = '', file = '', active = '', ...others] = (units[name] ?? 'not-found').split(' ');
      return `Id=${name}\nLoadState=${load}\nActiveState=${active}\nUnitFileState=${file}\n${others.map((line) => `${line}\n`).join('')}`;
    })
    .join('\n');
}

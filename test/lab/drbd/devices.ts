/** The backing devices of the lab's DRBD: whether they are writable, suspended or open. */
import { spawn } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

/** The reason why I/O cannot be suspended on this machine, if any. */
export function freezeMissing(): string | undefined {
  const groups = orNothing(() => readFileSync('/proc/mounts', 'utf8'), '').split('\n');
  const [, unified = ''] = groups.find((line) => line.includes(' cgroup2 '))?.split(' ') ?? [];
  const controllers = orNothing(() => readFileSync(`${unified}/cgroup.controllers`, 'utf8'), '');
  const limits = groups.some((line) => / cgroup .*\bblkio\b/.test(line)) || /\bio\b/.test(controllers);
  return limits ? undefined : "needs cgroups that limit a device's I/O";
}

export interface Devices {
  /** Commands for one device are executed in order. */
  writable(device: string, yes: boolean): Promise<void>;
  /** `holders`: processes that have it open. */
  freeze(device: string, yes: boolean, holders: readonly number[]): Promise<void>;
  /** Resolves when all devices are writable and their I/O has resumed. */
  close(): Promise<void>;
}

/** All changes are undone when this process exits, for whatever reason. */
export function openDevices(): Devices {
  const child = spawn(join(import.meta.dirname, 'devices.pl'), {
    detached: true,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const waiting: ((answer: string) => void)[] = [];
  createInterface(child.stdout).on('line', (line) => waiting.shift()?.(line));
  let ended = false;
  let closed = false;
  const gone = new Promise<void>((resolve) => child.once('close', () => resolve()));
  child.stdin.on('error', () => {});
  child.once('close', () => {
    ended = true;
    for (const answer of waiting.splice(0)) answer('devices.pl has ended');
  });
  const order = (...args: readonly (string | number)[]): Promise<void> =>
    new Promise((resolve, reject) => {
      waiting.push((answer) =>
        answer === '' ? resolve() : reject(new Error(`${args.join(' ')}: ${answer}`)),
      );
      // Hosts may still be dying after the close.
      if (ended || closed) waiting.pop()?.(closed ? '' : 'devices.pl has ended');
      else child.stdin.write(`${args.join(' ')}\n`);
    });
  return {
    writable: (device, yes) => order('write', device, Number(yes)),
    freeze: (device, yes, holders) => order('freeze', device, Number(yes), ...holders),
    close() {
      closed = true;
      child.stdin.end();
      return gone;
    },
  };
}

/** The processes in this subtree that have the device open, as PIDs of this machine. */
export function holdersBelow(pid: number, device: string): readonly number[] {
  const list = (path: string): readonly string[] => orNothing(() => readdirSync(path), []);
  const children = list(`/proc/${pid}/task`)
    .flatMap((task) =>
      orNothing(() => readFileSync(`/proc/${pid}/task/${task}/children`, 'utf8'), '').split(' '),
    )
    .flatMap((child) => (child === '' ? [] : holdersBelow(Number(child), device)));
  const holds = list(`/proc/${pid}/fd`).some(
    (fd) => orNothing(() => readlinkSync(`/proc/${pid}/fd/${fd}`), '') === device,
  );
  return holds ? [pid, ...children] : children;
}

/** Processes may exit while they are being inspected. */
function orNothing<T>(read: () => T, nothing: T): T {
  try {
    return read();
  } catch {
    return nothing;
  }
}

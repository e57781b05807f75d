/** What the parts of the backup helper share: the guest's lock, and programs that run while it is held. */
import { spawn } from 'node:child_process';
import { mkdir, open } from 'node:fs/promises';
import { fail } from '#src/admin/storage/node.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Exit } from '#src/base/remote-port.ts';
import { type BackupPaths, backupPaths } from '#src/libvirt/backup-record.ts';
import { QEMU_URI } from '#src/libvirt/host-uri.ts';
import { failureText } from '../programs.ts';
import { createSourcePorts, ENVIRONMENT, type SourcePorts } from './ports.ts';
import { type Export, RUN_DIRECTORY, runFile } from './protocol.ts';

export interface Context extends SourcePorts {
  readonly guest: string;
  readonly paths: BackupPaths;
  /** Never rejects. */
  attempt(argv: readonly string[], timeout?: Millis): Promise<Exit>;
  /** Releases the guest's lock early. `attempt` must not be called afterward. */
  unlock(): Promise<void>;
}

/** A guest whose disks are exported. */
export interface Source {
  readonly export: Export;
  /** The socket of QEMU's NBD server. */
  readonly socket: string;
  /** A cheap check that is repeated during the copy. Throws if the backup must be aborted. */
  poll(): Promise<void>;
  /** Throws unless the export has shown one point in time until now. */
  verify(): Promise<void>;
}

/** Longer than libvirt's 30 s timeout for acquiring a guest's job lock. */
const TIMEOUT_MS: Millis = 60_000;

/**
 * Takes the guest's lock, or returns undefined after `seconds`. Every program inherits the lock, so that a cleanup after
 * a killed helper cannot overtake a freeze that is still in progress. The lock is released when this process exits.
 */
export async function lockGuest(guest: string, seconds?: number): Promise<Context | undefined> {
  const paths = backupPaths(RUN_DIRECTORY, guest);
  await mkdir(paths.directory, { recursive: true, mode: 0o700 });
  const lock = await open(runFile(guest, 'lock'), 'w', 0o600);

  function attempt([file = '', ...args]: readonly string[], timeout = TIMEOUT_MS): Promise<Exit> {
    const { promise, resolve } = Promise.withResolvers<Exit>();
    const child = spawn(file, args, {
      env: ENVIRONMENT,
      stdio: ['ignore', 'pipe', 'pipe', lock.fd],
      timeout,
    });
    const output = { stdout: '', stderr: '' };
    for (const name of ['stdout', 'stderr'] as const)
      child[name]?.setEncoding('utf8').on('data', (text: string) => {
        output[name] += text;
      });
    child.on('error', ({ message }) => resolve({ code: 127, stdout: '', stderr: message }));
    child.on('close', (code) =>
      resolve(code === null ? { code: -1, stdout: '', stderr: 'no response' } : { code, ...output }),
    );
    return promise;
  }

  const limit = seconds === undefined ? [] : ['--wait', String(seconds)];
  if ((await attempt(['flock', ...limit, '3'], 0)).code === 0)
    return { ...createSourcePorts(), guest, paths, attempt, unlock: () => lock.close() };
  await lock.close();
  return undefined;
}

export function reasonOf({ code, stderr }: Exit): string {
  return failureText(
    'it',
    code,
    stderr
      .replaceAll(/^error: /gm, '')
      .trim()
      .replaceAll('\n', '; '),
  );
}

/** Returns the standard output, or throws if the program fails. */
export async function run({ attempt }: Pick<Context, 'attempt'>, argv: readonly string[]): Promise<string> {
  const exit = await attempt(argv);
  return exit.code === 0 ? exit.stdout : fail(`${argv[0]} failed: ${reasonOf(exit)}`);
}

export function virsh({ guest }: Context, verb: string, ...args: readonly string[]): readonly string[] {
  return ['virsh', '--connect', QEMU_URI, verb, '--domain', guest, ...args];
}

export async function capacityOf(context: Context, target: string): Promise<number> {
  const [, bytes] =
    /^Capacity: +(\d+)$/m.exec(await run(context, virsh(context, 'domblkinfo', '--device', target))) ?? [];
  return Number(bytes ?? fail(`libvirt does not report the size of disk ${target}`));
}

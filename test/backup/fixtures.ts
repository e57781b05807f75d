/** Disks on real NBD exports, and backups of them, for the tests of the stores. */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { DEFINITION_FILE, type Description } from '#src/admin/backup/manifest.ts';
import { applyRetention } from '#src/admin/backup/retention/apply.ts';
import { parsePolicy } from '#src/admin/backup/retention/policy.ts';
import type { BackupStore, BackupSummary, NbdDisk } from '#src/admin/backup/store.ts';
import { createVerifier } from '#src/admin/backup/verification/verifier.ts';
import type { StatusDocument } from '#src/api/types/status.ts';

export const DESCRIPTION: Description = {
  cluster: 'pair',
  uuid: '5f0c6e9a-3b1d-4c7e-9a52-0d8e7f6b4a21',
  time: '2026-01-31T02:00:00.000Z',
  consistency: 'frozen',
  service: { domain: 'prefer-n1', attributes: { priority: '10' } },
};
export const DEFINITION: Buffer = Buffer.from('<domain type="kvm"><name>web0</name></domain>\n');

/** The directory is removed after the current test. */
export function scratchDirectory(): string {
  const path = mkdtempSync(`${tmpdir()}/picket-backup-`);
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

/** Writes a raw disk that starts with `filled` bytes of noise, which depends on `seed`. The rest is a hole. */
export function writeDisk(path: string, size: number, filled = 0, seed = basename(path)): string {
  writeFileSync(path, createHash('shake256', { outputLength: filled }).update(seed).digest());
  truncateSync(path, size);
  return path;
}

export interface Export extends NbdDisk {
  /** SIGSTOP stalls a copy, and SIGKILL breaks its connection. */
  signal(name: NodeJS.Signals): void;
}

/** Serves a raw file until the current test ends. */
export async function exportDisk(path: string, target = 'vda'): Promise<Export> {
  const [socket, pidFile] = [`${path}.sock`, `${path}.pid`];
  const options = ['--read-only', '--persistent', '--shared=4', '--format=raw', `--pid-file=${pidFile}`];
  const server = spawn('qemu-nbd', [...options, `--socket=${socket}`, `--export-name=${target}`, path]);
  const exited = once(server, 'exit');
  onTestFinished(async () => {
    server.kill('SIGKILL');
    await exited;
  });
  await expect.poll(() => existsSync(pidFile), { interval: 5 }).toBe(true);
  const virtualSize = statSync(path).size;
  return { target, virtualSize, socket, exportName: target, signal: (name) => void server.kill(name) };
}

export async function backUp(
  store: BackupStore,
  disks: readonly NbdDisk[],
  changes: Partial<Description> = {},
  guest = 'web0',
  config?: string,
): Promise<BackupSummary> {
  const writer = await store.begin(guest, changes.cluster ?? DESCRIPTION.cluster, changes.clusterId);
  try {
    await writer.addFile('definition', DEFINITION_FILE, DEFINITION);
    if (config !== undefined) await writer.addConfig(Buffer.from(config));
    for (const disk of disks) await writer.addDisk(disk);
    return await writer.commit({ ...DESCRIPTION, ...changes });
  } finally {
    await writer.discard();
  }
}

export const OWN = { clusterId: 'own' } as const;
export const OTHER_UUID = '00000000-3b1d-4c7e-9a52-0d8e7f6b4a21';

/** Applies `--keep` to web0, as the cluster OWN does. */
export async function expire(
  store: BackupStore,
  keep: string,
  saved: { readonly source?: string; readonly uuid?: string },
  status: Pick<StatusDocument, 'operations'> = {},
  dryRun = false,
  verifier = createVerifier(store, new AbortController().signal, () => {}),
): Promise<{ readonly removed: readonly string[]; readonly warnings: readonly string[] }> {
  const warnings: string[] = [];
  const { signal } = new AbortController();
  const removed = await applyRetention(
    store,
    parsePolicy(keep) ?? expect.unreachable(),
    [{ guest: 'web0', ...saved }],
    {
      status: { at: Date.parse(DESCRIPTION.time), cluster: DESCRIPTION.cluster, ...OWN, ...status },
      dryRun,
      warn: (text) => warnings.push(text),
      signal,
      verifier,
    },
  );
  return { removed, warnings };
}

/** Opens and lists the backups in a directory. */
import { stat } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { checksum } from '#src/base/checksum.ts';
import { errorMessage } from '#src/base/ports.ts';
import { errorCode, hostError } from '#src/host/host-error.ts';
import { fail } from '../../storage/node.ts';
import { MANIFEST_FILE, smallFiles } from '../manifest.ts';
import { type ClusterIdentity, eligibleBackups, requireKnownLatest } from '../selection.ts';
import type { Backup, ListedBackup } from '../store.ts';
import { type Chain, openChain } from './chain.ts';
import { extractDisk } from './extract.ts';
import { damaged, exists, MISMATCH, readManifest, withStored } from './files.ts';
import {
  allBackupsIn,
  backupsIn,
  guestDirectory,
  guestsIn,
  INCOMPLETE,
  KEEP_FILE,
  namesIn,
} from './layout.ts';
import { requireUnmarked, verifyChain } from './verification.ts';

/** `source` is a backup, or a guest's directory for its newest complete backup. */
export async function openDirectoryBackup(source: string, local?: ClusterIdentity): Promise<Backup> {
  if (source === '') fail('the source is empty. Specify the directory of a backup or of a guest');
  const directory = resolve(source);
  const found = await stat(directory).catch((error: unknown) => {
    if (errorCode(error) !== 'ENOENT') throw hostError(error, `read ${directory}`);
    return fail(`${directory} does not exist on this node. Check the path, and mount its file system`);
  });
  if (!found.isDirectory())
    fail(`${directory} is not a directory. Specify the directory that contains ${MANIFEST_FILE}`);
  if (await exists(join(directory, MANIFEST_FILE))) return openOne(directory);

  const complete: (Partial<ClusterIdentity> & { readonly path: string; readonly time?: string })[] = [];
  for (const path of await backupsIn(directory))
    if (await exists(join(path, MANIFEST_FILE)))
      complete.push({ ...(await readManifest(path).catch(() => undefined)), path });
  const eligible = eligibleBackups(complete, local, ({ path }) => path);
  requireKnownLatest(eligible.map(({ path, time = '' }) => ({ source: path, time: Date.parse(time) })));
  const [newest, ...older] = eligible.map(({ path }) => path).toReversed();
  if (newest === undefined) return fail(await whyNoBackup(directory));
  // An older backup is never substituted, because the operator expects the newest data.
  const backup = await openUnmarked(newest).catch(async (error: unknown) => {
    for (const path of older)
      if (await openUnmarked(path).catch(() => undefined))
        fail(`${errorMessage(error)}. The previous backup is ${path}`);
    throw error;
  });
  const last = complete.at(-1)?.path;
  return { ...backup, latestOf: '', ...(last !== newest && { skipped: last }) };
}

export async function listDirectory(
  directory: string,
  guests?: readonly string[],
): Promise<readonly ListedBackup[]> {
  if (guests === undefined && !(await exists(directory)))
    fail(`${directory} does not exist on this node. Check the path, and mount its file system`);
  const listed: ListedBackup[] = [];
  for (const guest of guests ?? (await guestsIn(directory)))
    for (const { path: source, time, isPinned } of await allBackupsIn(guestDirectory(directory, guest))) {
      // A name such as TIMESTAMP.tar belongs to the operator's own scripts.
      if (isPinned && (await namesIn(source)).length === 0) continue;
      listed.push({ source, guest, parts: [source], ...(await inspect(source, time, isPinned)) });
    }
  return listed;
}

async function inspect(
  source: string,
  time: string,
  isRenamed: boolean,
): Promise<Omit<ListedBackup, 'source' | 'guest' | 'parts'>> {
  let chain: Chain = [];
  let problem: string | undefined;
  try {
    ({ chain } = await openUnmarked(source));
  } catch (error) {
    problem = errorMessage(error);
  }
  const manifest = chain[0]?.manifest ?? (await readManifest(source).catch(() => undefined));
  return {
    origin: problem === undefined ? manifest : undefined,
    problem,
    label: manifest ?? { time },
    parent: manifest?.parent && (chain[1]?.source ?? join(source, '..', manifest.parent.name)),
    isPinned: isRenamed || (await exists(join(source, KEEP_FILE)).catch(() => problem === undefined)),
    size: manifest && [...smallFiles(manifest), ...manifest.disks].reduce((sum, file) => sum + file.size, 0),
    open: () => openOne(source),
  };
}

async function whyNoBackup(directory: string): Promise<string> {
  const names = await namesIn(directory);
  if (basename(directory).startsWith(INCOMPLETE) || names.some((name) => /^domain\.xml$|\.qcow2$/.test(name)))
    return `backup ${directory} is incomplete: it has no ${MANIFEST_FILE}, so it was interrupted or is still being written. Use another backup`;
  for (const path of names.toSorted().map((name) => join(directory, name)))
    if ((await backupsIn(path).catch(() => [])).length > 0)
      return `${directory} is not the backup of one guest. Specify the directory of a guest, such as ${path}`;
  return `${directory} contains no complete backup. Check the path, and mount its file system`;
}

async function openUnmarked(source: string): ReturnType<typeof openOne> {
  const backup = await openOne(source);
  await requireUnmarked(backup.chain);
  return backup;
}

async function openOne(source: string): Promise<Backup & { readonly chain: Chain }> {
  const manifest = await readManifest(source);
  for (const file of manifest.files) await withStored(source, file, async () => {});
  const chain = await openChain({ source, manifest });
  return {
    source,
    manifest,
    chain,
    readFile: (file) =>
      withStored(source, file, async (handle) => {
        const data = await handle.readFile();
        return checksum(data) === file.sha256 ? data : damaged(source, file.name, MISMATCH);
      }),
    verify: (transfer = {}, verified = new Set()) =>
      verifyChain({ source, manifest }, chain, transfer, verified).finally(() =>
        transfer.signal?.throwIfAborted(),
      ),
    async copyDisk(disk, path, transfer = {}) {
      const target = resolve(path);
      await extractDisk(source, chain, disk, target, transfer).finally(() =>
        transfer.signal?.throwIfAborted(),
      );
    },
  };
}

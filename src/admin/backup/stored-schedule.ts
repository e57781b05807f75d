/** Reads `<backup>` with its secrets from the daemon's copy of the active cluster.xml, which also works without the daemon. */
import { openSync, readFileSync, unlinkSync, writeFileSync } from 'node:fs';
import { parseJson } from '#src/base/json.ts';
import { readBackup } from '#src/config/backup.ts';
import type { BackupConfig } from '#src/config/model.ts';
import { createProblems } from '#src/config/reading/problems.ts';
import { parseXml } from '#src/config/xml/parse.ts';
import { errorCode, hostError } from '#src/host/host-error.ts';
import { createRandom } from '#src/host/random.ts';

/** /etc/picket/cluster.xml may contain an edit that has not been applied. */
const VERSIONS = '/var/lib/picket/config';

/** Returns undefined for a missing file. */
export function readIfPresent(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return undefined;
    throw hostError(error, `read ${path}`);
  }
}

/** The version that this node has activated last. */
export function storedVersion(
  directory = VERSIONS,
): { readonly digest: string; readonly path: string } | undefined {
  const history = parseJson<readonly { readonly version: number; readonly digest?: string }[] | null>(
    readIfPresent(`${directory}/history.json`) ?? '',
  );
  const { version, digest } = history?.[0] ?? {};
  return digest === undefined
    ? undefined
    : { digest, path: `${directory}/${version}-${digest.slice(0, 32)}.xml` };
}

export function storedSchedule(directory = VERSIONS): BackupConfig | undefined {
  const { path } = storedVersion(directory) ?? {};
  if (path === undefined) return undefined;
  const { root } = parseXml(readIfPresent(path) ?? '', path);
  return readBackup(
    root?.children.find(({ name }) => name === 'backup'),
    createProblems(path),
  ).backup;
}

const copies = new Map<string, string>();

/** The file has no name, so it is gone when this process exits. Only root can open the path. */
export function temporaryCopy(base64: string): string {
  const known = copies.get(base64);
  if (known !== undefined) return known;
  const name = `/dev/shm/picket-${Buffer.from(createRandom().bytes(8)).toString('hex')}`;
  const descriptor = openSync(name, 'wx', 0o600);
  unlinkSync(name);
  writeFileSync(descriptor, Buffer.from(base64, 'base64'));
  const path = `/proc/${process.pid}/fd/${descriptor}`;
  copies.set(base64, path);
  return path;
}

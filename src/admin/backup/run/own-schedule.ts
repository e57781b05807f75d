/** What a worker takes from the schedule of its own node. */
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { fail } from '#src/admin/storage/node.ts';
import { checksum } from '#src/base/checksum.ts';
import { openStore } from '../open.ts';
import { type Environment, runProgram } from '../programs.ts';
import { readSettings, SERVICE } from '../settings.ts';
import type { BackupStore } from '../store.ts';

/** As in picket-backup.service. */
const CACHE_DIRECTORY = '/var/cache/picket-backup';

/** The files in which this node records its verifications of a target. */
export function cacheFileOf(name: 'position' | 'results', location: string): string {
  return `${CACHE_DIRECTORY}/${name}-${checksum(location).slice(0, 16)}`;
}

export async function requireMounted(location: string, environment: Environment): Promise<void> {
  // The test of a change has the new settings in its environment.
  const isGiven = environment['TARGET'] === location && environment['MOUNTPOINT'] !== undefined;
  const { TARGET = '', MOUNTPOINT: point } = isGiven ? environment : readSettings();
  if (!point || resolve(TARGET) !== location) return;
  // The trailing dot triggers an automount.
  if ((await runProgram(['mountpoint', '--quiet', '--', `${point}/.`])).code !== 0)
    fail(
      `cannot back up to ${location}: ${point} is not mounted. Mount it, or run picket guest schedule if it has moved`,
    );
}

/** On a node without the schedule, the same path may be an empty mount point. */
export async function scheduledStore(environment: Environment): Promise<BackupStore | undefined> {
  try {
    if (await needsUnit()) return undefined;
    const settings = readSettings();
    return openStore(settings['TARGET'] ?? '', {
      ...environment,
      RESTIC_CACHE_DIR: CACHE_DIRECTORY,
      ...settings,
    });
  } catch {
    // This node's own timer reports invalid settings.
    return undefined;
  }
}

/** A worker that ssh starts lacks the credentials and mounts that a drop-in gives the unit. */
async function needsUnit(): Promise<boolean> {
  const paths: string[] = [];
  await runProgram(['systemctl', 'show', '--value', '--property=DropInPaths', SERVICE], {
    onLine: (line) => paths.push(...(line.match(/\S+/g) ?? [])),
  });
  const texts = await Promise.all(paths.map((path) => readFile(path, 'utf8')));
  return texts.some((text) =>
    /^\s*(Environment|ExecStartPre|\w+Credential|Requires|Wants|BindPaths)/m.test(text),
  );
}

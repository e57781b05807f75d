/**
 * The layout of backups in a repository, which every later release must read.
 *
 * A backup is one snapshot, /GUEST.tar, so `restic forget` keeps or removes it as a whole. With a snapshot for each disk,
 * the first disk of a failed backup would displace that of a good one. The archive ends with the small files and the
 * manifest. restic cannot seek, so a second snapshot with the same time, /GUEST.index, repeats that end. An index is
 * saved only after its archive, so any retention policy that keeps an archive also keeps its index.
 *
 * The host of both snapshots is the name of the cluster, whichever node saved them. Since names are not unique, both have
 * the tag cluster=ID, and the index also has uuid=UUID. Version 0.2.0 wrote neither tag.
 */
import * as v from 'valibot';
import { fail } from '#src/admin/storage/node.ts';
import { backupName } from '../directory/layout.ts';
import {
  type ClusterIdentity,
  eligibleBackups,
  hasSameId,
  requireKnownLatest,
  timeDigits,
} from '../selection.ts';
import type { Repository } from './location.ts';
import { queryRestic } from './process.ts';

export type Part = 'archive' | 'index';

export interface BackupName {
  readonly cluster: string;
  readonly clusterId?: string | undefined;
  readonly uuid?: string | undefined;
  readonly guest: string;
  readonly time: Date;
}

export interface SavedBackup extends BackupName {
  /** The IDs of the snapshots. */
  readonly archive: string;
  readonly index: string | undefined;
  /** An operator has added the tag `keep`. */
  readonly isPinned?: boolean;
}

export interface Listing {
  /** Oldest first. */
  readonly backups: readonly SavedBackup[];
  /** The message of restic if it skipped a snapshot, which may be the latest backup. */
  readonly unreadable: string | undefined;
}

const TAG = 'picket';

const Snapshots = v.nullable(
  v.array(
    v.object({
      id: v.pipe(v.string(), v.hexadecimal()),
      time: v.string(),
      hostname: v.optional(v.string(), ''),
      paths: v.array(v.string()),
      tags: v.nullish(v.array(v.string()), []),
    }),
  ),
);

const Matches = v.array(
  v.object({ snapshot: v.string(), matches: v.array(v.object({ size: v.optional(v.number(), 0) })) }),
);

export function pathOf(guest: string, part: Part): string {
  return part === 'archive' ? `/${guest}.tar` : `/${guest}.index`;
}

/** The options of `restic backup`. */
export function snapshotOptions(
  { cluster, clusterId, uuid, guest, time }: BackupName,
  part: Part,
): readonly string[] {
  return [
    `--stdin-filename=${pathOf(guest, part)}`,
    `--host=${cluster}`,
    `--tag=${TAG}`,
    ...(clusterId === undefined ? [] : [`--tag=cluster=${clusterId}`]),
    ...(uuid === undefined ? [] : [`--tag=uuid=${uuid}`]),
    `--time=${time.toISOString().slice(0, 19).replace('T', ' ')}`,
  ];
}

function timestampOf(time: Date): string {
  return backupName(time.toISOString(), 1);
}

export function sourceOf({ prefix }: Repository, { cluster, guest, time }: BackupName): string {
  return `${prefix}#${cluster}:${guest}/${timestampOf(time)}`;
}

export async function listBackups(repository: Repository): Promise<Listing> {
  const { stdout, stderr } = await queryRestic(repository, [
    'snapshots',
    '--no-lock',
    '--json',
    `--tag=${TAG}`,
  ]);
  const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), Snapshots), stdout);
  if (!parsed.success)
    fail(`cannot list ${repository.location}: the output of restic snapshots is not valid`);
  const snapshots = parsed.output ?? [];
  const tagValue = (name: string, tags: readonly string[] = []): string | undefined =>
    tags.find((tag) => tag.startsWith(`${name}=`))?.slice(name.length + 1);
  // The timers of two clusters can start in the same second.
  const keyOf = ({ hostname, time, tags }: (typeof snapshots)[number], path: string): string =>
    [hostname, tagValue('cluster', tags), path, Date.parse(time)].join(' ');
  const byKey = new Map(snapshots.map((one) => [keyOf(one, one.paths.join()), one]));
  const backups = snapshots.flatMap((archive): readonly SavedBackup[] => {
    const guest = /^\/([^/]+)\.tar$/.exec(archive.paths.join())?.[1];
    if (guest === undefined) return [];
    const index = byKey.get(keyOf(archive, pathOf(guest, 'index')));
    return [
      {
        cluster: archive.hostname,
        clusterId: tagValue('cluster', archive.tags),
        uuid: tagValue('uuid', index?.tags),
        guest,
        time: new Date(archive.time),
        archive: archive.id,
        index: index?.id,
        isPinned: [archive, index].some((one) => one?.tags.includes('keep')),
      },
    ];
  });
  return {
    backups: backups.toSorted((a, b) => a.time.getTime() - b.time.getTime()),
    unreadable: /^(?:could not load snapshot|Ignoring ).*/m.exec(repository.redact(stderr))?.[0],
  };
}

/** Returns the size of each archive by its snapshot ID. Before version 0.17, a snapshot does not record its size. */
export async function archiveSizes(repository: Repository): Promise<ReadonlyMap<string, number | undefined>> {
  const args = ['find', '--no-lock', '--json', `--tag=${TAG}`, '*.tar'];
  // A damaged repository must still be listed.
  const found = await queryRestic(repository, args).catch(() => undefined);
  const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), Matches), found?.stdout);
  return new Map(
    parsed.success ? parsed.output.map(({ snapshot, matches }) => [snapshot, matches[0]?.size]) : [],
  );
}

/**
 * `selector` is `[CLUSTER:]GUEST[/TIME]`. CLUSTER is a name or an ID. TIME is the beginning of a UTC timestamp, and the
 * latest match is selected.
 */
export function selectBackup(
  repository: Repository,
  { backups, unreadable }: Listing,
  selector: string,
  local?: ClusterIdentity,
): SavedBackup & { readonly skipped?: string } {
  const { location, prefix } = repository;
  const [name = '', ...rest] = selector.split('/');
  const time = timeDigits(rest.join('/'));
  const named = backups.flatMap((backup) => {
    const { cluster, clusterId = cluster, guest } = backup;
    if (name === `${clusterId}:${guest}`) return { ...backup, cluster: clusterId };
    return name === guest || name === `${cluster}:${guest}` ? backup : [];
  });
  const matches = named.filter((backup) => timeDigits(timestampOf(backup.time)).startsWith(time));
  // The command has reported a backup without an index as failed.
  const indexed = matches.filter(({ index }) => index !== undefined);
  const candidates = indexed.length > 0 ? indexed : matches;
  const exactSource = (backup: SavedBackup): string =>
    sourceOf(repository, { ...backup, cluster: backup.clusterId ?? backup.cluster });
  const eligible = eligibleBackups(candidates, local, exactSource);
  if (time === '')
    requireKnownLatest(eligible.map((one) => ({ source: exactSource(one), time: one.time.getTime() })));
  const selected = eligible.at(-1);
  const isExact = selected !== undefined && time === timeDigits(timestampOf(selected.time));
  const latest = named.slice(-5).map((backup) => sourceOf(repository, backup));
  if (unreadable !== undefined && !isExact)
    fail(
      `cannot determine the latest backup in ${location}: ${unreadable}. Run restic check` +
        (latest.length > 0 ? `, or specify one of these backups: ${latest.join(', ')}` : ''),
    );
  if (backups.length === 0) fail(`${location} contains no backups of Picket`);
  if (named.length === 0) {
    const guests = [...new Set(backups.map(({ guest }) => guest))].sort();
    const problem = name === '' ? 'no guest is specified' : `${location} contains no backup of ${name}`;
    fail(`${problem}. Write ${prefix}#GUEST with one of these guests: ${guests.join(', ')}`);
  }
  const clusters = new Set(named.map(({ cluster, guest }) => `${prefix}#${cluster}:${guest}`));
  const hasOwn = named.some((backup) => hasSameId(backup, local));
  if (clusters.size > 1 && !hasOwn)
    fail(
      `${location} contains backups of ${name} from several clusters. Specify one: ${[...clusters].join(', ')}`,
    );
  const missing = `${location} contains no backup of ${name} from ${rest.join('/')} (UTC)`;
  if (selected === undefined) return fail(`${missing}. The latest are: ${latest.join(', ')}`);
  if (hasOwn && !isExact && !eligibleBackups(named, local, exactSource).includes(selected))
    fail(
      `${missing} that this cluster has made. To use that of another cluster, specify ${exactSource(selected)}`,
    );
  const newer = candidates.findLast((backup) => backup.time > selected.time);
  return { ...selected, ...(newer && { skipped: exactSource(newer) }) };
}

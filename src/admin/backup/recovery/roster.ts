/** Determines from a target which guests a lost cluster had, and which backup restores each of them. */
import { fail } from '#src/admin/storage/node.ts';
import { agents } from '#src/agents/registry.ts';
import { errorMessage } from '#src/base/ports.ts';
import { firstOf } from '#src/conditions/format.ts';
import { heldGuests } from '#src/config/edit/held-guests.ts';
import { guestsOf } from '#src/config/guests.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { byCluster, type ClusterBackups, newestOfEach, timeOf } from '../catalog.ts';
import { restoreCommand } from '../restore/repetition.ts';
import { type ClusterIdentity, requireKnownLatest } from '../selection.ts';
import type { Backup, BackupStore, ListedBackup } from '../store.ts';

export interface SavedConfig {
  readonly text: string;
  readonly config: ClusterConfig;
  readonly from: ListedBackup;
}

export interface Roster extends ClusterIdentity {
  readonly saved: SavedConfig | undefined;
  /** The newest backup of each guest, or the reason why it is unusable. */
  readonly guests: ReadonlyMap<string, Backup | string>;
  /** The other guests in the target, with the reason for omitting each. */
  readonly removed: ReadonlyMap<string, string>;
  readonly warnings: readonly string[];
}

/** Without a saved cluster.xml, the end of a guest's backups is the only sign of its removal. */
const STALE_DAYS = 7;

export function parseConfig(text: string): ClusterConfig {
  const { config, problems } = loadConfig(text, 'cluster.xml', agents);
  const error = problems.find(({ severity }) => severity === 'error');
  return config ?? fail(`line ${error?.line} of cluster.xml is not valid: ${error?.message}`);
}

/** Includes the guests whose rollback is in progress. */
export function guestNames(text: string, config: ClusterConfig): readonly string[] {
  return [...guestsOf(config).keys(), ...heldGuests(text).map(({ name }) => name)];
}

/** `wanted` is the name or the ID of a cluster. */
export async function readRoster(
  store: Pick<BackupStore, 'list' | 'location'>,
  wanted: string | undefined,
): Promise<Roster> {
  const { backups, ...identity } = selectCluster(byCluster(await store.list()), store.location, wanted);
  const warnings = backups
    .filter(({ guest }) => guest === '')
    .map(({ problem }) => `A newer backup may be missing, because ${problem}`);
  const newest = newestOfEach(backups.filter(({ guest }) => guest !== '')).toSorted((a, b) =>
    timeOf(b).localeCompare(timeOf(a)),
  );
  const opened = new Map<ListedBackup, Backup | string>();
  for (const one of newest) opened.set(one, await openNewest(one, backups));
  const saved = await newestConfig(opened, (text) => warnings.push(text));
  const names = saved === undefined ? [] : guestNames(saved.text, saved.config);

  function whyRemoved(one: ListedBackup): string | undefined {
    if (names.includes(one.guest)) return undefined;
    if (saved !== undefined && timeOf(one) <= timeOf(saved.from))
      return 'it had been removed from the cluster';
    const age = Date.parse(timeOf(newest[0] ?? one)) - Date.parse(timeOf(one));
    return age > STALE_DAYS * 86_400_000
      ? `its backups ended over ${STALE_DAYS} days before the others, so it may have been removed`
      : undefined;
  }

  const guests = new Map<string, Backup | string>(
    names.map((name) => [
      name,
      `${store.location} contains no backup of it. To continue without it, specify --except ${name}`,
    ]),
  );
  const removed = new Map<string, string>();
  for (const [one, backup] of opened) {
    const cause = whyRemoved(one);
    if (cause === undefined) guests.set(one.guest, backup);
    else removed.set(one.guest, `${cause}. To restore it, run: ${restoreCommand([one.source])}`);
  }
  return { ...identity, saved, guests, removed, warnings };
}

function selectCluster(
  all: readonly ClusterBackups[],
  location: string,
  wanted: string | undefined,
): ClusterBackups {
  if (all.length === 0)
    fail(
      `${location} contains no readable backups. Specify the target of picket guest backup, and mount its file system`,
    );
  const [only, other] = all.filter(({ cluster, clusterId }) =>
    [undefined, cluster, clusterId].includes(wanted),
  );
  if (only !== undefined && other === undefined) return only;
  const choices = all.map(({ cluster, clusterId = cluster, backups }) => {
    const guests = firstOf([...new Set(backups.flatMap(({ guest }) => guest || []))], 3);
    return `--cluster ${clusterId}  (${cluster}, until ${backups.map(timeOf).at(-1)}: ${guests})`;
  });
  const problem = only === undefined ? `no backups of the cluster ${wanted}` : 'backups of several clusters';
  return fail([`${location} contains ${problem}. Specify one of these options:`, ...choices].join('\n  '));
}

async function openNewest(newest: ListedBackup, all: readonly ListedBackup[]): Promise<Backup | string> {
  try {
    const own = all.filter(({ guest }) => guest === newest.guest);
    requireKnownLatest(own.map((one) => ({ source: one.source, time: Date.parse(timeOf(one)) })));
    return { ...(await newest.open()), latestOf: '' };
  } catch (error) {
    const previous = all.findLast(
      (one) => one !== newest && one.guest === newest.guest && one.origin !== undefined,
    );
    return `${errorMessage(error)}${previous ? `. To restore the previous backup, run: ${restoreCommand([previous.source])}` : ''}`;
  }
}

async function newestConfig(
  opened: ReadonlyMap<ListedBackup, Backup | string>,
  warn: (text: string) => void,
): Promise<SavedConfig | undefined> {
  for (const [from, backup] of opened) {
    if (typeof backup === 'string' || backup.manifest.config === undefined) continue;
    try {
      const text = Buffer.from(await backup.readFile(backup.manifest.config)).toString();
      return { text, config: parseConfig(text), from };
    } catch (error) {
      warn(`The cluster.xml in ${from.source} is not used: ${errorMessage(error)}`);
    }
  }
  warn(
    'The backups contain no usable cluster.xml, so they may include recently removed guests. Omit those with --except.',
  );
  return undefined;
}

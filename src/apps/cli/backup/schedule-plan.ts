/** `picket guest schedule`: tests the settings on the online nodes, and writes them to cluster.xml. */
import { openStore } from '#src/admin/backup/open.ts';
import { RESTIC_PREFIX } from '#src/admin/backup/restic/location.ts';
import { requireNothingExpired } from '#src/admin/backup/retention/default-policy.ts';
import { parsePolicy } from '#src/admin/backup/retention/policy.ts';
import { currentPeriod, localTimeZone } from '#src/admin/backup/schedule.ts';
import {
  changedSettings,
  guestsToOmit,
  type ScheduleOptions,
  withSecrets,
} from '#src/admin/backup/schedule-settings.ts';
import {
  environmentOf,
  localPath,
  parseIncremental,
  parseRate,
  SERVICE,
} from '#src/admin/backup/settings.ts';
import { type Cluster, fail, type Node, namesOf, USUAL } from '#src/admin/storage/node.ts';
import { onEach, type Plan, type Step, settled } from '#src/admin/storage/plan.ts';
import { requireOk } from '#src/admin/storage/services.ts';
import { requireSharedDirectory } from '#src/admin/storage/shared-directory.ts';
import { sizeText } from '#src/admin/storage/values.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { listed } from '#src/conditions/format.ts';
import { upgradeRefusal } from '#src/conditions/upgrade.ts';
import { backupChanges, omittedGuests } from '#src/config/backup.ts';
import { BACKUP_SETTINGS } from '#src/config/backup-recipes.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { BackupConfig } from '#src/config/model.ts';
import { differingNodes, editableConfig, legacySchedules, unlistedGuests } from './schedule-migration.ts';

const RESUME =
  'No backups are scheduled. The backups and the settings are kept; to resume, run: picket guest schedule';

export async function planSchedule(
  cluster: Cluster,
  names: readonly string[],
  options: ScheduleOptions,
): Promise<Plan> {
  const { client, local, nodes, absent = [], who } = cluster;
  const refusal = upgradeRefusal('Changing the backup schedule', (await client.status()).nodesToUpgrade);
  if (refusal !== undefined) fail(refusal);
  const { config, edit } = await editableConfig(cluster);
  const files = config.backup === undefined ? await legacySchedules(cluster) : [];
  const [legacy] = files;
  const holders = [local, ...nodes];
  const present = config.backup ?? legacy?.backup;
  if (present === undefined && options.off === true)
    return { steps: [], result: () => ({ ok: true, message: 'No backups are scheduled.' }) };

  const wasOmitted = [...omittedGuests(config), ...(legacy ? unlistedGuests(config, legacy) : [])];
  const omitted = guestsToOmit(config, wasOmitted, names, options);
  const wanted = await withSecrets(
    changedSettings(present, options, process.env, localTimeZone()),
    config,
    holders,
  );
  const { target, schedule, summary } = await validated(wanted, omitted, cluster);
  const backup = wanted.enabled ? await withMountPoint(cluster, wanted, target) : wanted;
  const next = edit(backup, omitted);
  // A file that cannot be converted as it is, such as one without its password, is compared with nothing.
  const before = legacy && (await withSecrets(legacy.backup, config, holders).catch(() => undefined));
  const changes = [
    ...(legacy ? [`the schedule moves from ${BACKUP_SETTINGS}`] : []),
    ...backupChanges({ ...config, ...(before && { backup: before }) }, next.config),
  ];
  const affected = changes.length === 0 ? [] : nodes;
  const change: Step = {
    text: `Change cluster.xml: ${changes.join('; ')}`,
    async run() {
      const why = 'picket guest schedule';
      requireOk(await client.config.push({ text: next.text, name: 'cluster.xml', who, why }));
    },
  };
  const retention: Step = {
    text: 'Verify that the default of --keep removes no existing backup',
    changesNothing: true,
    async run() {
      const store = openStore(backup.to, { ...process.env, ...environmentOf(backup) });
      const guests = [...guestsOf(config).keys()].filter((guest) => !omitted.includes(guest));
      await requireNothingExpired(store, guests, await client.status());
    },
  };
  const tests = [
    ...onEach(nodes, `Test ${target} and the SSH logins`, (node) => test(node, backup), {
      changesNothing: true,
    }),
    ...requireShared(cluster, localPath(target)),
    ...(present === undefined && options.keep === undefined ? [retention] : []),
  ];
  return {
    steps: [
      ...(backup.enabled ? tests : []),
      // It would still remove backups according to the previous policy.
      ...onEach(present ? affected : [], 'Cancel any run with the previous settings', (node) =>
        node.run(['systemctl', 'stop', SERVICE]),
      ),
      ...(changes.length === 0 ? [] : [change]),
      ...onEach(
        backup.enabled ? nodes : [],
        'Start the backups that are due',
        (node) => node.run(['systemctl', 'start', '--no-block', SERVICE]),
        { changesNothing: true },
      ),
    ],
    warnings: [
      ...differingNodes(files).map(
        (name) => `${name} has other settings in ${BACKUP_SETTINGS}, which no longer apply.`,
      ),
      ...(backup.enabled && absent.length > 0
        ? [`The target is not tested on the offline nodes: ${namesOf(absent)}.`]
        : []),
    ],
    result: () => ({ ok: true, target, schedule, message: backup.enabled ? summary : RESUME }),
  };
}

/** Throws if a run could not use the settings. */
async function validated(backup: BackupConfig, omitted: readonly string[], { clock }: Cluster) {
  const environment = environmentOf(backup);
  const { SCHEDULE: calendar = '', KEEP: keep = '' } = environment;
  const target = openStore(backup.to, environment).location;
  const rate = parseRate(backup.rate);
  const incremental = target.startsWith(RESTIC_PREFIX)
    ? 0
    : parseIncremental(backup.incremental, backup.after);
  const isPruned = parsePolicy(keep) !== undefined;
  if (backup.enabled) await currentPeriod(calendar, clock.wall());
  const summary = [
    `All guests${omitted.length === 0 ? '' : ` except ${listed(omitted)}`} are backed up to ${target} at ${calendar}.`,
    ...(incremental > 0
      ? [
          `Each full backup is followed by up to ${incremental} incremental ones, which require it. Do not delete backups with your own script.`,
        ]
      : []),
    ...(rate === undefined ? [] : [`Each node reads at most ${sizeText(rate)}/s.`]),
    isPruned
      ? `Old backups are removed with --keep ${keep}.`
      : 'Old backups are never removed. To remove them, specify --keep.',
    'picket status shows the progress and the last good backups.',
  ];
  return { target, schedule: backup.at, summary: summary.map(oneLine).join('\n') };
}

/** Records the mount that has the target, which /etc/fstab may not list. Without it, a node would write to its own disk. */
async function withMountPoint(
  { nodes }: Cluster,
  backup: BackupConfig,
  target: string,
): Promise<BackupConfig> {
  if (target.startsWith(RESTIC_PREFIX)) return { ...backup, mountpoint: '' };
  // cd triggers an automount.
  const script = 'cd "$0" || exit 0; exec findmnt -nlo TARGET --target .';
  const found = await settled(
    nodes.map(async (node) => {
      const mounts = await node.run(['timeout', '-sKILL', '60', 'sh', '-c', script, target]);
      return mounts.split('\n')[0] ?? '';
    }),
  );
  const [point = '/', other] = new Set(found);
  return { ...backup, mountpoint: point !== '/' && other === undefined ? point : '' };
}

/** The test is a unit, so that it has the environment of a scheduled run instead of the operator's. */
async function test(node: Node, backup: BackupConfig): Promise<void> {
  const properties = ['User=root', 'RuntimeMaxSec=240', 'TimeoutStopSec=5'];
  const unit = ['--quiet', '--wait', '--pipe', '--collect', ...properties.map((one) => `--property=${one}`)];
  const { code, stderr } = await node.attempt(['systemd-run', ...unit, 'picket', 'backup-helper', '--test'], {
    ...USUAL,
    input: JSON.stringify(backup),
  });
  if (code !== 0)
    fail(
      `the test failed on ${node.name}: ${oneLine(stderr.replace(/^picket: /, '').trim()) || 'it timed out'}`,
    );
}

function requireShared(cluster: Cluster, directory: string | undefined): readonly Step[] {
  if (directory === undefined || cluster.nodes.length === 1) return [];
  const run = () =>
    requireSharedDirectory(cluster, cluster.nodes, directory, 'Mount the same file system on all nodes');
  return [{ text: `Verify that all nodes share ${directory}`, changesNothing: true, run }];
}

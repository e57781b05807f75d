/** Moves the schedule from the backup.env files of 0.3.0 to cluster.xml. */
import { type LegacySettings, legacySettings, TIMER_LINK } from '#src/admin/backup/legacy-settings.ts';
import { openStore } from '#src/admin/backup/open.ts';
import { localTimeZone } from '#src/admin/backup/schedule.ts';
import { withSecrets } from '#src/admin/backup/schedule-settings.ts';
import { readIfPresent } from '#src/admin/backup/stored-schedule.ts';
import { good } from '#src/admin/setup/cluster-files.ts';
import { type Cluster, fail, type Node } from '#src/admin/storage/node.ts';
import { settled } from '#src/admin/storage/plan.ts';
import { requireOk } from '#src/admin/storage/services.ts';
import type { ControlClient } from '#src/api/client.ts';
import { parseVariables, type Variables } from '#src/base/environment-file.ts';
import { sameJson } from '#src/base/json.ts';
import { listed } from '#src/conditions/format.ts';
import { BACKUP_SETTINGS } from '#src/config/backup-recipes.ts';
import { withBackup } from '#src/config/edit/backup.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { BackupConfig, ClusterConfig } from '#src/config/model.ts';
import { withCluster } from '../storage/connect.ts';

export interface LegacySchedule extends LegacySettings {
  readonly node: string;
}

/** The operator is changing cluster.xml, and a new version would interfere with that. */
const CHANGE_IN_PROGRESS = ['config.file-newer', 'config.file-differs', 'config.rollout'];

/** The local node comes first. */
export async function legacySchedules({ local, nodes }: Cluster): Promise<readonly LegacySchedule[]> {
  async function read(node: Node): Promise<readonly LegacySchedule[]> {
    const text = await node.text(BACKUP_SETTINGS);
    if (text === undefined) return [];
    const { backup, guests } = legacySettings(parseVariables(text), localTimeZone());
    const enabled = (await node.attempt(['test', '-L', TIMER_LINK])).code === 0;
    return [{ node: node.name, backup: { ...backup, enabled }, guests }];
  }
  return (await settled([local, ...nodes.filter((node) => node !== local)].map(read))).flat();
}

/** The nodes whose settings differ from those of the first one. */
export function differingNodes([first, ...others]: readonly LegacySchedule[]): readonly string[] {
  const meaning = ({ backup, guests }: LegacySettings): unknown => [
    { ...backup, enabled: true, variables: backup.variables.toSorted((a, b) => (a.name < b.name ? -1 : 1)) },
    guests?.toSorted(),
  ];
  return others.flatMap((one) => (first && sameJson(meaning(first), meaning(one)) ? [] : one.node));
}

export function unlistedGuests(config: ClusterConfig, { guests }: LegacySettings): readonly string[] {
  return [...guestsOf(config).keys()].filter((guest) => guests?.includes(guest) === false);
}

/** The active cluster.xml with its secrets, and a function that returns its next version. */
export async function editableConfig({ client }: Pick<Cluster, 'client'>) {
  const { stored = fail('picketd is too old for this command. Restart it') } = await client.config.show();
  const text = readIfPresent(stored) ?? fail(`${stored} does not exist. Restart picketd`);
  const config = good(text);
  function edit(backup: BackupConfig, omitted: readonly string[]) {
    const edited = withBackup(text, config, backup, omitted);
    if ('problem' in edited) fail(`cannot edit cluster.xml: ${edited.problem}`);
    return { text: edited.text, config: good(edited.text) };
  }
  return { config, edit };
}

/**
 * `variables` are the settings that this node runs with. Does nothing until all nodes are upgraded and online. Throws if an
 * operator must decide.
 */
export async function migrateSchedule(client: ControlClient, variables: Variables): Promise<void> {
  const { nodesToUpgrade = [], nodes, operations = [], conditions = [] } = await client.status();
  if (nodesToUpgrade.length + operations.length > 0) return;
  if (nodes.some(({ standing }) => standing !== 'member')) return;
  if (conditions.some(({ code }) => CHANGE_IN_PROGRESS.includes(code))) return;
  await withCluster(client, 'read', async (current) => {
    const cluster = await current();
    const { config, edit } = await editableConfig(cluster);
    const active = (await legacySchedules(cluster)).filter(({ backup }) => backup.enabled);
    if (config.backup !== undefined) return;
    const differing = differingNodes(active);
    if (differing.length > 0) fail(`it differs on ${listed(differing)}`);
    const legacy = legacySettings(variables, localTimeZone());
    // A misspelled name must not turn into an omitted guest.
    const unknown = legacy.guests?.find((guest) => !guestsOf(config).has(guest));
    if (unknown !== undefined) fail(`GUESTS contains ${unknown}, which is not a guest`);
    openStore(legacy.backup.to);
    const backup = await withSecrets(legacy.backup, config, [cluster.local, ...cluster.nodes]);
    const { text } = edit(backup, unlistedGuests(config, legacy));
    // A frozen or failed guest cannot get its attribute yet.
    if ((await client.config.diff(text, 'cluster.xml')).objections.length > 0) return;
    const why = `move the backup schedule from ${BACKUP_SETTINGS}`;
    const result = await client.config.push({ text, name: 'cluster.xml', who: cluster.who, why });
    // The timers of all nodes elapse together.
    const { version } = await client.config.show();
    if (result.code !== 'AGAIN' && version === config.version) requireOk(result);
  });
}

/** `picket guest schedule`: tests the settings on all nodes, installs them there, and enables the timers. */

import type { ControlClient } from '#src/api/client.ts';
import { openStore } from '#src/apps/backup/open.ts';
import { RESTIC_PREFIX } from '#src/apps/backup/restic/location.ts';
import { parsePolicy } from '#src/apps/backup/retention/policy.ts';
import { currentPeriod } from '#src/apps/backup/schedule.ts';
import { localPath, parseIncremental, parseRate, SERVICE, TIMER } from '#src/apps/backup/settings.ts';
import { type Cluster, copyFile, fail, type Node } from '#src/apps/storage/node.ts';
import { onEach, type Plan, type Step, settled } from '#src/apps/storage/plan.ts';
import { requireSharedDirectory } from '#src/apps/storage/shared-directory.ts';
import { sizeText } from '#src/apps/storage/values.ts';
import { BACKUP_SETTINGS } from '#src/config/backup-recipes.ts';
import { parseVariables, type Variables, withVariables } from '#src/config/environment-file.ts';
import { oneLine } from '#src/config/safe-text.ts';
import { publicTarget } from '#src/config/secrets/backup-credentials.ts';
import { selectGuests } from './run-settings.ts';
import { DEFAULT_SCHEDULE, type ScheduleOptions, SECRET_FILES, settingsText } from './schedule-settings.ts';

type Client = Pick<ControlClient, 'status' | 'backups'>;

interface ScheduledNode extends Node {
  readonly settings: string | undefined;
  readonly hasTimer: { readonly enabled: boolean; readonly active: boolean };
}

const CANDIDATE = `${BACKUP_SETTINGS}.new`;

export async function planSchedule(
  cluster: Cluster,
  client: Client,
  names: readonly string[],
  options: ScheduleOptions,
): Promise<Plan> {
  const { config, local, clock } = cluster;
  const nodes = await settled([local, ...cluster.nodes.filter(({ id }) => id !== local.id)].map(survey));
  if (options.off === true) return planEnd(client, nodes);
  selectGuests(config, names);
  const present = nodes.find(({ settings }) => settings !== undefined)?.settings;
  const text = await withMountPoint(nodes, await settingsText(present, names, options, process.env));
  const variables = parseVariables(text);
  const {
    SCHEDULE: schedule = DEFAULT_SCHEDULE,
    KEEP: keep = '',
    RATE = '',
    INCREMENTAL = '',
    GUESTS: guests = '--all',
  } = variables;
  const target = targetOf(variables);
  const rate = parseRate(RATE);
  const incremental = target.startsWith(RESTIC_PREFIX)
    ? 0
    : parseIncremental(INCREMENTAL, variables['AFTER']);
  const isPruned = parsePolicy(keep) !== undefined;
  await currentPeriod(schedule, clock.wall());

  const secrets = target.startsWith(RESTIC_PREFIX) ? await copySecrets(nodes, variables) : [];
  const changes = [
    // It would still remove backups according to the previous policy, even on the node whose file the operator has edited.
    ...onEach(
      nodes.some(({ settings = text }) => settings !== text) ? nodes : [],
      'Cancel any run with the previous settings',
      (node) => node.run(['systemctl', 'stop', SERVICE]),
    ),
    ...onEach(
      nodes.filter(({ settings }) => settings !== text),
      `Write ${BACKUP_SETTINGS}`,
      (node) => install(node, text),
    ),
    ...(await endRecords(client, nodes, target)),
    ...onEach(
      nodes.filter(({ hasTimer }) => !hasTimer.enabled || !hasTimer.active),
      `Enable ${TIMER}`,
      (node) => node.run(['systemctl', 'enable', '--now', TIMER]),
    ),
  ];
  const changed = secrets.length + changes.length > 0;
  return {
    steps: [
      ...secrets,
      ...onEach(nodes, `Test ${target} and the SSH logins`, (node) => test(node, text), {
        changesNothing: true,
      }),
      ...requireShared(cluster, localPath(target)),
      ...changes,
      // This also records the schedule, and ends a warning about a node's earlier settings.
      ...onEach(changed ? nodes : [], 'Start the backups that are due', (node) =>
        node.run(['systemctl', 'start', '--no-block', SERVICE]),
      ),
    ],
    warnings: [
      ...nodes
        .filter(({ settings }) => settings !== undefined && settings !== present)
        .map(
          ({ name }) =>
            `${name} has other settings, which are replaced. A copy is kept in ${BACKUP_SETTINGS}.orig.`,
        ),
      ...(isPruned ? [] : ['Old backups are never removed. To remove them, specify --keep.']),
      ...(incremental > 0
        ? ['An incremental backup requires the earlier ones, so do not delete backups with your own script.']
        : []),
    ],
    result: () => ({
      ok: true,
      changed,
      target,
      schedule,
      message: [
        `${guests === '--all' ? 'All guests are' : `The guests ${guests} are`} backed up to ${target} at ${schedule}.`,
        ...(incremental > 0
          ? [`Each full backup is followed by up to ${incremental} incremental ones.`]
          : []),
        ...(rate === undefined ? [] : [`Each node reads at most ${sizeText(rate)}/s.`]),
        ...(isPruned ? [`Old backups are removed with --keep ${keep}.`] : []),
        'picket status shows the progress and the last good backups.',
      ]
        .map(oneLine)
        .join('\n'),
    }),
  };
}

async function planEnd(client: Client, nodes: readonly ScheduledNode[]): Promise<Plan> {
  const steps = [
    ...onEach(
      nodes.filter(({ hasTimer }) => hasTimer.enabled || hasTimer.active),
      `Disable ${TIMER}, and cancel a backup in progress`,
      async (node) => {
        await node.run(['systemctl', 'disable', '--now', TIMER]);
        await node.run(['systemctl', 'stop', SERVICE]);
      },
    ),
    ...(await endRecords(client, nodes)),
  ];
  const message =
    'No backups are scheduled. The backups and the settings are kept; to resume, run: picket guest schedule';
  return { steps, result: () => ({ ok: true, changed: steps.length > 0, message }) };
}

async function survey(node: Node): Promise<ScheduledNode> {
  const is = async (state: string) => (await node.attempt(['systemctl', `is-${state}`, TIMER])).code === 0;
  const hasTimer = { enabled: await is('enabled'), active: await is('active') };
  return { ...node, settings: await node.text(BACKUP_SETTINGS), hasTimer };
}

function targetOf(variables: Variables): string {
  return openStore(variables['TARGET'] ?? '', variables).location;
}

/** Records the mount that has the target, which /etc/fstab may not list. Without it, a node would write to its own disk. */
async function withMountPoint(nodes: readonly Node[], text: string): Promise<string> {
  const variables = parseVariables(text);
  const target = targetOf(variables);
  const { MOUNTPOINT: earlier = '' } = variables;
  const found = await settled(
    (target.startsWith(RESTIC_PREFIX) ? [] : nodes).map(async (node) => {
      const { stdout } = await node.attempt([
        'timeout',
        '-sKILL',
        '60',
        'df',
        '--output=target',
        `${target}/.`,
      ]);
      return stdout.split('\n')[1] ?? '';
    }),
  );
  const [point = '/', other] = new Set(found);
  const wanted = point !== '/' && other === undefined ? point : '';
  return wanted === earlier ? text : withVariables(text, { MOUNTPOINT: wanted });
}

/** The schedule of an earlier target would become overdue. */
async function endRecords(
  client: Client,
  nodes: readonly ScheduledNode[],
  kept = '',
): Promise<readonly Step[]> {
  const earlier = nodes.flatMap(({ settings = '' }) => {
    try {
      return publicTarget(targetOf(parseVariables(settings)));
    } catch {
      return [];
    }
  });
  return ((await client.status()).backups?.schedules ?? [])
    .filter(({ target }) => earlier.includes(target) && target !== publicTarget(kept))
    .map(({ target }) => ({
      text: `Stop expecting backups to ${target}`,
      async run() {
        const { code, message } = await client.backups.endSchedule(target);
        if (code !== 'SUCCESS') fail(message);
      },
    }));
}

/** An existing file is never replaced, because it may have the only password of another repository. */
async function copySecrets(nodes: readonly Node[], variables: Variables): Promise<readonly Step[]> {
  const steps: Step[] = [];
  for (const path of SECRET_FILES.flatMap((name) => variables[name] || [])) {
    const texts = await settled(nodes.map((node) => node.text(path)));
    const source =
      nodes.find((_, index) => texts[index] !== undefined) ??
      fail(
        `${path} does not exist on any node. Create it as described under "Back up to restic" in docs/backup.md`,
      );
    const lacking = nodes.filter((_, index) => texts[index] === undefined);
    steps.push(
      ...onEach(lacking, `Install ${path} from ${source.name}`, (node) =>
        copyFile(source, path, node, { path, mode: 0o600 }),
      ),
    );
  }
  return steps;
}

/** The test is a unit, so that it has the environment of a scheduled run instead of the operator's. */
async function test(node: Node, text: string): Promise<void> {
  await node.write(CANDIDATE, text, 0o600);
  const properties = [`EnvironmentFile=${CANDIDATE}`, 'User=root', 'RuntimeMaxSec=240', 'TimeoutStopSec=5'];
  const unit = ['--quiet', '--wait', '--pipe', '--collect', ...properties.map((one) => `--property=${one}`)];
  const { code, stderr } = await node.attempt(['systemd-run', ...unit, 'picket', 'backup-helper', '--test']);
  await node.run(['rm', '-f', CANDIDATE]);
  if (stderr.includes('unknown option'))
    fail(`${node.name} has an older version of Picket. Upgrade it first`);
  if (code !== 0)
    fail(
      `the test failed on ${node.name}: ${oneLine(stderr.replace(/^picket: /, '').trim()) || 'it timed out'}`,
    );
}

function requireShared(cluster: Cluster, directory: string | undefined): readonly Step[] {
  if (directory === undefined) return [];
  const run = () =>
    requireSharedDirectory(cluster, cluster.nodes, directory, 'Mount the same file system on all nodes');
  return [{ text: `Verify that all nodes share ${directory}`, changesNothing: true, run }];
}

async function install(node: ScheduledNode, text: string): Promise<void> {
  if (node.settings !== undefined) await node.write(`${BACKUP_SETTINGS}.orig`, node.settings, 0o600);
  await node.write(BACKUP_SETTINGS, text, 0o600);
}

/**
 * Selects and performs the next step of `picket config apply`. If startup settings change, the file is first stored on
 * every node and the daemons are restarted one at a time. The last step is an ordinary push.
 */

import type { ConfigApplyResult } from '#src/api/types/config-results.ts';
import type { ConfigApplyCommand, StepResult } from '#src/api/types/rolling.ts';
import type { WitnessStatus } from '#src/api/types/status.ts';
import type { ConfigRequest, ConfigState } from '#src/cluster/base/call-schemas.ts';
import type { Configuration } from '#src/cluster/base/configuration.ts';
import { diffConfig } from '#src/cluster/config/diff.ts';
import { OUTAGE } from '#src/cluster/config/host-check.ts';
import type { ConfigManager } from '#src/cluster/config/manager.ts';
import { nodeChanges, withRunning } from '#src/cluster/config/restart-parts.ts';
import { nameOf } from '#src/cluster/ledger/config-record.ts';
import { nodesToUpgrade } from '#src/cluster/ledger/upgrade.ts';
import type { Preview } from '#src/cluster/operations/rolling/preview.ts';
import { unreadableRefusal, upgradeRefusal } from '#src/conditions/upgrade.ts';
import { isReweighted } from '#src/config/membership/pair.ts';
import { maskSecrets, secretAttributes } from '#src/config/secrets/secrets.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { type CopyHolders, droppedCopies, removalRefusal } from '#src/preflight/drbd/stranded-copies.ts';
import type { OperationTracker } from '../tracker.ts';
import { type MemberState, type Members, namesOf, type RollingDeps, step } from './members.ts';
import { hasSameNodes, nodeChangeObjection } from './mixed-settings.ts';

export interface ConfigApplyDeps extends RollingDeps {
  readonly configManager: Pick<ConfigManager, 'localConfig' | 'push'>;
  readonly preview: Pick<Preview, 'of'>;
  readonly members: Members<ConfigRequest, ConfigState>;
  readonly operations: Pick<OperationTracker, 'enter' | 'current'>;
  readonly witness: () => WitnessStatus | undefined;
}

export async function applyStep(
  deps: ConfigApplyDeps,
  command: ConfigApplyCommand,
): Promise<ConfigApplyResult> {
  const { agents, configuration: source } = deps.node;
  const { current, config: running } = deps.configManager.localConfig;
  const next = await numbered(deps, command, current);
  if ('state' in next) return next;
  const isActive = next.digest === current.digest;
  if (!isActive && (command.base ?? current.digest) !== current.digest)
    return step(
      'refused',
      `${nameOf(current)} was applied in the meantime. Compare it with your change, and try again`,
    );

  const toUpgrade = (): readonly string[] =>
    nodesToUpgrade({
      self: deps.self,
      config: next.config,
      ledger: deps.ledger(),
      peers: deps.membership().peers(),
    });
  const tooEarly = isActive ? undefined : unreadableRefusal(next.config, toUpgrade());
  if (tooEarly !== undefined) return step('refused', 'the cluster is being upgraded', [tooEarly]);

  const { operation, dryRun } = command;
  const changesNodes = operation?.kind === 'node-change';
  const { added, removed, kept } = nodeChanges(current.config, changesNodes ? next.config : current.config);
  // After an interrupted node change, any other change restores the active list of nodes.
  const mayDiffer = changesNodes || hasSameNodes(current.config, next.config);
  const stopped =
    operation && (await deps.operations.enter(operation.kind, dryRun === true ? undefined : operation));
  if (stopped !== undefined) return stopped;
  const survey = await deps.members.survey(next.text, kept);
  if ('state' in survey) return survey;
  const { members, absences } = survey;
  const restarts = members.filter(({ needsRestart }) => needsRestart);
  // A change without restarts may be an urgent repair, so no operation excludes it.
  const excluded =
    restarts.length > 0 && operation === undefined ? await deps.operations.enter('config-apply') : undefined;
  if (excluded !== undefined) return excluded;
  if (restarts.length > 0 && absences.length > 0)
    return step('refused', 'this change requires a daemon restart on every node', absences);
  const foreign = members.filter(({ pending }) => pending !== undefined && pending !== next.digest);
  if (foreign.length > 0 && command.force !== true)
    return step(
      'refused',
      `${source.path} on ${namesOf(foreign)} contains another change that is not active yet`,
      [
        `to finish that change, run on ${foreign[0]?.name}: picket config apply ${source.path}`,
        'to replace it with yours, use --force',
      ],
    );
  if (isActive && restarts.length + foreign.length === 0)
    return step('done', `${nameOf(current)} is ${dryRun === true ? 'already active' : 'active'}`);

  // The previous release counts only its own votes during the change, so two partitions could have quorum.
  if (isReweighted(current.config.nodes, next.config.nodes)) {
    const refusal = upgradeRefusal('Changing the votes of a node', toUpgrade());
    if (refusal !== undefined) return step('refused', 'the cluster is being upgraded', [refusal]);
  }

  const present = deps.membership().agreement.activeView?.members.map(({ id }) => id) ?? [];
  // Once a daemon counts the new votes, finishing the change is the quickest way back to quorum.
  if (changesNodes && restarts.length === members.length) {
    // The witness excludes a removed voter only if it has voted for the successor. See isUseful in quorum/watch.ts.
    const isRecorded =
      !isReweighted(current.config.nodes, next.config.nodes) ||
      members.every(({ name }) => deps.witness()?.holders.includes(name));
    const objection = nodeChangeObjection(
      current.config,
      next.config,
      present,
      isRecorded && reachesWitness(deps, members),
    );
    if (objection !== undefined)
      return step('refused', 'the cluster would lose quorum during this change', [objection]);
  }

  const losses: string[] = [];
  for (const node of removed) {
    const leaving = await deps.members.survey(next.text, [node]);
    const own = 'state' in leaving ? [] : leaving.members;
    losses.push(...droppedCopies(current.config, node, holdersOf(members), holdersOf(own)));
  }
  if (losses.length > 0 && command.dropCopies !== true) return removalRefusal(losses);

  const effects = await diffConfig({
    clock: deps.clock,
    inUse: current,
    running: withRunning(running, next.config),
    next: { configuration: next, problems: next.warnings },
    ledger: deps.membership().agreement.ledger,
    agents,
  });
  if (!effects.ok) return step('refused', 'this version cannot be applied now', effects.objections);
  const busy = restarts.length > 0 ? members.find((member) => member.busy !== undefined)?.busy : undefined;
  if (busy !== undefined) return step('waiting', `waiting for ${busy}`);

  const send = async (action: ConfigRequest['action'], to: readonly MemberState<ConfigState>[]) => {
    for (const member of to) {
      const seen = { active: current.digest, pending: member.pending };
      const obstacle = await deps.members.send([member], {
        action,
        text: next.text,
        seen,
        changesNodes: mayDiffer,
      });
      if (obstacle !== undefined) return obstacle;
    }
    return undefined;
  };
  const obstacle = await send('check', restarts.length > 0 ? members : []);
  if (obstacle !== undefined) return obstacle;
  if (dryRun === true) {
    const text = maskSecrets(next.text, secretAttributes(agents));
    const { outage, ...predicted } = await deps.preview.of(next, command.name ?? 'cluster.xml');
    if (outage.length > 0) return step('refused', OUTAGE, outage);
    const preview = { ...predicted, warnings: [...predicted.warnings, ...losses] };
    const plan = { text, effects, preview, restarts: restarts.map(({ name }) => name) };
    return { ...step('planned', `${nameOf(next)} can be applied`, next.warnings), plan };
  }

  // The restarted daemons could no longer fence a removed node.
  const active = [...removed, ...nodeChanges(running, next.config).removed].find(({ id }) =>
    ['member', 'held', 'lost'].includes(nodeRecord(deps.ledger(), id).standing),
  );
  if (active !== undefined) return step('waiting', `waiting for ${active.name} to leave the cluster`);

  // A daemon takes its startup settings from a newer file, or else from the active version.
  const stale =
    restarts.length > 0 && !isActive ? members.filter(({ pending }) => pending !== next.digest) : foreign;
  if (stale.length > 0)
    return (await send('store', stale)) ?? step('progress', `stored ${nameOf(next)} on ${namesOf(stale)}`);
  const [first] = restarts;
  if (first !== undefined) {
    // A single node forms no view after its restart until the added node runs.
    const peer = kept.length === 1 && added[0] !== undefined && { needsDaemon: added[0].name };
    return (
      (await send('restart', [first])) ?? {
        ...step('progress', `restarting picketd on ${first.name}`),
        ...peer,
      }
    );
  }
  const { who, why, name = 'cluster.xml' } = command;
  const { ok, code, message, problems } = await deps.configManager.push({ text: next.text, name, who, why });
  // If the witness has failed since the first restart, only the added node's vote restores quorum.
  const voter = code === 'QUORUM' ? added.find(({ id }) => !present.includes(id)) : undefined;
  if (voter !== undefined)
    return { ...step('waiting', `waiting for picketd on ${voter.name}`), needsDaemon: voter.name };
  return step(ok ? 'done' : code === 'AGAIN' ? 'waiting' : 'refused', message, problems);
}

/** The witness is reported as reachable for a deadtime after it has failed, so this applies the shorter warntime. */
function reachesWitness(deps: ConfigApplyDeps, members: readonly MemberState<ConfigState>[]): boolean {
  const { keepalive, warntime } = deps.config().heartbeat;
  return (
    (deps.witness()?.silentFor ?? Infinity) < warntime + keepalive &&
    deps.witness()?.diskFault === undefined &&
    members.every(({ id }) => deps.membership().peer(id)?.heartbeat?.lacksWitness !== true)
  );
}

function holdersOf(members: readonly ConfigState[]): readonly CopyHolders[] {
  return members.flatMap(({ copyHolders = [] }) => copyHolders);
}

/** Restores the masked values and sets config_version. Returns the active version if nothing else differs from it. */
async function numbered(
  { node, configManager }: ConfigApplyDeps,
  { text, name = 'cluster.xml' }: ConfigApplyCommand,
  current: Configuration,
): Promise<(Configuration & { readonly warnings: readonly string[] }) | StepResult> {
  const { withVersion, parse } = node.configuration;
  const { version } = current.config;
  let { configuration, problems } = await configManager.localConfig.complete(text, name);
  if (configuration !== undefined && configuration.config.version <= version) {
    if (withVersion(configuration.text, version) === current.text) return { ...current, warnings: [] };
    const increased = withVersion(configuration.text, version + 1) ?? configuration.text;
    ({ configuration, problems } = await parse(increased, name));
  }
  return configuration === undefined
    ? step('refused', 'the file has errors', problems)
    : { ...configuration, warnings: problems };
}

/** `picket config diff`: computes the effect of pushing a file. */
import type { ConfigDiff, ConfigServiceDiff } from '#src/api/types/config-results.ts';
import { duration, took } from '#src/base/elapsed-time.ts';
import { sameJson } from '#src/base/json.ts';
import type { Clock } from '#src/base/ports.ts';
import { startSlices } from '#src/base/time-slices.ts';
import type { Configuration, ReadFile } from '#src/cluster/base/configuration.ts';
import { configRecord } from '#src/cluster/ledger/config-record.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import { targetsOf } from '#src/config/alerts.ts';
import { backupChanges } from '#src/config/backup.ts';
import type { ServiceDelta } from '#src/config/delta.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Ledger } from '#src/membership/types.ts';
import { planChange } from './plan.ts';
import { restartObjections } from './restart-parts.ts';

export interface DiffInput {
  readonly inUse: Configuration;
  /** The configuration as this daemon uses it. */
  readonly running: ClusterConfig;
  readonly next: ReadFile;
  readonly ledger: Ledger;
  readonly agents: AgentRegistry;
  readonly clock: Clock;
}

export async function diffConfig({
  inUse,
  running,
  next,
  ledger,
  agents,
  clock,
}: DiffInput): Promise<ConfigDiff> {
  const from = { version: inUse.config.version, digest: inUse.digest };
  const { configuration, problems, errors = problems } = next;
  if (configuration === undefined)
    return { ok: false, from, to: null, problems, errors, objections: [], services: [], others: [] };
  const { config, digest } = configuration;
  const to = { version: config.version, digest };
  if (digest === inUse.digest)
    return { ok: true, from, to, problems, objections: [], services: [], others: [] };
  const yieldIfDue = startSlices(clock);
  const others = otherChanges(running, config);
  await yieldIfDue();
  const plan = planChange(running, config, configRecord(ledger), ledger, agents);
  await yieldIfDue();
  const objections = [
    ...(config.version > from.version
      ? []
      : [
          `config_version must be higher than the active version, ${from.version}; picket config apply increases it`,
        ]),
    ...restartObjections(running, config),
    ...plan.objections.map(({ text }) => text),
  ];
  return {
    ok: objections.length === 0,
    from,
    to,
    problems,
    objections,
    services: plan.deltas.map((delta) => showService(delta, running, ledger)),
    others,
  };
}

function showService(delta: ServiceDelta, running: ClusterConfig, ledger: Ledger): ConfigServiceDiff {
  const { service, change, changed, settings, leftAlone } = delta;
  const owner = serviceEntry(ledger, service)?.owner ?? 0;
  const ids = (resources: ServiceDelta['stop']): readonly string[] => resources.map(({ id }) => id);
  return {
    service,
    change,
    changed,
    settings,
    leftAlone,
    owner: running.nodes.find(({ id }) => id === owner)?.name ?? null,
    stop: ids(delta.stop),
    start: ids(delta.start),
    reconfigure: ids(delta.reconfigure),
  };
}

/** Changes outside the services. They take effect immediately and stop nothing. */
function otherChanges(before: ClusterConfig, after: ClusterConfig): readonly string[] {
  const lines: string[] = [];
  for (const node of before.nodes) {
    const next = after.nodes.find(({ id }) => id === node.id);
    if (next !== undefined && !sameJson(node.fence, next.fence)) lines.push(`fence methods of ${node.name}`);
    if (next !== undefined && !sameJson(node.unfence, next.unfence)) lines.push(`unfencing of ${node.name}`);
    if (next !== undefined && !sameJson(node.ignoreHardware, next.ignoreHardware))
      lines.push(`ignore_hardware of ${node.name}`);
  }
  if (!sameJson(before.fencing, after.fencing)) lines.push('<fence_daemon>');
  lines.push(...namedChanges('failoverdomain', before.domains, after.domains));
  lines.push(...namedChanges('health', before.health, after.health));
  lines.push(...namedChanges('alert', targetsOf(before), targetsOf(after)));
  if (!sameJson(before.notify, after.notify)) lines.push('<notify>');
  lines.push(...backupChanges(before, after));
  const { noQuorumGrace, noQuorumPolicy } = before.quorum;
  if (noQuorumGrace !== after.quorum.noQuorumGrace)
    lines.push(`no_quorum_grace becomes ${took(after.quorum.noQuorumGrace)}`);
  if (noQuorumPolicy !== after.quorum.noQuorumPolicy)
    lines.push(`no_quorum_policy becomes ${after.quorum.noQuorumPolicy}`);
  if (before.replicationLink !== after.replicationLink)
    lines.push(
      after.replicationLink === undefined
        ? 'the replication role is removed'
        : `the replication link becomes ${after.replicationLink}`,
    );
  if (before.overcommit !== after.overcommit)
    lines.push(`overcommit becomes ${after.overcommit ?? 'unlimited'}`);
  if (before.onNetworkLoss !== after.onNetworkLoss)
    lines.push(`on_network_loss becomes ${after.onNetworkLoss ?? 'warn'}`);
  if (before.networkProbes !== after.networkProbes)
    lines.push(
      `network_probes becomes ${after.networkProbes ? 'yes, which adds a MAC address per host and guest bridge' : 'no'}`,
    );
  if (before.skipNetworkProbes?.join() !== after.skipNetworkProbes?.join())
    lines.push(
      `skip_network_probes ${after.skipNetworkProbes === undefined ? 'is removed' : `becomes ${after.skipNetworkProbes.join()}`}`,
    );
  if (before.trialInterval !== after.trialInterval)
    lines.push(`trial_interval becomes ${interval(after.trialInterval)}`);
  if (before.verifyInterval !== after.verifyInterval)
    lines.push(`verify_interval becomes ${interval(after.verifyInterval)}`);
  if (before.maxParallel !== after.maxParallel || before.statusPollInterval !== after.statusPollInterval)
    lines.push('<rm> settings');
  return lines;
}

function interval(ms: number | undefined): string {
  return ms === undefined ? 'never' : duration(ms);
}

function namedChanges(
  what: string,
  before: readonly { readonly name: string }[],
  after: readonly { readonly name: string }[],
): readonly string[] {
  const names = new Set([...before, ...after].map(({ name }) => name));
  const byName = [before, after].map((list) => Map.groupBy(list, ({ name }) => name));
  return [...names].flatMap((name) => {
    const [old, next] = byName.map((all) => all.get(name)?.[0]);
    if (sameJson(old, next)) return [];
    const suffix = old === undefined ? ' is new' : next === undefined ? ' is removed' : '';
    return [`${what} ${name}${suffix}`];
  });
}

/** Reads from the ledger what each member can take over. This is the same whichever node fails. */

import type { ReadinessCause } from '#src/api/types/readiness.ts';
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { hasPrerequisites } from '#src/cluster/health/cluster-prerequisites.ts';
import { differingResources } from '#src/cluster/ledger/difference-records.ts';
import { standbyDirective } from '#src/cluster/ledger/directive-records.ts';
import { fitnessOf } from '#src/cluster/ledger/fitness-records.ts';
import {
  type HealthFinding,
  healthFinding,
  healthRecord,
  type NetworkState,
  UNFENCE_CHECK,
} from '#src/cluster/ledger/health-records.ts';
import { memoryOf } from '#src/cluster/ledger/memory-records.ts';
import { networksOf } from '#src/cluster/ledger/network-records.ts';
import type { Unready } from '#src/cluster/ledger/prerequisite-records.ts';
import { prerequisiteRecordOf } from '#src/cluster/ledger/prerequisite-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { storageFaultOf, storageFaults } from '#src/cluster/ledger/storage-records.ts';
import type { GuestTrial } from '#src/cluster/ledger/trial-records.ts';
import { warningsOf } from '#src/cluster/ledger/warning-records.ts';
import { type Advice, advise, joined } from '#src/conditions/advise.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { mentions } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import { restoreStorage } from '#src/conditions/remedies.ts';
import { run } from '#src/conditions/step.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { Ledger, Member, NodeId, View } from '#src/membership/types.ts';
import { migratableAmong } from '#src/resources/migratable.ts';
import { unrefutedFailures } from '#src/resources/rules/failed-starts.ts';
import type { NodeMemory } from '#src/resources/rules/memory.ts';
import { downtimeText, moveEffects } from '#src/resources/rules/move-effects.ts';
import { createServiceIndex } from '#src/resources/rules/service-index.ts';
import { newEntry } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { PartContext } from '../part.ts';
import { clusterTrials } from '../status/trials.ts';

export type Cause = Omit<ReadinessCause, 'services'>;

export interface SurveyInput {
  readonly config: ClusterConfig;
  readonly view: View;
  readonly ledger: Ledger;
  readonly agents: AgentRegistry;
  readonly ports: Pick<NodeContext, 'clock' | 'log'>;
}

export interface Survey extends Pick<SurveyInput, 'config' | 'ports'> {
  readonly members: readonly NodeId[];
  entry(service: ServiceConfig): ServiceEntry;
  /** Why the service would not start on the member, regardless of the other services. */
  obstacle(node: NodeId, service: ServiceConfig): Cause | undefined;
  /** Why it is not known whether the service would start on the member. The cause is `pending`. */
  doubt(node: NodeId, service: ServiceConfig): Cause | undefined;
  /** The service's DRBD resources whose copies differ. */
  differing(service: ServiceConfig): readonly string[];
  unhealthy(node: NodeId, check: string): HealthFinding | undefined;
  networks(node: NodeId, service: ServiceConfig): readonly NetworkState[];
  memory(node: NodeId): NodeMemory | undefined;
  /** Whether the service is stalled on that node, because its storage hangs or fails there. */
  isStalled(node: NodeId, service: ServiceConfig): boolean;
  /** Whether the service's owner has no usable copy of its data, and reads it from `node`. */
  usesDiskOf(node: NodeId, service: ServiceConfig, owner: NodeId): boolean;
  /** Whether DRBD or the lock manager suspends the service's I/O from the loss of `node` until it has been fenced. */
  awaitsFenceOf(node: NodeId, service: ServiceConfig): boolean;
}

const UNKNOWN = { pending: true, unknown: true } as const;

export function fixedBy({ text, steps }: Advice): Pick<Cause, 'fix' | 'steps'> {
  return { ...(text !== '' && { fix: text }), ...(steps.length > 0 && { steps }) };
}

const REUSE_MS: Millis = 60_000;

/** A plan can be reused while these values stay the same. It depends on the time only after a failure, whose delays expire. */
export function planKey({ state: { config, view, ledger }, clock }: PartContext): readonly unknown[] {
  const hasDelays = config.services.some(({ id }) => {
    const { failedOn = [], notTo = [], unsteady } = serviceEntry(ledger, id) ?? {};
    return failedOn.length + notTo.length > 0 || unsteady !== undefined;
  });
  return [config, view, ledger, hasDelays && Math.floor(clock.now() / REUSE_MS)];
}

export function createSurvey(input: SurveyInput): Survey {
  const { config, view, ledger, agents, ports } = input;
  const now = ports.clock.wall();
  const members = new Map(view.members.map((member) => [member.id, surveyMember(member, input)]));
  const entry = (service: ServiceConfig): ServiceEntry =>
    serviceEntry(ledger, service.id) ?? newEntry(service, now);

  const full = fullStorage(input);
  const trials = clusterTrials(ledger, view);
  const guests = guestsOf(config);
  const byService = new Map(
    [...trials].map(([node, all]) => [node, Map.groupBy(all, ({ guest }) => guests.get(guest)?.service)]),
  );
  const trialsOn = (node: NodeId, { id }: ServiceConfig): readonly GuestTrial[] =>
    byService.get(node)?.get(id) ?? [];

  /**
   * Placement retries such a node, but the failure is likely to recur. If the node's checks have reproduced it, their
   * current result applies instead.
   */
  function failedStart(node: NodeId, service: ServiceConfig): Cause | undefined {
    const { id } = service;
    const found = unrefutedFailures(entry(service)).find((one) => one.node === node && one.atStart);
    if (found === undefined || trialsOn(node, service).some(({ reproduced = 0 }) => reproduced >= found.at))
      return undefined;
    const name = nameOfNode(config.nodes, node);
    const isLive = (one: ServiceConfig): boolean => migratableAmong(config.services, one, agents).can;
    const leaders = [...new Set(leadersOf(service, config))];
    const moves = leaders.map((one) => advise`${picket(isLive(one) ? 'move' : 'relocate', one.id, name)}`);
    const way = leaders[0] === service && isLive(service) ? 'migrating' : 'restarting';
    const ids = leaders.map((one) => one.id);
    const verb = leaders.every(isLive) ? 'migrate' : 'relocate';
    const effects = moveEffects(createServiceIndex(config.services, entry), ids, verb, node);
    const restarts = effects.restarts.filter((one) => one !== id);
    const also = downtimeText(', which', { ...effects, restarts });
    const clear = advise`clear the failure by ${way} the service there${also}: ${joined(moves, '; ')}`;
    return {
      kind: 'failed-start',
      node: name,
      text: `the last start of ${id} on ${name} failed (${found.why})`,
      ...fixedBy(advise`correct the cause on ${name}, then ${clear}`),
    };
  }

  /** This includes a guest whose migration to the node has failed, until a trial shows whether it could start there. */
  function untried(id: NodeId, service: ServiceConfig): Cause | undefined {
    // A failed or unknown trial normally has a finding, but the finding is stored separately and may come later.
    const open = trialsOn(id, service).find(({ state }) => state !== 'proven' && state !== 'unsupported');
    if (open === undefined) return undefined;
    const node = nameOfNode(config.nodes, id);
    const text = `${node} has not ${open.state === 'failed' ? 'passed' : 'finished'} its trial starts`;
    return { kind: 'host', node, text, pending: true };
  }

  function unmeasured(id: NodeId, service: ServiceConfig): Cause | undefined {
    if (trialsOn(id, service).length === 0) return undefined;
    const { capacityMiB, needs = {} } = members.get(id)?.memory ?? {};
    if (capacityMiB !== undefined && (needs[service.id] ?? 0) > 0) return undefined;
    const node = nameOfNode(config.nodes, id);
    const what = capacityMiB === undefined ? 'its memory' : `the memory that ${service.id} needs`;
    return { kind: 'host', node, text: `${node} has not measured ${what}`, pending: true };
  }

  function copyOn(node: NodeId, service: ServiceConfig): Unready | undefined {
    // Each node has its own instance of a service with instances="all".
    const there = config.services.find(
      ({ instanceOf, only }) => only === node && instanceOf === service.instanceOf,
    );
    return members.get(node)?.disks((there ?? service).id);
  }

  return {
    config,
    ports,
    members: [...members.keys()],
    entry,
    obstacle: (node, service) =>
      members.get(node)?.obstacle(service) ?? full.get(service.id) ?? failedStart(node, service),
    doubt: (node, service) =>
      members.get(node)?.doubt(service) ?? untried(node, service) ?? unmeasured(node, service),
    differing: ({ id }) => differingResources(config, ledger, [id]),
    unhealthy: (node, check) => members.get(node)?.unhealthy(check),
    networks: (node, { id }) => members.get(node)?.networks(id) ?? [],
    memory: (node) => members.get(node)?.memory,
    isStalled: (node, { id }) => members.get(node)?.stalls(id) === true,
    usesDiskOf(node, service, owner) {
      if (members.get(owner)?.disks(service.id)?.start === undefined) return false;
      return copyOn(node, service)?.leave !== undefined;
    },
    awaitsFenceOf(node, service) {
      if (startOrder(service).some(({ type, attributes }) => agents.find(type)?.hasLockspace?.(attributes)))
        return true;
      // DRBD already runs without a copy that is disconnected or outdated.
      const { start, move } = copyOn(node, service) ?? {};
      return hasPrerequisites(service, agents) && (start ?? move) === undefined;
    },
  };
}

/** A guest whose storage is full would be paused again on any other node. The keys are service IDs. */
function fullStorage({ config, ledger, view }: SurveyInput): ReadonlyMap<string, Cause> {
  const causes = new Map<string, Cause>();
  for (const { id } of view.members)
    for (const { code, service = '' } of warningsOf(ledger, id))
      if (hasCode({ code }, 'guest.storage-full'))
        causes.set(service, {
          kind: 'storage',
          node: nameOfNode(config.nodes, id),
          text: `the storage of ${service} is full`,
        });
  return causes;
}

/** The services that must move so that this one moves, because a service follows its hard dependencies. */
function leadersOf(service: ServiceConfig, config: ClusterConfig): readonly ServiceConfig[] {
  const needed = config.services.filter(
    ({ id }) => service.dependMode === 'hard' && service.depend.includes(id),
  );
  return needed.length === 0 ? [service] : needed.flatMap((one) => leadersOf(one, config));
}

interface MemberSurvey {
  readonly memory: NodeMemory | undefined;
  obstacle(service: ServiceConfig): Cause | undefined;
  doubt(service: ServiceConfig): Cause | undefined;
  unhealthy(check: string): HealthFinding | undefined;
  networks(service: string): readonly NetworkState[];
  disks(service: string): Unready | undefined;
  stalls(service: string): boolean;
}

function surveyMember({ id, incarnation }: Member, { config, ledger, agents }: SurveyInput): MemberSurvey {
  const { boot } = incarnation;
  const node = nameOfNode(config.nodes, id);
  const health = healthRecord(ledger, id);
  const recorded = prerequisiteRecordOf(ledger, id);
  const disks = recorded?.boot === boot ? recorded.services : undefined;
  const findings = fitnessOf(ledger, id, boot);
  const unavailable = standby() ?? unfencing();

  function standby(): Cause | undefined {
    if (standbyDirective(ledger, id) === undefined) return undefined;
    const fix = advise`run: ${picket('online', node)}`;
    return { kind: 'standby', node, text: `${node} is in standby`, ...fixedBy(fix) };
  }

  function unfencing(): Cause | undefined {
    if (config.nodes.find((one) => one.id === id)?.unfence === undefined) return undefined;
    const { ok = false, why = '' } = (health?.boot === boot && health.checks[UNFENCE_CHECK]) || {};
    if (ok) return undefined;
    const text = `the unfencing of ${node} has not finished`;
    return why === '' ? { kind: 'member', node, text, pending: true } : { kind: 'member', node, text };
  }

  function data(service: ServiceConfig): Cause | undefined {
    if (!hasPrerequisites(service, agents)) return undefined;
    if (disks === undefined)
      return { kind: 'data', node, text: `${node} has not checked its disks yet`, pending: true };
    // A disconnected copy only prevents a move, but it misses the owner's writes and would be refused afterward.
    const { start, move, copy } = disks[service.id] ?? {};
    const why = start ?? move;
    if (why === undefined) return undefined;
    const link = copy?.fault === 'disconnected' ? 'repair the replication link if it is down, then ' : '';
    const fix = advise`${link}check the copy on ${node} with: ${run(node, 'drbdadm', 'status')}`;
    return { kind: 'data', node, text: `on ${node}, ${why}`, ...fixedBy(fix) };
  }

  function storage(service: ServiceConfig): Cause | undefined {
    const fault = storageFaultOf(health, boot, service.id);
    return (
      fault && { kind: 'storage', node, text: `on ${node}, ${fault.why}`, ...fixedBy(restoreStorage(node)) }
    );
  }

  function host({ id: service }: ServiceConfig, isUnknown = false): Cause | undefined {
    const [finding] = findings[service] ?? [];
    if (finding?.prevents !== 'start' || (finding.unknown === true) !== isUnknown) return undefined;
    const { cause, fix, steps } = finding;
    const text = mentions(cause, node) ? cause : `on ${node}, ${cause}`;
    return { kind: 'host', node, text, ...fixedBy({ text: fix, steps }), ...(isUnknown && UNKNOWN) };
  }

  return {
    memory: memoryOf(ledger, id),
    obstacle: (service) => unavailable ?? data(service) ?? storage(service) ?? host(service),
    doubt: (service) => host(service, true),
    unhealthy: (check) => healthFinding(health, boot, check),
    networks: (service) => networksOf(health, boot, service),
    disks: (service) => disks?.[service],
    stalls: (service) => storageFaults(health, boot).some(({ writers }) => writers.includes(service)),
  };
}

/**
 * The coordinator's configuration duties during one view. A new version is checked by every member and then applied on
 * all of them atomically. The coordinator also selects the first version of a cluster that has never had an active one,
 * and waits for members that are not using the active version yet.
 */
import type { ConfigPushCommand } from '#src/api/types/commands.ts';
import type { ConfigNodeCheck, ConfigPushResult } from '#src/api/types/config-results.ts';
import { type Cancel, type Millis, pause } from '#src/base/ports.ts';
import { MOST_ADDED_SERVICES, TOO_LONG_HINT, tooLong } from '#src/base/size.ts';
import type { Configuration, ConfigurationSource, TextToCheck } from '#src/cluster/base/configuration.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { pushResult } from '#src/cluster/base/result.ts';
import {
  CONFIG_KEY,
  CONFIG_RECORD,
  type ConfigRecord,
  configRecord,
  nameOf,
  pendingChange,
  shortDigest,
} from '#src/cluster/ledger/config-record.ts';
import { isServiceKey, serviceEntry } from '#src/cluster/ledger/records.ts';
import type { Advice } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/catalog.ts';
import { inState } from '#src/conditions/format.ts';
import { successionCause, successionRemedies } from '#src/conditions/succession.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import { findService } from '#src/config/services/find.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';
import { mayRunOn, newEntry } from '#src/resources/rules/service-record.ts';
import { type FirstDeps, findFirst, takeNewFiles } from './first-version.ts';
import { OUTAGE, outageReasons } from './host-check.ts';
import type { LocalConfig } from './local-config.ts';
import { planChange } from './plan.ts';
import { restartObjections } from './restart-parts.ts';
import { createRollout, type Rollout, type RolloutDeps } from './rollout.ts';
import { withStarts } from './start-results.ts';
import { blockedChange } from './status.ts';

export interface ConfigCoordinatorDeps
  extends Pick<RolloutDeps, 'services' | 'perform' | 'retired' | 'unmanaged' | 'lost' | 'clock' | 'log'>,
    Pick<NodeContext, 'nodeName' | 'nextChange'>,
    Pick<FirstDeps, 'path' | 'self' | 'ask'> {
  readonly view: View;
  readonly localConfig: LocalConfig;
  readonly parse: ConfigurationSource['parse'];
  readonly agents: AgentRegistry;
  readonly ledger: () => Ledger;
  readonly submit: (values: ReadonlyMap<string, unknown>) => Promise<boolean>;
  readonly quorate: () => boolean;
  /** Runs the host checks on all nodes; absent if this daemon cannot check hosts. Never rejects. */
  readonly checkHosts: ((what: TextToCheck) => Promise<readonly ConfigNodeCheck[]>) | undefined;
  /** The cluster.xml version that the node advertises in its heartbeats. */
  readonly shows: (node: NodeId) => number | undefined;
}

export interface ConfigCoordinator {
  /**
   * Checks whether the cluster has an active version, and continues any remaining work. Must be called once the
   * services can be queried, and after every change.
   */
  recheck(): void;
  push(command: ConfigPushCommand): Promise<ConfigPushResult>;
  startsBlocked(): string | undefined;
  /** Reports a wait for an operator if the nodes' files differ, because only an operator can choose the right one. */
  waits(): readonly Condition[];
  heldBack(service: string): string | undefined;
  isChanging(service: string): boolean;
  /** Resolves when the configuration no longer blocks the start of the service, or with false if the view has ended. */
  cleared(service: string): Promise<boolean>;
  notReady(node: NodeId): string | undefined;
  stop(): void;
}

/** How long a push waits for the rollout of the previous version to pause. */
const QUIET_MS: Millis = 30_000;
/** How long a push waits for the services to be updated. */
const LONGEST_WAIT_MS: Millis = 10 * 60_000;
const RECHECK_MS: Millis = 2_000;

const UNCHANGED = 'the active configuration is unchanged';
const RENUMBER = 'To apply the file as the next version, use picket config apply';

const refuse: typeof pushResult = (code, why, problems) => pushResult(code, `${why}; ${UNCHANGED}`, problems);

export function createConfigCoordinator(deps: ConfigCoordinatorDeps): ConfigCoordinator {
  const { self, view, localConfig, clock, nextChange } = deps;
  const members = view.members.map(({ id }) => id);
  let record = configRecord(deps.ledger());
  /** The record that all members have stored. */
  let settled = record;
  /** Members that have stored the version that this coordinator applied. */
  const storedOn = new Set<NodeId>();
  let begun = false;
  let comparing: string | undefined;
  let undecided: (Advice & { readonly since: Millis }) | undefined;
  let pushing: { readonly digest: string; readonly done: Promise<ConfigPushResult> } | undefined;
  /** Services that the last version added or changed. */
  let touched: readonly string[] = [];
  let stopped = false;
  let timer: Cancel = () => {};

  async function submit(values: ReadonlyMap<string, unknown>): Promise<boolean> {
    const next = values.get(CONFIG_KEY) as ConfigRecord | undefined;
    if (next !== undefined) record = next;
    const isCommitted = await deps.submit(values);
    // Submissions resolve in order, so `next` is the latest committed record.
    if (next !== undefined && isCommitted) settled = next;
    return isCommitted;
  }

  function follows(node: NodeId): boolean {
    if (node === self) return localConfig.behind() === undefined;
    return record === undefined || storedOn.has(node) || deps.shows(node) === record.version;
  }

  /** Polls, because there is no callback when a member joins with an older version or the witness grants quorum. */
  function watch(): void {
    timer();
    const late = members.filter((node) => !follows(node));
    if (stopped || (begun && late.length === 0)) return;
    timer = clock.after(RECHECK_MS, () => {
      if (late.some(follows)) deps.services().evaluate();
      recheck();
      watch();
    });
  }

  const rollout: Rollout = createRollout({
    ...deps,
    config: () => localConfig.config,
    record: () => record,
    settled: () => settled,
    submit,
    members: new Set(members),
    follows,
  });

  /** Returns a reason to reject the version that this node can determine without asking other members. */
  function refusal(next: Configuration): ConfigPushResult | undefined {
    const { version } = next.config;
    if (record === undefined) return undefined;
    const active = `version ${record.version} (${shortDigest(record.digest)}) is active`;
    if (version === record.version) {
      const other = `this file has the same version but different content (${shortDigest(next.digest)})`;
      return pushResult('INVAL', `${active}, and ${other}; ${UNCHANGED}. ${RENUMBER}`);
    }
    if (version < record.version)
      return pushResult(
        'INVAL',
        `config_version ${version} is too low: ${active}; ${UNCHANGED}. ${RENUMBER}`,
      );
    const added = next.config.services.filter(
      ({ id }) => !findService(localConfig.config.services, id),
    ).length;
    if (added > MOST_ADDED_SERVICES)
      return pushResult(
        'INVAL',
        `this change adds ${added} services, and the limit is ${MOST_ADDED_SERVICES}; ${UNCHANGED}. Add them in several changes`,
      );
    // A version that still needs a restart is rejected for that reason instead.
    const isLoaded = restartObjections(localConfig.config, next.config).length === 0;
    const succession = isLoaded ? localConfig.succession(next.config) : undefined;
    if (succession !== undefined) {
      const remedies = successionRemedies(succession).map(({ text }) => text);
      const code = succession.isUsable ? 'AGAIN' : 'FAIL';
      return refuse(code, successionCause(succession), remedies);
    }
    const behind = localConfig.behind();
    return behind === undefined ? undefined : refuse('AGAIN', behind);
  }

  /** With `wait`, resolves only when the services have been updated. */
  async function push(command: ConfigPushCommand, wait: boolean): Promise<ConfigPushResult> {
    const { text } = command;
    const long = tooLong(Buffer.byteLength(text));
    if (long !== undefined) return refuse('INVAL', `${long} (${TOO_LONG_HINT})`);
    if (!deps.quorate()) return refuse('QUORUM', 'cannot apply a new version without quorum');
    const { configuration, problems } = await deps.parse(text, command.name ?? 'cluster.xml');
    if (configuration === undefined) return refuse('INVAL', 'cluster.xml has errors', problems);
    const { digest } = configuration;
    // As with any command, an identical second push waits for the result of the first. It must not report success
    // earlier, because a version that is still being stored is not active yet (S8).
    if (pushing?.digest === digest) return pushing.done;
    if (settled?.digest === digest)
      return pushResult('SUCCESS', `${nameOf(configuration)} is already active`, problems);
    const refused = refusal(configuration);
    if (refused !== undefined) return refused;
    if (pushing !== undefined) return refuse('AGAIN', 'another version is being applied');
    const begun = activate(configuration, command, wait).then((done) => {
      pushing = undefined;
      rollout.resume();
      return { ...done, problems: [...problems, ...done.problems] };
    });
    pushing = { digest, done: begun };
    if (!wait) return begun;
    // Starts are awaited outside `pushing` so that the next version does not have to wait for them.
    const done = await begun;
    if (!done.ok) return done;
    return withStarts(done, touched, {
      services: deps.services,
      nextChange,
      clock,
      reported: [...waiting().keys()],
      isNext: (service) => rollout.heldBack(service) !== undefined && waiting().size === 0,
      isCurrent: () => !stopped && record?.digest === digest,
    });
  }

  async function activate(
    next: Configuration,
    command: ConfigPushCommand,
    wait: boolean,
  ): Promise<ConfigPushResult> {
    const quiet = await Promise.race([
      rollout.pause().then(() => true),
      pause(clock, QUIET_MS).then(() => false),
    ]);
    const busy = record?.changing.map(({ service }) => service).join(', ');
    if (!quiet)
      return refuse('AGAIN', `version ${record?.version} is still being applied to ${busy}: try again`);
    const wrong = await prepare(next);
    if (wrong.length > 0) {
      return refuse('FAIL', `${nameOf(next)} was rejected and is not used by any node`, wrong);
    }
    const change = {
      active: localConfig.config,
      next: next.config,
      ledger: deps.ledger(),
      agents: deps.agents,
      members,
    };
    const what = { text: next.text, name: command.name ?? 'cluster.xml', only: 'new' } as const;
    const outage = deps.checkHosts && (await outageReasons(change, deps.checkHosts.bind(undefined, what)));
    if (outage !== undefined && outage.length > 0) return refuse('FAIL', OUTAGE, outage);
    // Services may have moved or changed while the members were checking the version.
    const plan = planChange(localConfig.config, next.config, record, deps.ledger(), deps.agents);
    if (plan.objections.length > 0) {
      const texts = plan.objections.map(({ text }) => text);
      const refused = refuse('FAIL', 'this version cannot be applied now', texts);
      return { ...refused, steps: plan.objections.flatMap(({ steps }) => steps) };
    }
    const { who: by, why } = command;
    const { changing } = plan;
    touched = changing.filter(({ what }) => what !== 'removed').map(({ service }) => service);
    const value = { version: next.config.version, digest: next.digest, at: clock.wall(), by, why, changing };
    // A fresh record supersedes any record that an offline node has for a service with the same name.
    const fresh = plan.added.map((service) => [service.id, newEntry(service, clock.wall())] as const);
    if (stopped || !(await submit(new Map<string, unknown>([[CONFIG_KEY, value], ...fresh])))) {
      const hint = 'run picket config show to see whether it is active';
      return pushResult('AGAIN', `the view changed while ${nameOf(next)} was being applied: ${hint}`);
    }
    for (const [id] of fresh) deps.services().forget(id);
    for (const node of members) storedOn.add(node);
    comparing = undefined;
    rollout.resume();
    deps.services().evaluate();
    return wait ? followed(next) : pushResult('SUCCESS', `${nameOf(next)} is active`);
  }

  /** Asks every member to check and store the version, and returns all problems. */
  async function prepare({ text, digest }: Configuration): Promise<readonly string[]> {
    const answers = await Promise.all(
      members.map(async (node) => {
        if (node === self) return localConfig.prepare(text, digest);
        const answer = await deps.ask(node, 'prepare', { text, digest });
        return answer instanceof Error ? [`${deps.nodeName(node)} ${answer.clause}`] : answer.problems;
      }),
    );
    return answers.flat();
  }

  async function followed(next: Configuration): Promise<ConfigPushResult> {
    const end = clock.now() + LONGEST_WAIT_MS;
    const isCurrent = (): boolean => !stopped && record?.digest === next.digest;
    const summary = `${nameOf(next)} is active on ${members.map(deps.nodeName).join(', ')}`;
    while (isCurrent() && (record?.changing.length ?? 0) > 0 && clock.now() < end) {
      if (waiting().size === record?.changing.length) break;
      await deps.nextChange();
    }
    if (!isCurrent()) return pushResult('SUCCESS', `${summary}; the rollout continues: see picket status`);
    const slow = (record?.changing ?? []).map(({ service }) => service).filter(blocked);
    if (slow.length > 0)
      return pushResult('FAIL', `${summary}, but was not applied to ${slow.join(', ')}`, [
        ...waiting().values(),
      ]);
    return pushResult('SUCCESS', summary, [...waiting().values()]);
  }

  /** Services whose update is waiting for an operator or a node, followed by the services that they block. */
  function waiting(): ReadonlyMap<string, string> {
    const changing = record?.changing ?? [];
    const lines = new Map<string, string>();
    for (const { service } of changing) {
      const line = needs(service);
      if (line !== undefined) lines.set(service, line);
    }
    if (lines.size === 0) return lines;
    for (const { service, what } of changing) {
      const why = what === 'changed' && !lines.has(service) ? rollout.heldBack(service) : undefined;
      if (why !== undefined) lines.set(service, `${service} will be updated later: ${why}`);
    }
    return lines;
  }

  function blocked(service: string): ReturnType<typeof blockedChange> {
    return blockedChange(record, service, deps.services().entry(service));
  }

  function needs(service: string): string | undefined {
    const [lost] = deps.lost();
    if (lost !== undefined) return `${service} will be updated when ${lost} is confirmed off`;
    const entry = deps.services().entry(service);
    const where = rollout.unclear(service);
    if (where !== undefined && (entry?.owner ?? 0) === 0)
      return `${service} may still be running and cannot be stopped: ${where}`;
    if (entry === undefined) return undefined;
    if (entry.state === 'failed' || entry.state === 'error')
      return `${service} ${inState(entry.state)}: ${entry.why}`;
    if (deps.unmanaged(service))
      return `${service} is unmanaged (frozen or in maintenance) and will be updated afterward`;
    const slow = blocked(service);
    if (slow !== undefined) return `${slow.cause}. The change is applied when ${slow.end.text}`;
    const away = mayRunOn(entry).find((node) => !members.includes(node));
    if (away !== undefined) return `${service} is owned by ${deps.nodeName(away)}, which is offline`;
    return undefined;
  }

  const first: FirstDeps = {
    ...deps,
    members,
    settle: ({ version, digest }) => {
      const by = "the nodes' own files";
      return submit(
        new Map([[CONFIG_KEY, { version, digest, at: clock.wall(), by, why: '', changing: [] }]]),
      );
    },
    async push(text, who, why) {
      const done = await push({ text, who, why }, false);
      if (!done.ok) deps.log.error({ problems: done.problems }, done.message);
    },
    nothingRuns,
    isRecordInvalid: () => CONFIG_RECORD.isInvalid(deps.ledger().get(CONFIG_KEY)?.value),
    stopped: () => stopped,
  };

  async function settle(reason: string, work: Promise<Advice | undefined>): Promise<void> {
    comparing = reason;
    const problem = await work;
    if (stopped) return;
    comparing = record === undefined ? problem?.text : undefined;
    if (problem !== undefined) undecided = { ...problem, since: clock.wall() };
    if (comparing !== undefined) deps.log.error({}, comparing);
    deps.services().evaluate();
    recheck();
  }

  function nothingRuns(): boolean {
    const ledger = deps.ledger();
    const services = [...ledger.keys()].filter(isServiceKey);
    return services.every((id) => serviceEntry(ledger, id)?.owner === 0);
  }

  /** Compares the nodes' files only when necessary, because the comparison delays every start. */
  function begin(): void {
    begun = true;
    const reason = toCompare();
    if (reason === undefined) return;
    const all = record === undefined ? findFirst(first) : takeNewFiles(first).then(() => undefined);
    void settle(reason, all);
  }

  function toCompare(): string | undefined {
    if (record === undefined) return 'the nodes are comparing their cluster.xml files';
    const isNew = localConfig.file !== undefined && localConfig.file.config.version > record.version;
    if (!isNew || localConfig.behind() !== undefined || !nothingRuns()) return undefined;
    return 'the nodes are comparing their newer cluster.xml files';
  }

  function recheck(): void {
    if (stopped || !deps.quorate()) return;
    if (!begun) begin();
    if (comparing === undefined) rollout.recheck();
  }

  watch();

  const cleared = async (service: string): Promise<boolean> => {
    await rollout.gaveUp(service);
    while (!stopped && rollout.heldBack(service) !== undefined) await deps.nextChange();
    return !stopped;
  };

  return {
    recheck,
    push: (command) => push(command, true),
    startsBlocked: () => comparing ?? localConfig.behind() ?? (begun ? undefined : toCompare()),
    waits() {
      if (undecided === undefined || comparing !== undecided.text) return [];
      const { since, ...end } = undecided;
      return [condition('config.conflict', { since, end })];
    },
    heldBack: rollout.heldBack,
    isChanging: (service) => pendingChange(record, service) !== undefined,
    cleared,
    notReady: (node) =>
      follows(node) ? undefined : `it is not using cluster.xml version ${record?.version} yet`,
    stop() {
      stopped = true;
      timer();
      rollout.stop();
    },
  };
}

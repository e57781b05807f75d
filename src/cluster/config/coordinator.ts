/**
 * Configuration duties of the coordinator during one view: a new version is checked by every member, then put in force
 * on all of them at once, or on none. The coordinator also finds the first version of a cluster that never had one in
 * force, and waits for members that do not use the right one yet.
 */

import type { AgentRegistry } from '#src/agents/agent.ts';
import type { ConfigPushCommand, ConfigPushResult } from '#src/api/types/commands.ts';
import type { ResultCode } from '#src/api/types/result-code.ts';
import {
  type Configuration,
  type ConfigurationSource,
  nameOf,
  shortDigest,
} from '#src/cluster/base/configuration.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { CONFIG_KEY, type ConfigRecord, configRecord } from '#src/cluster/ledger/config-record.ts';
import { isServiceKey, serviceEntry } from '#src/cluster/ledger/records.ts';
import type { Advice } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { TOO_LONG_HINT, tooLong } from '#src/config/size.ts';
import { type Cancel, type Millis, pause } from '#src/host/ports.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';
import { mayRunOn, newEntry } from '#src/resources/rules/service-record.ts';
import { type FirstDeps, findFirst, takeNewFiles } from './first-version.ts';
import type { LocalConfig } from './local-config.ts';
import { planChange } from './plan.ts';
import { createRollout, type Rollout, type RolloutDeps } from './rollout.ts';
import { withStarts } from './start-results.ts';

export interface ConfigCoordinatorDeps
  extends Pick<RolloutDeps, 'services' | 'perform' | 'retired' | 'unmanaged' | 'lost' | 'clock' | 'log'>,
    Pick<NodeContext, 'nodeName' | 'nextChange'>,
    Pick<FirstDeps, 'path' | 'self' | 'ask' | 'deadtime'> {
  readonly view: View;
  readonly localConfig: LocalConfig;
  readonly parse: ConfigurationSource['parse'];
  readonly agents: AgentRegistry;
  readonly ledger: () => Ledger;
  readonly submit: (values: ReadonlyMap<string, unknown>) => Promise<boolean>;
  readonly quorate: () => boolean;
  /** The version of cluster.xml that the node shows in its heartbeats. */
  readonly shows: (node: NodeId) => number | undefined;
}

export interface ConfigCoordinator {
  /**
   * Checks whether this cluster has a version in force, and goes on with what is left to do. Call it first when the
   * services can be asked, and then whenever anything changed.
   */
  look(): void;
  push(command: ConfigPushCommand): Promise<ConfigPushResult>;
  startsBlocked(): string | undefined;
  /** Waits for an operator: the nodes' files differ, and only a person can say which one is right. */
  waits(): readonly Condition[];
  heldBack(service: string): string | undefined;
  isChanging(service: string): boolean;
  /** Resolves when that service may start as far as the configuration goes, with false when the view is over. */
  cleared(service: string): Promise<boolean>;
  notReady(node: NodeId): string | undefined;
  stop(): void;
}

/** Time for a member to check a version: a large file on a busy node. */
const PREPARE_MS: Millis = 30_000;
/** How long a push waits for the services to follow. */
const LONGEST_WAIT_MS: Millis = 10 * 60_000;
const LOOK_AGAIN_MS: Millis = 2_000;

export function createConfigCoordinator(deps: ConfigCoordinatorDeps): ConfigCoordinator {
  const { self, view, localConfig, clock, nextChange } = deps;
  const members = view.members.map(({ id }) => id);
  let record = configRecord(deps.ledger());
  /** The record that all members have stored. */
  let settled = record;
  /** Members that have stored the version that this coordinator put in force. */
  const told = new Set<NodeId>();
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
    const isInForce = await deps.submit(values);
    // Submits are answered in their order, so this is the latest one.
    if (next !== undefined && isInForce) settled = next;
    return isInForce;
  }

  function follows(node: NodeId): boolean {
    if (node === self) return localConfig.behind() === undefined;
    return record === undefined || told.has(node) || deps.shows(node) === record.version;
  }

  /** Looks again by time: a member that joins with an older version, or quorum by a witness, causes no call. */
  function watch(): void {
    timer();
    const late = members.filter((node) => !follows(node));
    if (stopped || (begun && late.length === 0)) return;
    timer = clock.after(LOOK_AGAIN_MS, () => {
      if (late.some(follows)) deps.services().evaluate();
      look();
      watch();
    });
  }

  const rollout: Rollout = createRollout({
    config: () => localConfig.config,
    record: () => record,
    settled: () => settled,
    submit,
    services: deps.services,
    perform: deps.perform,
    retired: deps.retired,
    members: new Set(members),
    nodeName: deps.nodeName,
    unmanaged: deps.unmanaged,
    lost: deps.lost,
    follows,
    self,
    clock,
    log: deps.log,
  });

  const result = (code: ResultCode, message: string, problems: readonly string[] = []): ConfigPushResult => ({
    ok: code === 'SUCCESS',
    code,
    message,
    problems,
  });

  const KEPT = 'the configuration in use stays';

  /** Reasons against a version that this node can tell without asking others. */
  function refusal(next: Configuration): ConfigPushResult | undefined {
    const { version } = next.config;
    if (record === undefined) return undefined;
    const force = `version ${record.version} (${shortDigest(record.digest)}) is in force`;
    if (version === record.version) {
      const other = `this is another text of that version (${shortDigest(next.digest)})`;
      return result('INVAL', `${force}, and ${other}: raise config_version; ${KEPT}`);
    }
    if (version < record.version)
      return result('INVAL', `config_version ${version} is too low: ${force}; raise it above that; ${KEPT}`);
    const behind = localConfig.behind();
    return behind === undefined ? undefined : result('AGAIN', `${behind}; ${KEPT}`);
  }

  /** `wait`: resolves only when the services follow. */
  async function push(command: ConfigPushCommand, wait: boolean): Promise<ConfigPushResult> {
    const { text } = command;
    const long = tooLong(Buffer.byteLength(text));
    if (long !== undefined) return result('INVAL', `${long} (${TOO_LONG_HINT}); ${KEPT}`);
    if (!deps.quorate()) return result('QUORUM', `without quorum no version comes in force; ${KEPT}`);
    const { configuration, problems } = await deps.parse(text, command.name ?? 'cluster.xml');
    if (configuration === undefined) return result('INVAL', `cluster.xml has errors; ${KEPT}`, problems);
    const { digest } = configuration;
    // As with any command, a second identical push joins the first: a version that is being stored is not in force yet
    // (S8).
    if (pushing?.digest === digest) return pushing.done;
    if (settled?.digest === digest)
      return result('SUCCESS', `${nameOf(configuration)} is in force already`, problems);
    const refused = refusal(configuration);
    if (refused !== undefined) return refused;
    if (pushing !== undefined) return result('AGAIN', `another version is just being put in force; ${KEPT}`);
    const begun = activate(configuration, command, wait).then((done) => {
      pushing = undefined;
      rollout.resume();
      return { ...done, problems: [...problems, ...done.problems] };
    });
    pushing = { digest, done: begun };
    if (!wait) return begun;
    // Starts are awaited outside `pushing`: the next version need not wait for them.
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
      pause(clock, PREPARE_MS).then(() => false),
    ]);
    const busy = record?.changing.map(({ service }) => service).join(', ');
    if (!quiet)
      return result('AGAIN', `version ${record?.version} still reaches ${busy}: try again; ${KEPT}`);
    const wrong = await prepare(next);
    if (wrong.length > 0) {
      return result('FAIL', `${nameOf(next)} is refused, and used by no node; ${KEPT}`, wrong);
    }
    // Services may have moved or changed while the members were asked.
    const plan = planChange(localConfig.config, next.config, record, deps.ledger(), deps.agents);
    if (plan.objections.length > 0) {
      const texts = plan.objections.map(({ text }) => text);
      const refused = result('FAIL', `this version can't be put in force now; ${KEPT}`, texts);
      return { ...refused, steps: plan.objections.flatMap(({ steps }) => steps) };
    }
    const { who: by, why } = command;
    const { changing } = plan;
    touched = changing.filter(({ what }) => what !== 'removed').map(({ service }) => service);
    const value = { version: next.config.version, digest: next.digest, at: clock.wall(), by, why, changing };
    // A new record, newer than whatever an absent node remembers of a service with that name.
    const fresh = plan.added.map((service) => [service.id, newEntry(service, clock.wall())] as const);
    if (stopped || !(await submit(new Map<string, unknown>([[CONFIG_KEY, value], ...fresh]))))
      return overtaken(next);
    for (const [id] of fresh) deps.services().forget(id);
    for (const node of members) told.add(node);
    comparing = undefined;
    rollout.resume();
    deps.services().evaluate();
    return wait ? followed(next) : result('SUCCESS', `${nameOf(next)} is in force`);
  }

  function overtaken(next: Configuration): ConfigPushResult {
    const asks = 'picket config show tells whether it came in force';
    return result('AGAIN', `the view changed while ${nameOf(next)} was being put in force: ${asks}`);
  }

  /** Has every member check the version and store it; returns all problems. */
  async function prepare({ text, digest }: Configuration): Promise<readonly string[]> {
    const answers = await Promise.all(
      members.map(async (node) => {
        if (node === self) return localConfig.prepare(text, digest);
        const answer = await deps.ask(node, 'prepare', { text, digest }, PREPARE_MS);
        const name = deps.nodeName(node);
        if (answer instanceof Error) return [`${name} did not answer: ${answer.message}`];
        const { problems } = answer as { readonly problems?: readonly string[] };
        return problems ?? [`${name} does not know how to check cluster.xml: its picketd is too old`];
      }),
    );
    return answers.flat();
  }

  async function followed(next: Configuration): Promise<ConfigPushResult> {
    const end = clock.now() + LONGEST_WAIT_MS;
    const isCurrent = (): boolean => !stopped && record?.digest === next.digest;
    const inForce = `${nameOf(next)} is in force on ${members.map(deps.nodeName).join(', ')}`;
    while (isCurrent() && (record?.changing.length ?? 0) > 0 && clock.now() < end) {
      if (waiting().size === record?.changing.length) break;
      await deps.nextChange();
    }
    if (!isCurrent()) return result('SUCCESS', `${inForce}; the rest goes on: see picket status`);
    return result('SUCCESS', inForce, [...waiting().values()]);
  }

  /** Services that need a person, or a node, before they can follow; then those that can't follow before them. */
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
      if (why !== undefined) lines.set(service, `${service} follows later: ${why}`);
    }
    return lines;
  }

  function needs(service: string): string | undefined {
    const [lost] = deps.lost();
    if (lost !== undefined) return `${service} follows when ${lost} is confirmed off`;
    const entry = deps.services().entry(service);
    const where = rollout.unclear(service);
    if (where !== undefined && (entry?.owner ?? 0) === 0)
      return `${service} may still run, and can't be stopped: ${where}`;
    if (entry === undefined) return undefined;
    if (entry.state === 'failed' || entry.state === 'error')
      return `${service} is ${entry.state}: ${entry.why}`;
    if (deps.unmanaged(service))
      return `${service} is left alone (frozen, or maintenance) and follows afterwards`;
    const away = mayRunOn(entry).find((node) => !members.includes(node));
    if (away !== undefined) return `${service} belongs to ${deps.nodeName(away)}, which is not here`;
    return undefined;
  }

  const first: FirstDeps = {
    self,
    members,
    localConfig,
    clock,
    log: deps.log,
    path: deps.path,
    ask: deps.ask,
    deadtime: deps.deadtime,
    nodeName: deps.nodeName,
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
    stopped: () => stopped,
  };

  async function settle(words: string, work: Promise<Advice | undefined>): Promise<void> {
    comparing = words;
    const problem = await work;
    if (stopped) return;
    comparing = record === undefined ? problem?.text : undefined;
    if (problem !== undefined) undecided = { ...problem, since: clock.wall() };
    if (comparing !== undefined) deps.log.error({}, comparing);
    deps.services().evaluate();
    look();
  }

  function nothingRuns(): boolean {
    const ledger = deps.ledger();
    const services = [...ledger.keys()].filter(isServiceKey);
    return services.every((id) => serviceEntry(ledger, id)?.owner === 0);
  }

  /** Compares the nodes' files only when there is something to find out: that holds up every start. */
  function begin(): void {
    begun = true;
    const words = toCompare();
    if (words === undefined) return;
    const all = record === undefined ? findFirst(first) : takeNewFiles(first).then(() => undefined);
    void settle(words, all);
  }

  function toCompare(): string | undefined {
    if (record === undefined) return 'the nodes compare their files of cluster.xml';
    const isNew = localConfig.file !== undefined && localConfig.file.config.version > record.version;
    if (!isNew || localConfig.behind() !== undefined || !nothingRuns()) return undefined;
    return 'the nodes compare their newer files of cluster.xml';
  }

  function look(): void {
    if (stopped || !deps.quorate()) return;
    if (!begun) begin();
    if (comparing === undefined) rollout.look();
  }

  watch();

  const cleared = async (service: string): Promise<boolean> => {
    await rollout.gaveUp(service);
    while (!stopped && rollout.heldBack(service) !== undefined) await deps.nextChange();
    return !stopped;
  };

  return {
    look,
    push: (command) => push(command, true),
    startsBlocked: () => comparing ?? localConfig.behind() ?? (begun ? undefined : toCompare()),
    waits() {
      if (undecided === undefined || comparing !== undecided.text) return [];
      const { since, ...end } = undecided;
      return [condition('config.conflict', { since, end })];
    },
    heldBack: (service) => rollout.heldBack(service),
    isChanging: (service) => record?.changing.some((change) => change.service === service) === true,
    cleared,
    notReady: (node) =>
      follows(node) ? undefined : `it does not use version ${record?.version} of cluster.xml yet`,
    stop() {
      stopped = true;
      timer();
      rollout.stop();
    },
  };
}

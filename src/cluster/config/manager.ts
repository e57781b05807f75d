/**
 * Configuration management on one node: the local configuration, the coordinator's duties while this node has that
 * role, and the handlers for operator requests. The node itself only forwards events.
 */

import type { HandlersOf } from '#src/api/operations.ts';
import type { ConfigPushCommand } from '#src/api/types/commands.ts';
import type { ConfigDocument, ConfigNodeCheck, ConfigPushResult } from '#src/api/types/config-results.ts';
import type { CallHandlers } from '#src/cluster/base/calls.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { HistoryEntry } from '#src/cluster/base/config-history.ts';
import type { Configuration, TextToCheck } from '#src/cluster/base/configuration.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { pushResult } from '#src/cluster/base/result.ts';
import { configRecord } from '#src/cluster/ledger/config-record.ts';
import { isUnmanaged } from '#src/cluster/ledger/directive-records.ts';
import { retiredServices, withRetired } from '#src/cluster/ledger/retired.ts';
import { nodesToUpgrade } from '#src/cluster/ledger/upgrade.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { unreadableRefusal } from '#src/conditions/upgrade.ts';
import { withoutImplied } from '#src/config/implied.ts';
import type { ClusterConfig, ConfigProblem, NodeConfig, ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { redactingAgents } from '#src/config/secrets/redacting-agents.ts';
import { createRedactor, type Redactor } from '#src/config/secrets/redactor.ts';
import { maskSecrets, secretAttributes } from '#src/config/secrets/secrets.ts';
import { findService } from '#src/config/services/find.ts';
import { sameMember } from '#src/membership/epoch.ts';
import { committedLedger, lostAmong, nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, Member, View } from '#src/membership/types.ts';
import { hostObjections } from '#src/resources/node/host-objections.ts';
import { createResourceRunner } from '#src/resources/node/resource-runner.ts';
import {
  type ConfigCoordinator,
  type ConfigCoordinatorDeps,
  createConfigCoordinator,
} from './coordinator.ts';
import { diffConfig } from './diff.ts';
import { heldBy } from './held-back.ts';
import { checkOn, withHostFindings } from './host-check.ts';
import { createLocalConfig, type LocalConfig, type LocalConfigDeps } from './local-config.ts';
import { restoreVersion } from './restore.ts';
import { configWaits } from './status.ts';

export interface ConfigManagerDeps extends Pick<NodeContext, 'membership' | 'nextChange'> {
  readonly node: Pick<
    NodeDeps,
    'self' | 'incarnation' | 'configuration' | 'agents' | 'ports' | 'log' | 'runDirectory' | 'hasHostChecks'
  >;
  readonly rpc: () => ClusterRpc;
  /** Rejects with UnavailableError while the reporter does not run the check. */
  readonly checkHost: (what: TextToCheck) => Promise<readonly ConfigProblem[]>;
  readonly use: LocalConfigDeps['use'];
  readonly witness: LocalConfigDeps['witness'];
  /** Repeats the host checks of the readiness. */
  readonly recheck: () => Promise<void>;
  readonly diskObjections: LocalConfigDeps['hostObjections'];
}

export interface ConfigManager extends HandlersOf<'config'> {
  readonly localConfig: LocalConfig;
  /** The configuration in use, plus placeholders for services that are being removed. */
  readonly managed: ClusterConfig;
  /** Must be called first. Stores the version that this daemon starts with. Never rejects. */
  begin(): Promise<void>;
  lead(view: View, parts: Pick<ConfigCoordinatorDeps, 'services' | 'submit' | 'quorate'>): ConfigCoordinator;
  viewEnded(): void;
  /** Why the service must not start here: according to the local ledger, another service holds one of its resources. */
  heldBack(service: string): string | undefined;
  follow(): void;
  /** Returns the services that are being removed, as defined in the last version that contained them. Never rejects. */
  removed(): Promise<readonly ServiceConfig[]>;
  earlier(digest: string, service: string): Promise<ServiceConfig | undefined>;
  readonly handlers: CallHandlers<'look' | 'fetch' | 'prepare' | 'check'>;
  /** Like `push`, but does not report missing prerequisites for new resources on the members' hosts. */
  apply(command: ConfigPushCommand): Promise<ConfigPushResult>;
  /** Starts the checks of these hosts, by default of all. None rejects. */
  checkAll(what: TextToCheck, nodes?: readonly NodeConfig[]): readonly Promise<ConfigNodeCheck>[];
  readonly digest: string;
  readonly path: string;
  /** Removes the secrets of every configuration that this daemon has used from a program's output. */
  readonly redact: Redactor['redact'];
  readonly secrets: Redactor['secrets'];
  waits(): readonly Condition[];
  warnings(): readonly Condition[];
  stop(): void;
}

export function createConfigManager(deps: ConfigManagerDeps): ConfigManager {
  const { agents, log, configuration: source, hasHostChecks = true } = deps.node;
  const { clock } = deps.node.ports;
  const nodeName = deps.node.self.name;
  const self: Member = { id: deps.node.self.id, incarnation: deps.node.incarnation };
  const isSecret = secretAttributes(agents);
  const redactor = createRedactor(source.first.secrets);
  let configCoordinator: ConfigCoordinator | undefined;
  let managed:
    | { readonly config: ClusterConfig; readonly ledger: Ledger; readonly all: ClusterConfig }
    | undefined;
  let isHalfUpgraded = false;
  let reduced: { readonly of: ClusterConfig; readonly config: ClusterConfig } | undefined;
  const localConfig = createLocalConfig({
    source,
    nodeName,
    ledger: () => committedLedger(deps.membership().agreement),
    members: () => deps.membership().agreement.activeView?.members.map(({ id }) => id) ?? [],
    witness: deps.witness,
    fetch,
    hostObjections: async (next) => {
      const { ports, runDirectory } = deps.node;
      const registry = redactingAgents(agents, redactor);
      const host = { registry, ports, log, nodeName, clusterName: next.name, runDirectory };
      const found = await hostObjections(
        clock,
        createResourceRunner(host),
        localConfig.config.services,
        next.services,
      );
      const own = found.map(({ service, resource, why }) => `${service}: ${resource.id}: ${why}`);
      return [...own, ...(await deps.diskObjections(next))];
    },
    use: (...next) => {
      redactor.learn(localConfig.current.secrets ?? []);
      deps.use(...next);
      configCoordinator?.recheck();
    },
    clock,
    log,
  });

  /** Some defaults wait until all nodes are upgraded. */
  function effective(): ClusterConfig {
    const { config } = localConfig;
    if (!isHalfUpgraded) return config;
    if (reduced?.of !== config) reduced = { of: config, config: withoutImplied(config) };
    return reduced.config;
  }

  /** Returns whether the effective configuration has changed. */
  function followUpgrade(): boolean {
    const before = effective();
    isHalfUpgraded = localConfig.config.implied !== undefined && toUpgrade().length > 0;
    return effective() !== before;
  }

  function toUpgrade(): readonly string[] {
    const membership = deps.membership();
    const { ledger } = membership.agreement;
    return nodesToUpgrade({ self: self.id, config: localConfig.config, ledger, peers: membership.peers() });
  }

  /** Fetches a version's text from another member, starting with the coordinator, which is most likely to have it. */
  async function fetch(digest: string): Promise<string | undefined> {
    const view = deps.membership().agreement.activeView;
    const others = (view?.members ?? []).filter((member) => !sameMember(member, self));
    const first = others.toSorted(({ id }) => (id === view?.epoch.proposer ? -1 : 0));
    for (const member of first) {
      const answer = await deps.rpc().ask(member, 'fetch', { digest });
      if (!(answer instanceof Error) && answer.text !== undefined) return answer.text;
    }
    return undefined;
  }

  async function inUse(): Promise<HistoryEntry> {
    const { config, digest } = localConfig.current;
    const record = configRecord(deps.membership().agreement.ledger);
    if (record?.digest === digest) return record;
    const noted = (await source.store.history()).find((entry) => entry.digest === digest);
    return noted ?? { version: config.version, digest, at: 0, by: '', why: '' };
  }

  function document(configuration: Configuration, entry: HistoryEntry): ConfigDocument {
    const { config, digest, text } = configuration;
    const { ledger } = deps.membership().agreement;
    const record = configRecord(ledger);
    const { file } = localConfig;
    const ids = [...ledger.keys()].flatMap((key) => (key.startsWith('node:') ? Number(key.slice(5)) : []));
    return {
      version: config.version,
      digest,
      inUse: digest === localConfig.current.digest,
      since: entry.at === 0 ? null : entry.at,
      by: entry.by,
      why: entry.why,
      text: maskSecrets(text, isSecret),
      stored: source.store.pathOf(config.version, digest),
      file:
        file === undefined ? null : { path: source.path, version: file.config.version, digest: file.digest },
      changing: record?.digest === digest ? record.changing.map(({ service }) => service) : [],
      highestNodeId: Math.max(0, ...ids.filter((id) => nodeRecord(ledger, id).incarnation !== undefined)),
    };
  }

  /** Returns the command with its masked values filled in, or the problems in its text. */
  async function complete(command: ConfigPushCommand): Promise<ConfigPushCommand | ConfigPushResult> {
    const { configuration, problems } = await localConfig.complete(
      command.text,
      command.name ?? 'cluster.xml',
    );
    const tooEarly = configuration && unreadableRefusal(configuration.config, toUpgrade());
    if (configuration !== undefined && tooEarly === undefined)
      return { ...command, text: configuration.text };
    const message = `${tooEarly ?? 'cluster.xml has errors'}; the active configuration is unchanged`;
    return pushResult('INVAL', message, problems);
  }

  function checkAll(
    what: TextToCheck,
    nodes = localConfig.config.nodes,
  ): readonly Promise<ConfigNodeCheck>[] {
    return nodes.map((node) => checkOn(deps.rpc(), node, what));
  }

  async function push(given: ConfigPushCommand): Promise<ConfigPushResult> {
    const command = await complete(given);
    if ('ok' in command) return command;
    if (configCoordinator !== undefined) return configCoordinator.push(command);
    const result = await deps.rpc().forward('config-push', command);
    // If the coordinator was unreachable, the result is a CommandResult, which lacks these fields.
    return { ok: false, problems: [], ...result };
  }

  return {
    localConfig,
    get managed() {
      const { ledger } = deps.membership().agreement;
      const config = effective();
      if (managed?.config !== config || managed.ledger !== ledger) {
        const all = withRetired(config, ledger);
        // The object is reused while the services are unchanged, because other code caches by its identity.
        const isSame = managed?.config === config && sameServices(managed.all, all);
        managed = { config, ledger, all: isSame ? (managed?.all ?? all) : all };
      }
      return managed.all;
    },
    async begin() {
      followUpgrade();
      const { config, digest, text } = source.first;
      await source.store.put(config.version, digest, text).catch((error: unknown) => {
        log.warn({ error }, 'cannot store the active configuration in the state directory');
      });
    },
    lead(view, parts) {
      const { membership, nextChange } = deps;
      const ledger = (): Ledger => membership().agreement.ledger;
      configCoordinator = createConfigCoordinator({
        ...parts,
        checkHosts: hasHostChecks ? (what) => Promise.all(checkAll(what)) : undefined,
        self: self.id,
        view,
        localConfig,
        agents,
        ledger,
        nextChange,
        clock,
        log,
        parse: source.parse,
        path: source.path,
        perform: (node, service, operation) => deps.rpc().order(view, node, service, operation),
        retired: () => this.managed.services.slice(localConfig.config.services.length).map(({ id }) => id),
        unmanaged: (service) => isUnmanaged(ledger(), service),
        lost: () => lostAmong(localConfig.config.nodes, ledger()).map(({ name }) => name),
        ask: deps.rpc().ask,
        shows: (node) => membership().peer(node)?.heartbeat?.configVersion,
        nodeName: (id) => nameOfNode(localConfig.config.nodes, id),
      });
      return configCoordinator;
    },
    viewEnded() {
      configCoordinator?.stop();
      configCoordinator = undefined;
    },
    heldBack(id) {
      const service = findService(localConfig.config.services, id);
      const record = configRecord(deps.membership().agreement.ledger);
      return service === undefined ? undefined : heldBy(service, record?.changing ?? []);
    },
    follow() {
      localConfig.follow();
      if (followUpgrade()) deps.use(localConfig.config, localConfig.current.digest, []);
      configCoordinator?.recheck();
    },
    async removed() {
      const ids = new Set(retiredServices(localConfig.config, deps.membership().agreement.ledger));
      const found: ServiceConfig[] = [];
      const versions = ids.size === 0 ? [] : await source.store.history();
      for (const { digest } of versions) {
        for (const service of (await localConfig.earlier(digest))?.services ?? [])
          if (ids.delete(service.id)) found.push(service);
        if (ids.size === 0) break;
      }
      return found;
    },
    async earlier(digest, service) {
      return (await localConfig.earlier(digest))?.services.find(({ id }) => id === service);
    },
    handlers: {
      look: () => localConfig.query(),
      fetch: async ({ digest }) => ({ text: await localConfig.textOf(digest) }),
      async prepare({ text, digest }, { from, epoch }) {
        if (epoch === undefined || !deps.membership().agreement.obeys(from, epoch))
          return { problems: [`${nodeName}: not the coordinator of the active view`] };
        return { problems: await localConfig.prepare(text, digest) };
      },
      async check(what) {
        // A full check also updates the readiness, so that status immediately agrees with its result.
        const [problems] = await Promise.all([
          deps.checkHost(what),
          what.only === undefined && deps.recheck(),
        ]);
        return { problems };
      },
    },
    apply: push,
    restore: (command) => restoreVersion({ source, nodeName, localConfig, push, fetch }, command),
    async show(version) {
      const entry = await inUse();
      if (version === undefined || version === entry.version) return document(localConfig.current, entry);
      const old = (await source.store.history()).find((one) => one.version === version);
      const text = old === undefined ? undefined : await source.store.get(old.digest);
      if (old === undefined || text === undefined) return undefined;
      const { configuration } = await source.parse(text, 'cluster.xml');
      return configuration === undefined ? undefined : document(configuration, old);
    },
    async history() {
      const current = localConfig.current.digest;
      const kept = await source.store.history();
      const list = kept.some(({ digest }) => digest === current) ? kept : [await inUse(), ...kept];
      return list.map(({ version, digest, at, by, why }) => ({
        version,
        digest,
        at,
        by,
        why,
        inUse: digest === current,
      }));
    },
    async diff(text, name) {
      const { agreement } = deps.membership();
      const next = await localConfig.complete(text, name);
      const { current, config } = localConfig;
      return diffConfig({ inUse: current, running: config, next, ledger: agreement.ledger, agents, clock });
    },
    checkAll,
    async check(text, name) {
      const others = localConfig.config.nodes.filter(({ id }) => id !== self.id);
      const [nodes] = await Promise.all([Promise.all(checkAll({ text, name }, others)), deps.recheck()]);
      return { nodes };
    },
    recheck: deps.recheck,
    async push(command) {
      // Only the coordinator runs the host checks. Other members forward the push to it.
      if (configCoordinator === undefined || !hasHostChecks) return push(command);
      const { text, name = 'cluster.xml' } = command;
      const checks = checkAll({ text, name, only: 'new' });
      return withHostFindings(push(command), checks, clock);
    },
    path: source.path,
    get digest() {
      return localConfig.current.digest;
    },
    redact: redactor.redact,
    secrets: redactor.secrets,
    waits: () => [
      ...(configCoordinator?.waits() ?? []),
      ...configWaits(committedLedger(deps.membership().agreement), localConfig.config),
    ],
    warnings() {
      const behind = localConfig.behind();
      return [
        ...(behind === undefined ? [] : [condition('config.behind', { cause: behind })]),
        ...localConfig.warnings(),
      ];
    },
    stop() {
      localConfig.stop();
      configCoordinator?.stop();
    },
  };
}

function sameServices(a: ClusterConfig, b: ClusterConfig): boolean {
  const ids = ({ services }: ClusterConfig): string => services.map(({ id }) => id).join(' ');
  return a === b || ids(a) === ids(b);
}

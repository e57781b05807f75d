/**
 * A member's local configuration. This module tracks the cluster.xml version in use, stores other versions, and fetches
 * the active one if it is missing. A member writes a version to disk before acknowledging it, and uses it only once the
 * ledger records it as active.
 */
import type { WitnessStatus } from '#src/api/types/status.ts';
import { checksum } from '#src/base/checksum.ts';
import { HostError, type Millis, pause } from '#src/base/ports.ts';
import type { ConfigVersions } from '#src/cluster/base/call-schemas.ts';
import type { Configuration, ConfigurationSource, ReadFile } from '#src/cluster/base/configuration.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { type ConfigRecord, configRecord, nameOf, shortDigest } from '#src/cluster/ledger/config-record.ts';
import type { Succession } from '#src/conditions/succession.ts';
import { isReweighted } from '#src/config/membership/pair.ts';
import { hasSpareWitness } from '#src/config/membership/quorum.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { type ConfigFile, cannotUnmaskYet, createConfigFile, nameFor } from './file.ts';
import { atStart, restartObjections, unsettledVoters, withRunning } from './restart-parts.ts';
import { replacedVoters, unrecordedSuccession } from './succession.ts';

export interface LocalConfigDeps extends Pick<NodeContext, 'clock' | 'log'> {
  readonly source: ConfigurationSource;
  readonly nodeName: string;
  readonly ledger: () => Ledger;
  /** The members of the active view. Versions can be applied only if there is one. */
  readonly members: () => readonly NodeId[];
  readonly witness: () => WitnessStatus | undefined;
  /** Fetches the text with that digest from another member; undefined if no member has it. Never rejects. */
  readonly fetch: (digest: string) => Promise<string | undefined>;
  /** Returns the reasons why this host cannot use that version, one per line. Never rejects. */
  readonly hostObjections: (next: ClusterConfig) => Promise<readonly string[]>;
  /** Called when this node has switched to another configuration. `added` lists the new services. */
  readonly use: (config: ClusterConfig, digest: string, added: readonly string[]) => void;
}

export interface LocalConfig {
  /** The configuration as this daemon uses it; see withRunning. */
  readonly config: ClusterConfig;
  /** The version in use, with its text. */
  readonly current: Configuration;
  readonly file: Configuration | undefined;
  /** Must be called when the ledger changes. Switches to the active version, immediately if its text is stored here. */
  follow(): void;
  /** Why starts are blocked here because this node is not using the active version; undefined if it is. */
  behind(): string | undefined;
  /** See Votes.unsettled. A rolling change stores its file on every node before the first restart. */
  unsettledVoters(): readonly NodeId[];
  /** See Votes.otherVersions. */
  reweighted(): readonly ClusterConfig[];
  /** Undefined unless that version must wait for the witness. See succession.ts. */
  succession(next: ClusterConfig): Succession | undefined;
  query(): ConfigVersions;
  /** Checks a version and stores it; resolves with its problems, one line each. Never rejects. */
  prepare(text: string, digest: string): Promise<readonly string[]>;
  /** The text with that digest; undefined when it is not here. Never rejects. */
  textOf(digest: string): Promise<string | undefined>;
  /** The configuration with that digest, from this node's own store. Never rejects. */
  earlier(digest: string): Promise<ClusterConfig | undefined>;
  /** Parses an operator's text, filling in masked values (`picket config show`). Never rejects. */
  complete(text: string, name: string): Promise<ReadFile>;
  readonly hostObjections: LocalConfigDeps['hostObjections'];
  readonly reread: ConfigFile['reread'];
  readonly replaceFile: ConfigFile['replace'];
  readonly warnings: ConfigFile['warnings'];
  stop(): void;
}

const FETCH_AGAIN_MS: Millis = 1_000;

export function createLocalConfig(deps: LocalConfigDeps): LocalConfig {
  const { source, log, clock } = deps;
  const running = runningConfig(source);
  let current = source.first;
  let config = running;
  const file = createConfigFile({
    source,
    nodeName: deps.nodeName,
    current: () => current,
    behind,
    inView: () => deps.members().length > 0,
    running,
    succession,
  });
  /** Configurations that were checked here and are stored, by digest. */
  const held = new Map<string, Configuration>([[current.digest, current]]);
  let fetching: string | undefined;
  let failure: { readonly digest: string; readonly message: string } | undefined;
  let noted: string | undefined;
  let stopped = false;

  function active(): ConfigRecord | undefined {
    return configRecord(deps.ledger());
  }

  function succession(next: ClusterConfig): Succession | undefined {
    return unrecordedSuccession(current.config, next, deps.members(), deps.witness());
  }

  function use(next: Configuration, record: ConfigRecord): void {
    const before = new Set(config.services.map(({ id }) => id));
    current = next;
    config = withRunning(next.config, running);
    held.clear();
    held.set(next.digest, next);
    failure = undefined;
    const { version, digest, by } = record;
    log.info({ version, digest: shortDigest(digest), by }, `cluster.xml ${nameOf(next)} is in use`);
    const added = config.services.map(({ id }) => id).filter((id) => !before.has(id));
    deps.use(config, digest, added);
  }

  function note({ version, digest, at, by, why }: ConfigRecord): void {
    if (noted === digest) return;
    noted = digest;
    void source.store.note({ version, digest, at, by, why });
    void file.follow(current);
  }

  async function catchUp(record: ConfigRecord): Promise<void> {
    const { digest } = record;
    fetching = digest;
    while (!stopped && active()?.digest === digest && current.digest !== digest) {
      const text = (await source.store.get(digest)) ?? (await deps.fetch(digest));
      const wrong = text === undefined ? undefined : await keep(text, digest);
      if (text === undefined) {
        const message = `no online member has a copy of the active version; apply a newer version with picket config push`;
        failure = { digest, message };
      } else if (wrong !== undefined && wrong.length > 0) {
        failure = { digest, message: `it cannot be used here: ${wrong[0]}` };
      }
      // By now another version may be active, or a push may have stored this one.
      follow();
      if (held.has(digest)) break;
      await pause(clock, FETCH_AGAIN_MS);
    }
    if (fetching === digest) fetching = undefined;
  }

  /** Parses the text and stores it; resolves with its problems. */
  async function keep(text: string, digest: string): Promise<readonly string[]> {
    if (checksum(text) !== digest) return ['the text was corrupted in transit'];
    const { configuration, problems } = await source.parse(text, `${deps.nodeName}: cluster.xml`);
    if (configuration === undefined) return problems;
    try {
      await source.store.put(configuration.config.version, digest, text);
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      return [`${deps.nodeName}: ${error.message}`];
    }
    held.set(digest, configuration);
    return [];
  }

  function follow(): void {
    const record = active();
    if (stopped || record === undefined) return;
    const known = held.get(record.digest);
    if (known === undefined) {
      if (fetching !== record.digest) void catchUp(record);
      return;
    }
    if (record.digest !== current.digest) use(known, record);
    note(record);
  }

  function behind(): string | undefined {
    const record = active();
    if (record === undefined || record.digest === current.digest) return undefined;
    const message = failure?.digest === record.digest ? failure.message : 'it is being fetched';
    return `cluster.xml version ${record.version} is active, but this node uses version ${current.config.version}: ${message}`;
  }

  async function complete(text: string, name: string): Promise<ReadFile> {
    const active = current;
    const read = await source.complete(text, name, active.text);
    // Another version became active during the call, and its passwords may differ.
    if (current !== active && read.masked === true) return complete(text, name);
    const late = read.masked === true ? behind() : undefined;
    if (late === undefined) return read;
    return { configuration: undefined, problems: [cannotUnmaskYet(name, late)] };
  }

  /** The versions whose votes another daemon may be counting. */
  function versionsInUse(): readonly ClusterConfig[] {
    const next = file.configuration?.config;
    return [current.config, ...(next !== undefined && next.version > current.config.version ? [next] : [])];
  }

  return {
    get config() {
      return config;
    },
    get current() {
      return current;
    },
    get file() {
      return file.configuration;
    },
    follow,
    behind,
    unsettledVoters: () => (hasSpareWitness(running) ? unsettledVoters(running, versionsInUse()) : []),
    reweighted: () =>
      versionsInUse().filter(
        (other) => isReweighted(other.nodes, running.nodes) || replacedVoters(other, running).length > 0,
      ),
    succession,
    query: () => ({
      inUse: nameFor(current),
      file: file.configuration === undefined ? null : nameFor(file.configuration),
    }),
    async prepare(text, digest) {
      const { configuration, problems } = await source.parse(text, `${deps.nodeName}: cluster.xml`);
      if (configuration === undefined) return problems;
      const record = active();
      const { version } = configuration.config;
      if (record !== undefined && version <= record.version)
        return [`${deps.nodeName}: config_version must be higher than the active version, ${record.version}`];
      const objections = [
        ...restartObjections(running, configuration.config),
        ...(await deps.hostObjections(configuration.config)),
      ];
      if (objections.length > 0) return objections.map((message) => `${deps.nodeName}: ${message}`);
      return keep(text, digest);
    },
    async textOf(digest) {
      const own = file.configuration;
      return held.get(digest)?.text ?? (own?.digest === digest ? own.text : await source.store.get(digest));
    },
    async earlier(digest) {
      const text = held.get(digest)?.text ?? (await source.store.get(digest));
      if (text === undefined) return undefined;
      return (await source.parse(text, 'cluster.xml')).configuration?.config;
    },
    hostObjections: deps.hostObjections,
    reread: file.reread,
    replaceFile: file.replace,
    complete,
    warnings: file.warnings,
    stop() {
      stopped = true;
    },
  };
}

/**
 * Returns the configuration that a daemon starts with. If the file is newer than the active version, two things are
 * taken from it: settings that require a restart, so that they can be changed one node at a time, and fence device
 * credentials. All other changes wait until the file is pushed.
 */
export function runningConfig({ first, file }: ConfigurationSource): ClusterConfig {
  const next = file.configuration?.config;
  const isNewer = next !== undefined && next.version > first.config.version;
  return isNewer ? atStart(first.config, next) : first.config;
}

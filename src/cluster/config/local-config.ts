/**
 * A member's own configuration: which version it uses, which texts it has stored, and how it gets the one in force. It
 * uses a version only when the ledger says that it is in force, and stores its text before it says that it has it.
 */

import type { ConfigName } from '#src/cluster/base/configuration.ts';
import {
  type Configuration,
  type ConfigurationSource,
  nameOf,
  type ReadFile,
  shortDigest,
} from '#src/cluster/base/configuration.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { type ConfigRecord, configRecord } from '#src/cluster/ledger/config-record.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { MASK } from '#src/config/secrets/secrets.ts';
import { HostError, type Millis, pause } from '#src/host/ports.ts';
import type { Ledger } from '#src/membership/types.ts';
import { checksum } from '#src/wire/checksum.ts';
import { type ConfigFile, createConfigFile, hiddenYet, nameFor } from './file.ts';
import { atStart, restartObjections, withRunning } from './restart-parts.ts';

/** A member's answer to `look`: versions and digests. */
export interface ConfigLook {
  readonly inUse: ConfigName;
  /** The file as the daemon read it when it began, or when it was reloaded. */
  readonly file: ConfigName | null;
}

export interface LocalConfigDeps extends Pick<NodeContext, 'clock' | 'log'> {
  readonly source: ConfigurationSource;
  readonly nodeName: string;
  readonly ledger: () => Ledger;
  /** Whether this node is a member: versions can be put in force. */
  readonly inView: () => boolean;
  /** A text with that digest from another member; undefined when none has it. Never rejects. */
  readonly fetch: (digest: string) => Promise<string | undefined>;
  /** Objections of this host to that version, one line each. Never rejects. */
  readonly hostObjections: (next: ClusterConfig) => Promise<readonly string[]>;
  /** Called when this node has changed to another configuration; `added`: services that the one before did not have. */
  readonly use: (config: ClusterConfig, digest: string, added: readonly string[]) => void;
}

export interface LocalConfig {
  /** The configuration as this daemon uses it; see withRunning. */
  readonly config: ClusterConfig;
  /** The version in use, with its text. */
  readonly current: Configuration;
  readonly file: Configuration | undefined;
  /** Call this when the ledger has changed: takes up the version in force, at once if its text is here. */
  follow(): void;
  /** Why nothing may be started here: this node does not use the version in force. Undefined when it does. */
  behind(): string | undefined;
  look(): ConfigLook;
  /** Checks a version and stores it; resolves with its problems, one line each. Never rejects. */
  prepare(text: string, digest: string): Promise<readonly string[]>;
  /** The text with that digest; undefined when it is not here. Never rejects. */
  textOf(digest: string): Promise<string | undefined>;
  /** The configuration with that digest, from this node's own store. Never rejects. */
  earlier(digest: string): Promise<ClusterConfig | undefined>;
  /** Parses a text from a person, with masked values (`picket config show`) filled in. Never rejects. */
  complete(text: string, name: string): Promise<ReadFile>;
  /** See ConfigFile. */
  readonly reread: ConfigFile['reread'];
  readonly replaceFile: ConfigFile['replace'];
  /** Warnings about the file; see ConfigFile. */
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
    inView: deps.inView,
  });
  /** Configurations that were checked here and are stored, by digest. */
  const held = new Map<string, Configuration>([[current.digest, current]]);
  let fetching: string | undefined;
  let failure: { readonly digest: string; readonly words: string } | undefined;
  let noted: string | undefined;
  let stopped = false;

  function inForce(): ConfigRecord | undefined {
    return configRecord(deps.ledger());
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
    while (!stopped && inForce()?.digest === digest && current.digest !== digest) {
      const text = (await source.store.get(digest)) ?? (await deps.fetch(digest));
      const wrong = text === undefined ? undefined : await keep(text, digest);
      if (text === undefined) {
        const words = `no member that is here has its text: picket config push puts a later version in force`;
        failure = { digest, words };
      } else if (wrong !== undefined && wrong.length > 0) {
        failure = { digest, words: `it can't be used here: ${wrong[0]}` };
      }
      // Another version may have come in force meanwhile, or this one may have been stored by a push.
      follow();
      if (held.has(digest)) break;
      await pause(clock, FETCH_AGAIN_MS);
    }
    if (fetching === digest) fetching = undefined;
  }

  /** Parses the text and stores it; resolves with its problems. */
  async function keep(text: string, digest: string): Promise<readonly string[]> {
    if (checksum(text) !== digest) return ['the text was changed on its way'];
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
    const record = inForce();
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
    const record = inForce();
    if (record === undefined || record.digest === current.digest) return undefined;
    const words = failure?.digest === record.digest ? failure.words : 'it is being fetched';
    return `version ${record.version} of cluster.xml is in force, this node uses ${current.config.version}: ${words}`;
  }

  async function complete(text: string, name: string): Promise<ReadFile> {
    const inForce = current;
    const read = await source.complete(text, name, inForce.text);
    // Another version has come in force meanwhile, perhaps with other passwords.
    if (current !== inForce && read.masked === true) return complete(text, name);
    const late = read.masked === true ? behind() : undefined;
    if (late === undefined) return read;
    return { configuration: undefined, problems: [hiddenYet(name, late)] };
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
    look: () => ({
      inUse: nameFor(current),
      file: file.configuration === undefined ? null : nameFor(file.configuration),
    }),
    async prepare(text, digest) {
      const { configuration, problems } = await source.parse(text, `${deps.nodeName}: cluster.xml`);
      if (configuration === undefined) return problems;
      const record = inForce();
      const { version } = configuration.config;
      if (record !== undefined && version <= record.version)
        return [`${deps.nodeName}: version ${record.version} is in force: config_version must be higher`];
      // A coordinator with an older version of Picket does not fill in masked values.
      if (text.includes(MASK) && (await source.complete(text, '', current.text)).configuration?.text !== text)
        return [
          `${deps.nodeName}: hidden values (${MASK}) would replace the true ones: write these into the file`,
        ];
      const objections = [
        ...restartObjections(running, configuration.config),
        ...(await deps.hostObjections(configuration.config)),
      ];
      if (objections.length > 0) return objections.map((words) => `${deps.nodeName}: ${words}`);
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
 * Configuration that a daemon begins with. Its file may be newer than the version in force. Then two things are taken
 * from the file: what only a restart can change, so that such a change can be made node by node, and the logins of
 * fence devices. All else waits until the file is pushed.
 */
export function runningConfig({ first, file }: ConfigurationSource): ClusterConfig {
  const next = file.configuration?.config;
  const isNewer = next !== undefined && next.version > first.config.version;
  return isNewer ? atStart(first.config, next) : first.config;
}

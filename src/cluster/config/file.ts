/**
 * This node's cluster.xml file, as opposed to the active version. The file is read at daemon startup and on request.
 * The active version replaces an older file, which would otherwise be used after a start without a ledger.
 */

import { checksum } from '#src/base/checksum.ts';
import { HostError } from '#src/base/ports.ts';
import { MASK } from '#src/base/secrets/secret-parts.ts';
import type {
  ConfigName,
  Configuration,
  ConfigurationSource,
  ReadFile,
} from '#src/cluster/base/configuration.ts';
import { nameOf, shortDigest } from '#src/cluster/ledger/config-record.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Succession } from '#src/conditions/succession.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nodeChanges, restartObjections } from './restart-parts.ts';

export interface ConfigFileDeps {
  readonly source: ConfigurationSource;
  readonly nodeName: string;
  /** The version that this node uses. */
  readonly current: () => Configuration;
  /** Why this node is not using the active version; undefined if it is. */
  readonly behind: () => string | undefined;
  /** Whether this node is a member, so that versions can be applied. */
  readonly inView: () => boolean;
  /** The configuration that the daemon started with. */
  readonly running: ClusterConfig;
  /** See LocalConfig. */
  readonly succession: (next: ClusterConfig) => Succession | undefined;
}

export interface ConfigFile {
  /** The file as last read; undefined if it is unusable. */
  readonly configuration: Configuration | undefined;
  /** Reads the file again. Never rejects. */
  reread(): Promise<ReadFile>;
  /** Replaces an older file with `next`, the active version. Never rejects. */
  follow(next: Configuration): Promise<void>;
  /** Overwrites the file with the version in use. Resolves with an error message on failure. Never rejects. */
  replace(): Promise<string | undefined>;
  warnings(): readonly Condition[];
}

export function createConfigFile(deps: ConfigFileDeps): ConfigFile {
  const { source, nodeName } = deps;
  const { path } = source;
  let { configuration: file, problems } = source.file;
  const atStart = { file: file?.digest, active: source.first.digest };
  let writeProblem: string | undefined;

  async function write(next: Configuration): Promise<string | undefined> {
    try {
      await source.writeFile(next.text);
      file = next;
      writeProblem = undefined;
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      writeProblem = `cannot replace ${path} with ${nameOf(next)}: ${error.message}`;
    }
    return writeProblem;
  }

  /** Reads the file. If it is a copy of the output of `picket config show`, the masked secrets are restored. */
  async function read(next: Configuration): Promise<ReadFile> {
    const onDisk = await source.readFile(next.text);
    file = onDisk.configuration;
    problems = onDisk.problems;
    if (onDisk.masked === true && file?.digest === next.digest) await write(next);
    return onDisk;
  }

  function warning(): Condition | undefined {
    const current = deps.current();
    const facts = { node: nodeName, path, applied: nameOf(current) };
    if (file === undefined)
      return condition('config.file-invalid', { ...facts, cause: problems[0] ?? 'it cannot be read' });
    if (file.digest === current.digest || nameFor(file).meaning === nameFor(current).meaning)
      return restartObjections(deps.running, current.config).length > 0
        ? condition('config.restart-pending', facts)
        : undefined;
    const { version } = file.config;
    const isLoaded = file.digest === atStart.file && current.digest === atStart.active;
    if (version > current.config.version) {
      const { added, removed } = nodeChanges(current.config, file.config);
      const [command] = [
        ...added.map(({ name, addresses }) => ['node', 'add', addresses[0]?.ip ?? name]),
        ...removed.map(({ name }) => ['node', 'remove', name]),
      ];
      const succession = isLoaded && deps.inView() ? deps.succession(file.config) : undefined;
      return condition('config.file-newer', {
        ...facts,
        version,
        hasView: deps.inView(),
        isLoaded,
        command,
        ...(succession && { succession }),
      });
    }
    if (version < current.config.version) return condition('config.file-older', { ...facts, version });
    return condition('config.file-differs', { ...facts, digest: shortDigest(file.digest) });
  }

  return {
    get configuration() {
      return file;
    },
    async reread() {
      const onDisk = await read(deps.current());
      const behind = deps.behind();
      if (onDisk.masked !== true || behind === undefined) return onDisk;
      file = undefined;
      problems = [cannotUnmaskYet(path, behind)];
      return { configuration: undefined, problems };
    },
    async follow(next) {
      await read(next);
      if (file !== undefined && file.config.version < next.config.version) await write(next);
    },
    replace: () => write(deps.current()),
    warnings() {
      const found = warning();
      return [
        ...(found === undefined ? [] : [found]),
        ...(writeProblem === undefined ? [] : [condition('config.write-failed', { cause: writeProblem })]),
      ];
    },
  };
}

/** Cached because serializing a thousand services is slow, and the same thread sends heartbeats. */
const meanings = new WeakMap<Configuration['config'], string>();

export function nameFor({ config, digest }: Configuration): ConfigName {
  const meaning = meanings.getOrInsertComputed(config, () => checksum(JSON.stringify(config)));
  return { version: config.version, digest, meaning };
}

/**
 * The error for a file with masked values on a node that does not have the active version yet. The node cannot fill in
 * the values, because those of its own version may be outdated.
 */
export function cannotUnmaskYet(name: string, behind: string): string {
  return `${name}: cannot restore the masked values (${MASK}) yet: ${behind}`;
}

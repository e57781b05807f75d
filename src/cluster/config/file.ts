/**
 * The file cluster.xml on this node, beside the version in force. It is read when the daemon begins and when somebody
 * asks for it. The version in force replaces an older file, which would otherwise count at a start without a ledger.
 */

import type { ConfigName } from '#src/cluster/base/configuration.ts';
import {
  type Configuration,
  type ConfigurationSource,
  nameOf,
  type ReadFile,
  shortDigest,
} from '#src/cluster/base/configuration.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { MASK } from '#src/config/secrets/secrets.ts';
import { HostError } from '#src/host/ports.ts';
import { checksum } from '#src/wire/checksum.ts';

export interface ConfigFileDeps {
  readonly source: ConfigurationSource;
  readonly nodeName: string;
  /** The version that this node uses. */
  readonly current: () => Configuration;
  /** Why the version in use is not the one in force; undefined when it is. */
  readonly behind: () => string | undefined;
  /** See LocalConfigDeps. */
  readonly inView: () => boolean;
}

export interface ConfigFile {
  /** The file as last read; undefined when it can't be used. */
  readonly configuration: Configuration | undefined;
  /** Reads the file again. Never rejects. */
  reread(): Promise<ReadFile>;
  /** Replaces an older file by `next`, which is in force here. Never rejects. */
  follow(next: Configuration): Promise<void>;
  /** Writes the version in use over whatever is there; resolves with a problem as text. Never rejects. */
  replace(): Promise<string | undefined>;
  warnings(): readonly Condition[];
}

export function createConfigFile(deps: ConfigFileDeps): ConfigFile {
  const { source, nodeName } = deps;
  const { path } = source;
  let { configuration: file, problems } = source.file;
  let writeProblem: string | undefined;

  async function write(next: Configuration): Promise<string | undefined> {
    try {
      await source.writeFile(next.text);
      file = next;
      writeProblem = undefined;
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      writeProblem = `${path} could not be replaced by ${nameOf(next)}: ${error.message}`;
    }
    return writeProblem;
  }

  /** Reads the file. A copy of what `picket config show` prints has masked secrets: it gets them back. */
  async function read(next: Configuration): Promise<ReadFile> {
    const there = await source.readFile(next.text);
    file = there.configuration;
    problems = there.problems;
    if (there.masked === true && file?.digest === next.digest) await write(next);
    return there;
  }

  function warning(): Condition | undefined {
    const current = deps.current();
    const facts = { node: nodeName, path, applied: nameOf(current) };
    if (file === undefined)
      return condition('config.file-invalid', { ...facts, cause: problems[0] ?? 'it cannot be read' });
    if (file.digest === current.digest || nameFor(file).meaning === nameFor(current).meaning)
      return undefined;
    const { version } = file.config;
    if (version > current.config.version)
      return condition('config.file-newer', { ...facts, version, hasView: deps.inView() });
    if (version < current.config.version) return condition('config.file-older', { ...facts, version });
    return condition('config.file-differs', { ...facts, digest: shortDigest(file.digest) });
  }

  return {
    get configuration() {
      return file;
    },
    async reread() {
      const there = await read(deps.current());
      const behind = deps.behind();
      if (there.masked !== true || behind === undefined) return there;
      file = undefined;
      problems = [hiddenYet(path, behind)];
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

/** The text of a thousand services takes long, and the thread that works it out sends the heartbeats. */
const meanings = new WeakMap<Configuration['config'], string>();

export function nameFor({ config, digest }: Configuration): ConfigName {
  const meaning = meanings.get(config) ?? checksum(JSON.stringify(config));
  meanings.set(config, meaning);
  return { version: config.version, digest, meaning };
}

/** Masked values can't be filled in yet: this node does not know those in force, and its own may be old. */
export function hiddenYet(name: string, behind: string): string {
  return `${name}: its hidden values (${MASK}) can't be put back yet: ${behind}`;
}

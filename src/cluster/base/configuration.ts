/** Types for cluster.xml in text and parsed form, and for handling several versions of it. */
import type { ClusterConfig, ConfigProblem, ServiceConfig } from '#src/config/model.ts';
import type { ConfigStore } from './config-store.ts';

/** One version of cluster.xml. */
export interface Configuration {
  readonly config: ClusterConfig;
  readonly text: string;
  /** SHA-256 of the text, in hex. Two different texts with the same version are different configurations. */
  readonly digest: string;
  /** Secrets to hide in the output of programs: see redactor.ts. */
  readonly secrets?: readonly string[];
}

/** The file on this node's disk; `configuration` is undefined when it has errors or is absent. */
export interface ReadFile {
  readonly configuration: Configuration | undefined;
  /** Human-readable errors and warnings, one per line, errors first. */
  readonly problems: readonly string[];
  /** The errors among `problems`; absent if there are none. */
  readonly errors?: readonly string[];
  /** The file contained masked values (`picket config show`), which were filled in from the active version. */
  readonly masked?: boolean;
  /** The file contains secrets, so it must not be world-readable. */
  readonly hasSecrets?: boolean;
}

export interface ConfigurationSource {
  /** The daemon's initial configuration: the last active version known to this node, or else the file. */
  readonly first: Configuration;
  /** The file as it was when the daemon started. */
  readonly file: ReadFile;
  readonly store: ConfigStore;
  /** `name` is used only to identify the text in problem messages. Never rejects. */
  readonly parse: (text: string, name: string) => Promise<ReadFile>;
  /**
   * Like `parse`, for a text that is about to be applied. The checks are stricter, and masked values are filled in from
   * `activeText`, the text of the active version. Never rejects.
   */
  readonly complete: (text: string, name: string, activeText: string) => Promise<ReadFile>;
  /** Returns the text with a different config_version, or undefined if it has no such attribute. */
  readonly withVersion: (text: string, version: number) => string | undefined;
  /** Reads and parses the file. Masked values are filled in from `activeText`, as in `complete`. */
  readonly readFile: (activeText: string) => Promise<ReadFile>;
  /** Replaces the file, preserving any draft that it contained. Rejects with HostError. */
  readonly writeFile: (text: string) => Promise<void>;
  readonly path: string;
}

export interface ConfigName {
  readonly version: number;
  readonly digest: string;
  /** Digest of the parsed content. It is equal for texts that differ only in formatting and comments. */
  readonly meaning: string;
}

export interface TextToCheck {
  readonly text: string;
  /** Name of the text in problem messages. */
  readonly name: string;
  /** Limits the check: `new` to resources that were added or changed since the active version, `drbd` to DRBD. */
  readonly only?: 'new' | 'drbd';
}

/** `before` lists the services that may be running here now. Never rejects. `within` defaults to HOST_CHECK_MS. */
export type HostCheck = (
  what: TextToCheck,
  before: readonly ServiceConfig[],
  within?: number,
) => Promise<readonly ConfigProblem[]>;

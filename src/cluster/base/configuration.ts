/** cluster.xml as text and as configuration, and what a node needs to handle several versions of it. */
import type { ClusterConfig, ConfigProblem, ServiceConfig } from '#src/config/model.ts';
import type { ConfigStore } from './config-store.ts';

/** One version of cluster.xml. */
export interface Configuration {
  readonly config: ClusterConfig;
  readonly text: string;
  /** SHA-256 of the text, in hex: two texts of one version are two configurations. */
  readonly digest: string;
  /** Secrets to hide in the output of programs: see redactor.ts. */
  readonly secrets?: readonly string[];
}

/** The file on this node's disk; `configuration` is undefined when it has errors or is absent. */
export interface ReadFile {
  readonly configuration: Configuration | undefined;
  /** Errors and warnings as lines for people, errors first. */
  readonly problems: readonly string[];
  /** The errors among `problems`; absent if there are none. */
  readonly errors?: readonly string[];
  /** The file held masked values (`picket config show`): `configuration` has those of the version in force. */
  readonly masked?: boolean;
  /** The file holds secrets: not everybody may read it. */
  readonly hasSecrets?: boolean;
}

export interface ConfigurationSource {
  /** Configuration that this daemon begins with: the last version that this node knew to be in force, else its file. */
  readonly first: Configuration;
  /** The file as it was when the daemon began. */
  readonly file: ReadFile;
  readonly store: ConfigStore;
  /** `name` only names the text in the problems. Never rejects. */
  readonly parse: (text: string, name: string) => Promise<ReadFile>;
  /**
   * Like `parse`, for a text that is to come in force: checked more strictly, and masked values are filled in from
   * `inForce`, the text of the version in force. Never rejects.
   */
  readonly complete: (text: string, name: string, inForce: string) => Promise<ReadFile>;
  /** The same text under another config_version; undefined when it has none. Pure. */
  readonly withVersion: (text: string, version: number) => string | undefined;
  /** `inForce`: see `complete`. */
  readonly readFile: (inForce: string) => Promise<ReadFile>;
  /** Replaces the file; a draft that stood there is kept. Rejects with HostError. */
  readonly writeFile: (text: string) => Promise<void>;
  /** Path of the file. */
  readonly path: string;
}

/** Short form of a digest for people: enough to tell two apart. */
export function shortDigest(digest: string): string {
  return digest.slice(0, 12);
}

/** `version 9 (0123456789ab)`: the digest tells texts with the same version apart. */
export function nameOf({ config, digest }: Configuration): string {
  return `version ${config.version} (${shortDigest(digest)})`;
}

export interface ConfigName {
  readonly version: number;
  readonly digest: string;
  /** Digest of the parsed content: the same for texts that differ only in form, in comments and blanks. */
  readonly meaning: string;
}

export interface TextToCheck {
  readonly text: string;
  /** Name of the text in problem messages. */
  readonly name: string;
  /** `new`: only resources that are new or changed against the configuration in use; else those of that type. */
  readonly only?: 'new' | 'drbd';
}

/** `before`: services that may run here now. Never rejects, and resolves within HOST_CHECK_MS. */
export type HostCheck = (
  what: TextToCheck,
  before: readonly ServiceConfig[],
) => Promise<readonly ConfigProblem[]>;

/** Reads the key file, and determines which node in cluster.xml this host is. */
import type { Files } from '#src/base/ports.ts';
import { type KeyProblem, loadKey } from '#src/config/key-file.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { findNode, nodeOfHost } from '#src/config/node-names.ts';
import { type ClusterKeys, deriveKeys } from '#src/wire/keys.ts';

/** A problem that an operator must fix. The lines describe it. */
export class SettingsError extends Error {
  override readonly name = 'SettingsError';
  readonly lines: readonly string[];
  constructor(lines: readonly string[]) {
    super(lines[0] ?? 'invalid settings');
    this.lines = lines;
  }
}

/** Throws SettingsError if the key file is unusable. */
export async function readKeys(files: Files, config: ClusterConfig, uid: number): Promise<ClusterKeys> {
  const result = await loadKey(files, config.heartbeat.auth, uid);
  if (!result.ok) throw new SettingsError([result.problem]);
  return deriveKeys(config.name, result.keys);
}

/** Rereads the keys in a running daemon, and returns any problem instead of throwing it. */
export async function rereadKeys(files: Files, config: ClusterConfig): Promise<ClusterKeys | KeyProblem> {
  const result = await loadKey(files, config.heartbeat.auth, process.getuid?.() ?? 0);
  return result.ok ? deriveKeys(config.name, result.keys) : result;
}

/** Finds this node by the given name, or by the host name with or without its domain. Throws SettingsError. */
export function findSelf(config: ClusterConfig, wanted: string | undefined, hostname: string): NodeConfig {
  const names = config.nodes.map((node) => node.name).join(', ');
  if (wanted !== undefined) {
    const node = findNode(config.nodes, wanted);
    if (node === undefined) throw new SettingsError([`--node ${wanted}: cluster.xml lists only ${names}`]);
    return node;
  }
  const node = nodeOfHost(config.nodes, hostname);
  if (node !== undefined) return node;
  throw new SettingsError([
    `this host is named ${hostname}, but cluster.xml lists only ${names}. Use --node NAME`,
  ]);
}

/** Returns the keys that a new daemon would use with this configuration, or the problem that prevents its start. */
export async function keysAtStart(
  files: Files,
  config: ClusterConfig,
  wanted: string | undefined,
  hostname: string,
): Promise<ClusterKeys | string> {
  try {
    findSelf(config, wanted, hostname);
    return await readKeys(files, config, process.getuid?.() ?? 0);
  } catch (error) {
    if (error instanceof SettingsError) return error.message;
    throw error;
  }
}

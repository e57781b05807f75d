/** Reads the key file, and finds out which node of cluster.xml this host is. */
import { type KeyProblem, loadKey } from '#src/config/key-file.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { findNode, nodeOfHost } from '#src/config/node-names.ts';
import type { Files } from '#src/host/ports.ts';
import { type ClusterKeys, deriveKeys } from '#src/wire/keys.ts';

/** Thrown when the operator has to change something; the lines say what. */
export class SettingsError extends Error {
  override readonly name = 'SettingsError';
  readonly lines: readonly string[];
  constructor(lines: readonly string[]) {
    super(lines[0] ?? 'wrong settings');
    this.lines = lines;
  }
}

/** Throws SettingsError when the key file can't be used. */
export async function readKeys(files: Files, config: ClusterConfig, uid: number): Promise<ClusterKeys> {
  const result = await loadKey(files, config.heartbeat.auth, uid);
  if (!result.ok) throw new SettingsError([result.problem]);
  return deriveKeys(config.name, result.keys);
}

/** The same for a running daemon, with the problem as one line. */
export async function rereadKeys(files: Files, config: ClusterConfig): Promise<ClusterKeys | KeyProblem> {
  const result = await loadKey(files, config.heartbeat.auth, process.getuid?.() ?? 0);
  return result.ok ? deriveKeys(config.name, result.keys) : result;
}

/** Finds this host's node by the given name, else by the host's, with or without its domain. Throws SettingsError. */
export function findSelf(config: ClusterConfig, wanted: string | undefined, hostname: string): NodeConfig {
  const names = config.nodes.map((node) => node.name).join(', ');
  if (wanted !== undefined) {
    const node = findNode(config.nodes, wanted);
    if (node === undefined) throw new SettingsError([`--node ${wanted}: cluster.xml has only ${names}`]);
    return node;
  }
  const node = nodeOfHost(config.nodes, hostname);
  if (node !== undefined) return node;
  throw new SettingsError([
    `this host is called ${hostname}, but cluster.xml has only ${names}: give --node NAME`,
  ]);
}

/** The key files of simulated hosts, which either match the cluster's key or deliberately do not. */
import { parseKeys } from '#src/config/key-file.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { type ClusterKeys, deriveKeys } from '#src/wire/keys.ts';
import type { KeyFile } from './action.ts';
import type { Disk } from './disk.ts';

const SECRET = 7;
/** A node's own secret is this number plus its ID. */
const OWN_SECRET = 100;

/** Returns the same object for the same keys, because the simulator compares them by identity. */
export function createKeyFiles(cluster: string): (node: number, file: KeyFile) => ClusterKeys {
  const known = new Map<string, ClusterKeys>();
  return (node, file) => {
    const name = file === 'other-cluster' ? `not-${cluster}` : cluster;
    const secret = file === 'own' ? OWN_SECRET + node : SECRET;
    const key = `${name} ${secret}`;
    const keys = known.get(key) ?? deriveKeys(name, [{ id: 1, secret: new Uint8Array(32).fill(secret) }]);
    known.set(key, keys);
    return keys;
  };
}

/** The content of the shared key file, which a host needs on its disk only for a rotation. */
export function sharedKeyFile(): Uint8Array {
  return Buffer.from(`${Buffer.alloc(32, SECRET).toString('hex')}\n`);
}

/**
 * Returns the keys in a host's key file, which exists only after a rotation. If the file was wiped or torn, the operator
 * copies it from another host first.
 */
export function rotatedKeys(
  disk: Disk,
  all: readonly Disk[],
  { name, heartbeat: { auth } }: ClusterConfig,
): ClusterKeys | undefined {
  for (const source of [disk, ...all]) {
    const file = source.damaged.has(auth) ? undefined : source.files.get(auth)?.now;
    const parsed = file && parseKeys(Buffer.from(file).toString(), auth);
    if (file === undefined || !parsed?.ok) continue;
    if (source !== disk) disk.put(auth, file);
    return deriveKeys(name, parsed.keys);
  }
  return undefined;
}

/**
 * A member's part in `picket key rotate`. The key file marks the new key until the old ones are removed. A node switches
 * only to the key that was added last, so a later rotation supersedes a concurrent one. No request returns a key.
 */
import type { StepResult } from '#src/api/types/rolling.ts';
import { sameJson } from '#src/base/json.ts';
import { HostError } from '#src/base/ports.ts';
import type { KeyRequest, KeyState } from '#src/cluster/base/call-schemas.ts';
import { formatKeys, type Key, parseKeys } from '#src/config/key-file.ts';
import { keysOfPeers, peersCutOffBy } from '#src/membership/key-rotation.ts';
import { type ClusterKeys, deriveKeys } from '#src/wire/keys.ts';
import { type Participant, type RollingDeps, step } from './members.ts';

export interface KeyParticipantDeps extends RollingDeps {
  readonly keys: () => ClusterKeys;
  readonly useKeys: (keys: ClusterKeys) => void;
  /** The fingerprint of the key with which the witness responds; undefined if it does not respond. */
  readonly witnessKey: () => number | undefined;
}

export function createKeyParticipant(deps: KeyParticipantDeps): Participant<KeyRequest, KeyState> {
  const { self, config, ports } = deps.node;
  const path = config.heartbeat.auth;
  const fingerprintOf = (key: Key): number => deriveKeys(config.name, [key]).sending.fingerprint;

  async function read(): Promise<{ readonly keys: readonly Key[]; readonly marked: Key | undefined }> {
    const text = new TextDecoder().decode(await ports.files.read(path));
    const parsed = parseKeys(text, path);
    if (!parsed.ok) throw new HostError('EINVAL', parsed.problem);
    const { keys } = parsed;
    const inFile = keys.map((key) => [key.id, fingerprintOf(key)]);
    const inUse = deps.keys().accepted.map(({ id, fingerprint }) => [id, fingerprint]);
    if (!sameJson(inFile, inUse))
      throw new HostError(
        'EINVAL',
        `${path} differs from the keys in use. Restore the file, or run picket reload on ${self.name}`,
      );
    return { keys, marked: keys.find(({ isNew }) => isNew) };
  }

  async function use(given: readonly Key[], marked?: Key): Promise<StepResult | undefined> {
    const keys = given.map((key) => ({ ...key, isNew: key === marked }));
    const derived = deriveKeys(config.name, keys);
    const [late] = peersCutOffBy(derived, keysOfPeers(deps.membership(), deps.nodeName));
    if (late !== undefined) return step('waiting', `waiting for ${late} to confirm the new key`);
    await ports.files.writeDurably(path, new TextEncoder().encode(formatKeys(keys)), 0o600);
    deps.useKeys(derived);
    if (marked === undefined) {
      deps.membership().renewSessions();
      deps.emit({ name: 'key.rotated', message: `the cluster key was replaced on ${self.name}` });
    }
    deps.log.info({ ids: keys.map(({ id }) => id) }, 'a key rotation updated the key file');
    return undefined;
  }

  return {
    async state() {
      const { keys, marked } = await read();
      return {
        accepted: keys.map(fingerprintOf),
        ids: keys.map(({ id }) => id),
        marked: marked && fingerprintOf(marked),
        witness: deps.witnessKey(),
        hasOldSession: deps.membership().isRenewingSessions(),
      };
    },
    async execute(request) {
      const { keys, marked } = await read();
      const overtaken = step('waiting', `waiting for a concurrent rotation on ${self.name}`);
      if (request.action === 'add') {
        const key = { id: request.id, secret: Buffer.from(request.hex, 'hex') };
        return keys.some(({ id }) => id === key.id) ? overtaken : use([...keys, key], key);
      }
      if (marked === undefined || fingerprintOf(marked) !== request.fingerprint) return overtaken;
      if (request.action === 'retire') return use([marked]);
      return use([marked, ...keys.filter((key) => key !== marked)], marked);
    },
  };
}

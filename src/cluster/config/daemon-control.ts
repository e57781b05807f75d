/** Reloads the configuration and the keys of a running daemon, and restarts the daemon. */

import type { ConfigPushResult, ReloadResult, RestartResult } from '#src/api/types/config-results.ts';
import type { Configuration } from '#src/cluster/base/configuration.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import type { ConfigManager } from '#src/cluster/config/manager.ts';
import { nameOf } from '#src/cluster/ledger/config-record.ts';
import { keysOfPeers, peersCutOffBy, rotationObjections } from '#src/membership/key-rotation.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';

export interface DaemonControlDeps extends Pick<NodeContext, 'nodeName' | 'membership' | 'nextChange'> {
  readonly node: Pick<NodeDeps, 'self' | 'keys' | 'rereadKeys' | 'restart' | 'checkStart'>;
  readonly leaving: () => boolean;
  readonly configManager: Pick<ConfigManager, 'localConfig' | 'apply'>;
  readonly use: (keys: ClusterKeys) => void;
}

export interface DaemonControl {
  /**
   * Applies both the file (like `picket config push`) and the keys, or neither. With `wait`, resolves only when the
   * services have been updated.
   */
  reload(wait?: boolean): Promise<ReloadResult>;
  /** Why a new daemon could not start or rejoin. The peers would wait for it in vain, and then fence this node. */
  startObjection(file?: Configuration): Promise<string | undefined>;
  keys(): ClusterKeys;
  useKeys(keys: ClusterKeys): void;
  restart(): Promise<RestartResult>;
}

export function createDaemonControl(deps: DaemonControlDeps): DaemonControl {
  const { node, nodeName, membership, leaving, configManager, nextChange, use } = deps;
  let keys = node.keys;

  function useKeys(next: ClusterKeys): void {
    keys = next;
    use(next);
  }

  async function startObjection(file?: Configuration): Promise<string | undefined> {
    const next = await node.checkStart?.(configManager.localConfig.current, file);
    if (next === undefined || typeof next === 'string') return next;
    const foreign = peersCutOffBy(next, keysOfPeers(membership(), nodeName));
    if (foreign.length === 0) return undefined;
    return (
      `with the current key file and cluster name, it could not communicate with ${foreign.join(', ')}. ` +
      `Compare both with those on ${foreign[0]}. To change the key, restore the file and run picket key rotate`
    );
  }

  const refuse = (message: string, problems: readonly string[]): ReloadResult => ({
    ok: false,
    message,
    problems,
  });

  /**
   * Resolves with the push result, or as soon as this node uses the new version. The coordinator returns its
   * result only after the services have been updated.
   */
  async function decided(
    next: Configuration,
    problems: readonly string[],
    push: Promise<ConfigPushResult>,
  ): Promise<ReloadResult> {
    let done: ConfigPushResult | undefined;
    const pushed = push.then((result) => {
      done = result;
    });
    while (done === undefined && configManager.localConfig.current.digest !== next.digest)
      await Promise.race([pushed, nextChange()]);
    const message = `${nameOf(next)} is active; picket status shows any pending service updates`;
    return done ?? { ok: true, message, problems };
  }

  return {
    async reload(wait = true) {
      const { configuration: next, problems } = await configManager.localConfig.reread();
      if (next === undefined) {
        return refuse('cluster.xml has errors; the active configuration is unchanged', problems);
      }
      const nextKeys = (await node.rereadKeys?.()) ?? keys;
      if ('problem' in nextKeys) {
        return refuse('the key file is unusable; the active configuration and keys are unchanged', [
          nextKeys.problem,
        ]);
      }
      const unsafe = rotationObjections(keys, nextKeys, keysOfPeers(membership(), nodeName));
      if (unsafe.length > 0)
        return refuse('these keys would cut off other nodes; the active keys are unchanged', unsafe);
      const { digest, text } = next;
      if (digest !== configManager.localConfig.current.digest) {
        const push = configManager.apply({ text, who: node.self.name, why: 'reload' });
        const pushed = await (wait ? push : decided(next, problems, push));
        if (!pushed.ok) return refuse(pushed.message, pushed.problems);
        useKeys(nextKeys);
        return { ok: true, message: pushed.message, problems: pushed.problems };
      }
      useKeys(nextKeys);
      return { ok: true, message: `configuration ${nameOf(next)} is in use`, problems };
    },
    startObjection,
    keys: () => keys,
    useKeys,
    async restart() {
      const objection = await startObjection();
      if (leaving()) return { ok: false, message: `${node.self.name} is leaving the cluster` };
      if (node.restart === undefined)
        return { ok: false, message: 'this daemon cannot restart itself and must be restarted externally' };
      if (objection !== undefined)
        return {
          ok: false,
          message: `picketd was not restarted, because it could not rejoin the cluster: ${objection}`,
        };
      node.restart();
      return { ok: true, message: `picketd on ${node.self.name} is restarting; services keep running` };
    },
  };
}

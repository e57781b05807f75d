/** Support for resources that use the kernel's lock manager (DLM), which either picketd or dlm_controld controls. */
import { type Millis, pause, readTextOrEmpty } from '#src/base/ports.ts';
import type { Agent, Operation } from '#src/config/agent.ts';
import { runProgram } from './environment.ts';

/** A shell script that succeeds if dlm_controld (with corosync) manages the lock manager, or is enabled to do so. */
export const MANAGED_BY_CONTROLD =
  'pgrep -x dlm_controld >/dev/null || systemctl --quiet is-enabled dlm.service 2>/dev/null';

/** The node addresses configured in the kernel, starting with the local one. */
const ADDRESSES = '/sys/kernel/config/dlm/cluster/comms';
/** The daemon configures DLM as soon as cluster.xml contains such a resource. */
const READY_TIMEOUT_MS: Millis = 20_000;
const POLL_MS: Millis = 200;
const UNDETERMINED =
  'cannot determine whether dlm_controld is in use: pgrep or systemctl did not finish. Check that systemd responds on this node';

/** Whether dlm_controld controls DLM on this host instead of Picket; undefined if the check failed. */
export async function isDlmControldInUse(operation: Operation): Promise<boolean | undefined> {
  const outcome = await runProgram(operation, 'sh', ['-c', MANAGED_BY_CONTROLD]);
  return outcome.kind === 'exited' ? outcome.code === 0 : undefined;
}

/**
 * Uses the agent `led` if Picket controls DLM, and `plain` otherwise. A start with `led` first waits until DLM has an
 * address for this node, because the kernel would refuse it before then.
 */
export function withLockManager(plain: Agent, led: Agent): Agent {
  const isPlain = async (operation: Operation): Promise<boolean | undefined> =>
    plain.hasLockspace?.(operation.resource.attributes) !== true || (await isDlmControldInUse(operation));
  return {
    ...plain,
    async start(operation) {
      const isUnled = await isPlain(operation);
      // Do not guess. A wrong guess could mount with `localflocks` on a host whose programs rely on the cluster-wide
      // file locks of dlm_controld.
      if (isUnled === undefined) return { ok: false, reason: UNDETERMINED, timedOut: false };
      if (isUnled) return plain.start(operation);
      if (await isReady(operation)) return led.start(operation);
      const reason =
        "the kernel's lock manager has no address for this node yet; see picket status for the cause";
      return { ok: false, reason, timedOut: false };
    },
    stop: async (operation) => ((await isPlain(operation)) ? plain : led).stop(operation),
  };
}

async function isReady({ ports, timeout, cancel }: Operation): Promise<boolean> {
  const end = ports.clock.now() + Math.min(READY_TIMEOUT_MS, timeout / 2);
  for (;;) {
    const known = await ports.files.list(ADDRESSES).catch(() => []);
    // The flag `local` is written last. Before that, a mount makes Linux 7.0 dereference a null pointer.
    for (const id of known) {
      if ((await readTextOrEmpty(ports.files, `${ADDRESSES}/${id}/local`)).trim() === '1') return true;
    }
    if (ports.clock.now() >= end || cancel.aborted) return false;
    await pause(ports.clock, POLL_MS, cancel);
  }
}

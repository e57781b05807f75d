/**
 * Repeats a start that fails on the image lock of a fenced host, which a file server keeps for a while. The attempts
 * are part of one start, so the coordinator records no failure. The lock itself is never broken.
 */
import type { Millis } from '#src/base/ports.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { OperationResult } from '#src/config/agent.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import type { LocalDeps } from './local-types.ts';
import type { ResourceRunner, Work } from './resource-runner.ts';

export interface LockWait {
  /** Runs `attempt`, which starts the resource, until it no longer fails on a fenced host's lock. */
  start(
    work: Work,
    resource: ResourceConfig,
    attempt: () => Promise<OperationResult>,
  ): Promise<OperationResult>;
  /** Must be called when the service runs, because a later conflict has another cause. */
  forget(service: string): void;
  warnings(): readonly Condition[];
}

interface LockWaitDeps
  extends Pick<LocalDeps, 'ports' | 'nodeName' | 'reported' | 'previousOwner' | 'mayRepeatStart'> {
  readonly runner: Pick<ResourceRunner, 'leasedDisk'>;
  /** Whether the start of the service must end now. */
  readonly mustFinish: (service: string) => boolean;
}

/** A fenced node that may hold locks of the service. `end` is set by the first conflict. */
interface Holder {
  readonly node: string;
  end?: Millis;
}

type Failure = Extract<OperationResult, { ok: false }>;

interface Symptom {
  readonly error: string;
  readonly hasLease: boolean;
  readonly schedule?: typeof RETRIES;
}

/** The limit covers an NFS lease (90 s), a grace period after it, and the timeout of sanlock (140 s). */
const RETRIES: { readonly interval: Millis; readonly limit: Millis } = { interval: 5_000, limit: 300_000 };
/** A start that takes longer is suspected of being blocked. */
const SLOW_MS: Millis = 10_000;

export function createLockWait(deps: LockWaitDeps): LockWait {
  const { clock } = deps.ports;
  const holders = new Map<string, Holder>();
  const waiting = new Map<string, Condition>();

  /** After a failed start, this node is the previous owner, so the holder is remembered. */
  function holderOf(service: string): Holder | undefined {
    const previous = deps.previousOwner(service);
    if (previous?.isFenced === true) holders.set(service, { node: previous.node });
    else if (previous?.node !== deps.nodeName) holders.delete(service);
    return holders.get(service);
  }

  function announce(service: string, { id }: ResourceConfig, { node }: Holder, symptom: Symptom): void {
    const facts = { service, resource: id, node: deps.nodeName, fenced: node };
    const warning = condition('guest.lock-held', { ...facts, ...symptom });
    const isNew = !waiting.has(service);
    waiting.set(service, warning);
    if (isNew) deps.reported({ type: 'locked', service, resource: id, reason: warning.cause ?? '' });
  }

  /** A delegation that the fenced node holds causes no error. The server delays the open until the lease expires. */
  async function explainDelay(
    service: string,
    resource: ResourceConfig,
    holder: Holder,
    attempt: Promise<OperationResult>,
  ): Promise<OperationResult> {
    let isOver = false;
    const check = async (): Promise<void> => {
      const disk = await deps.runner.leasedDisk(service, resource);
      if (disk === undefined || isOver) return;
      const error = `the start is probably blocked by a lock on disk ${disk}`;
      announce(service, resource, holder, { error, hasLease: true });
    };
    const cancel = clock.after(SLOW_MS, () => void check());
    const result = await attempt;
    isOver = true;
    cancel();
    return result;
  }

  return {
    async start({ service, cancel, sleep }, resource, attempt) {
      const holder = sleep && holderOf(service);
      let result = await (holder ? explainDelay(service, resource, holder, attempt()) : attempt());
      while (holder !== undefined && isRemoteLock(result)) {
        holder.end ??= clock.now() + RETRIES.limit;
        if (clock.now() >= holder.end) break;
        const symptom = { error: result.reason, hasLease: result.lock === 'lease', schedule: RETRIES };
        announce(service, resource, holder, symptom);
        await sleep?.(RETRIES.interval);
        if (cancel.aborted || deps.mustFinish(service)) break;
        // The view that requested the start may have ended, so each attempt needs its own permission (S3).
        if (deps.mayRepeatStart(service)) result = await attempt();
      }
      waiting.delete(service);
      if (result.ok || result.lock === undefined) return result;
      return { ...result, reason: `${result.reason}; ${explanation(result, holder)}` };
    },
    forget: (service) => void holders.delete(service),
    warnings: () => [...waiting.values()],
  };
}

function isRemoteLock(result: OperationResult): result is Failure {
  return !result.ok && result.lock !== undefined && result.lock !== 'local';
}

function explanation({ lock }: Failure, holder: Holder | undefined): string {
  if (lock === 'local' || holder === undefined) {
    const where = lock === 'local' ? 'this host' : 'every host that can access the disk';
    return `a second copy of the guest may be running. Find the process with fuser on ${where}, and stop it`;
  }
  const { node } = holder;
  return lock === 'nfs3'
    ? `an NFSv3 server keeps the locks of the fenced node ${node} until it boots again. Power on ${node}, or release its locks on the server`
    : `the fenced node ${node} may still hold the lock. If its lease has expired, a second copy of the guest may be running. Verify that ${node} is off, and list the locks on the file server`;
}

/** Executes one fence job: runs the machine on the real ports, notifies an observer and tracks the running agents. */
import { type SnapshotFrom, toPromise } from 'xstate';
import type { Millis } from '#src/base/ports.ts';
import { type AgentCatalog, createAgentCatalog } from '#src/fencing/agents/catalog.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import { equippedActor } from './equip.ts';
import type { FenceEvent, fenceMachine } from './fence-machine.ts';
import type { FenceJob, FenceJobState, FenceProgress, FenceRequest } from './fence-types.ts';
import { attemptPorts } from './readings.ts';

export interface FencerPorts extends AgentPorts {
  /** The daemon's catalog, which saves a failover from querying the agents' metadata. */
  readonly catalog?: AgentCatalog;
}

/**
 * Starts a fence job, which runs until the target is confirmed off or the job is canceled. The observer is called
 * synchronously and in order, possibly before this function returns. Its exceptions are logged and otherwise ignored.
 */
export function startFence(
  request: FenceRequest,
  ports: FencerPorts,
  observer: (progress: FenceProgress) => void,
): FenceJob {
  const { clock } = ports;
  const log = ports.log.child({ fence: request.id, target: request.target.name });
  const agentPorts = { ...ports, log };
  const shown: { what: FenceJobState['what']; since: Millis; until: Millis | null; lastError: string } = {
    what: 'waiting',
    since: clock.wall(),
    until: null,
    lastError: '',
  };
  const report = (progress: FenceProgress): void => {
    if (progress.type === 'waiting') shown.until = progress.until;
    if (progress.type === 'attempt-failed') {
      shown.until = progress.retryAt;
      shown.lastError = progress.reason;
    }
    const { type, ...fields } = progress;
    // This log line is for developers. Operators read the events that the observer creates.
    log.debug(fields, `fence: ${type}`);
    try {
      observer(progress);
    } catch (error) {
      log.error({ error: String(error), progress: progress.type }, 'the fence observer failed');
    }
  };
  const work = tracker();
  const actor = equippedActor({
    request,
    attempt: attemptPorts(agentPorts, request.target.name, request.liveness, report),
    catalog: ports.catalog ?? createAgentCatalog(agentPorts),
    track: work.track,
  });
  actor.subscribe({
    next: (snapshot) => {
      const what = stepOf(snapshot);
      if (what === shown.what) return;
      shown.what = what;
      shown.since = clock.wall();
      if (what !== 'backing-off') shown.until = null;
    },
    error: (error) => log.error({ error: String(error) }, 'the fence machine failed'),
  });
  actor.start();
  const send = (event: FenceEvent): void => {
    if (actor.getSnapshot().status === 'active') actor.send(event);
  };

  return {
    get state() {
      const { round, attempts, plan, methods, index } = actor.getSnapshot().context;
      return { ...shown, round, attempts, method: plan?.method ?? methods[index]?.name ?? '' };
    },
    cancel: () => {
      send({ type: 'cancel' });
      return work.over();
    },
    replaceMethods: (methods) => send({ type: 'replace-methods', methods }),
    powerOn: async () => {
      send({ type: 'power-on' });
      if (actor.getSnapshot().matches('trying')) return false;
      return toPromise(actor).catch(() => false);
    },
  };
}

/** Tracks work until it settles, because the machine discards an actor while its agent may still be exiting. */
function tracker(): {
  readonly track: <T>(work: Promise<T>) => Promise<T>;
  readonly over: () => Promise<void>;
} {
  const running = new Set<Promise<unknown>>();
  return {
    track: (work) => {
      running.add(work);
      const ended = (): void => void running.delete(work);
      work.then(ended, ended);
      return work;
    },
    over: async () => {
      while (running.size > 0) await Promise.allSettled(running);
    },
  };
}

/** Returns the job's current step, for the status. */
export function stepOf(snapshot: SnapshotFrom<typeof fenceMachine>): FenceJobState['what'] {
  if (snapshot.matches('confirmed')) return 'confirmed';
  if (snapshot.matches('poweringOn')) return 'powering-on';
  if (snapshot.matches('done')) return 'done';
  if (snapshot.matches('cancelled')) return 'cancelled';
  if (snapshot.matches({ trying: 'waiting' })) return 'waiting';
  if (snapshot.matches({ trying: 'asking' }) || snapshot.matches({ trying: 'heldBack' })) return 'waiting';
  if (snapshot.matches({ trying: 'announcing' }) || snapshot.matches({ trying: 'unannounced' }))
    return snapshot.context.attempts === 0 ? 'waiting' : 'backing-off';
  if (snapshot.matches({ trying: 'helping' })) return 'helped';
  if (snapshot.matches({ trying: 'settling' })) return 'settling';
  if (snapshot.matches({ trying: 'lettingIn' })) return 'letting-in';
  if (snapshot.matches({ trying: 'backingOff' })) return 'backing-off';
  if (snapshot.matches({ trying: 'verifying' })) return 'verifying';
  return 'shooting';
}

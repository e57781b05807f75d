/** Keeps connections to libvirt open between calls, because opening and closing one costs more than a query. */
import type { Cancel, Clock, Commands, Millis } from '#src/base/ports.ts';
import type { Rpc } from './rpc.ts';

type Dial = Commands['dial'];

interface Idle {
  readonly uri: string;
  readonly rpc: Rpc;
  readonly cancelExpiry: Cancel;
}

/** The periodic checks query all guests concurrently. */
const MAX_IDLE = 64;
/** Longer than the intervals of those checks. */
const IDLE_MS: Millis = 45_000;

const pools = new WeakMap<Dial, Set<Idle>>();

/** Enables reuse for the connections that `dial` opens. The CLI does not, because they would delay an exit. */
export function reuseConnections(dial: Dial): void {
  pools.set(dial, new Set());
}

/** Returns the most recently used connection, so that the others expire. */
export function takeIdle(dial: Dial, uri: string): Rpc | undefined {
  const pool = pools.get(dial);
  const found = [...(pool ?? [])].findLast((idle) => idle.uri === uri);
  if (found === undefined) return undefined;
  pool?.delete(found);
  found.cancelExpiry();
  return found.rpc;
}

/** Keeps or closes a connection that has no call in progress. */
export function keepIdle(dial: Dial, clock: Pick<Clock, 'after'>, uri: string, rpc: Rpc): void {
  const pool = pools.get(dial);
  if (pool === undefined || pool.size >= MAX_IDLE) {
    rpc.close();
    return;
  }
  const cancelExpiry = clock.after(IDLE_MS, () => {
    pool.delete(idle);
    rpc.close();
  });
  const idle: Idle = { uri, rpc, cancelExpiry };
  pool.add(idle);
}

/**
 * Timestamps that a daemon leaves for its successor in the same boot, as evidence that it was recently alive in a view
 * that could act. The peer needs a deadtime to declare this node dead and continue alone. A daemon that restarts sooner
 * therefore has the same information as its predecessor, and has the same right to fence and take over.
 *
 * With fast_failover the peer may declare this node dead sooner, but it still cannot continue without fencing this host.
 */
import type { Clock, Files, Millis } from '#src/base/ports.ts';
import { createLoop } from '#src/cluster/base/monitor.ts';

export interface LifeSignDeps {
  readonly files: Pick<Files, 'read' | 'append' | 'remove'>;
  /** The timestamp file. It is in the run directory, which is emptied at boot. */
  readonly path: string;
  readonly boot: string;
  /** Whether this node has an active view that may fence. */
  readonly mayAct: () => boolean;
  /** Time without heartbeats after which the peer treats this node as dead. */
  readonly silence: () => Millis;
  readonly clock: Clock;
}

export interface LifeSign {
  /** Reads the previous daemon's timestamp, then starts writing timestamps. Never rejects. */
  start(): Promise<void>;
  /** Time in ms since the previous daemon's last timestamp; undefined if this daemon may not rely on it. */
  since(): Millis | undefined;
  /** Time in ms since this daemon or its predecessor was last in a view that may act; Infinity if unknown. */
  idleFor(): Millis;
  /** Must be called when the view has changed, so that a view that may act is recorded immediately. */
  follow(): void;
  stop(): void;
}

/**
 * The number of timestamps written per `silence` period. The older the last timestamp, the less time the next daemon
 * has to start. Writing one takes 0.1 ms of CPU time, which is at most 0.1% of a CPU.
 */
const PER_SILENCE = 10;
const MIN_INTERVAL: Millis = 100;
const MAX_INTERVAL: Millis = 1_000;
/** Number of lines after which the file is truncated. */
const MAX_LINES = 1_000;

export function createLifeSign({ files, path, boot, mayAct, silence, clock }: LifeSignDeps): LifeSign {
  /** The previous daemon's last timestamp, in monotonic ms. */
  let lastSign: Millis | undefined;
  /** This daemon's last timestamp, in monotonic ms. */
  let ownSign: Millis | undefined;
  let lines = 0;
  let started = false;
  /** Whether this node could act when it last tried to write a timestamp. */
  let acted = false;

  const sinceBoot = (): Millis => clock.now() + (clock.origin ?? 0);

  async function readLast(): Promise<void> {
    const text = new TextDecoder().decode(await files.read(path));
    const [signBoot, at, monotonic] = text.trimEnd().split('\n').at(-1)?.split(' ') ?? [];
    // The wall clock can be set back, and the monotonic clock stops in suspend.
    const away = Math.max(clock.wall() - Number(at), sinceBoot() - Number(monotonic));
    if (signBoot === boot && away >= 0 && away < silence()) lastSign = clock.now() - away;
  }

  async function sign(): Promise<void> {
    acted = mayAct();
    if (!acted) return;
    ownSign = clock.now();
    if (lines === 0) await files.remove(path);
    lines = (lines + 1) % MAX_LINES;
    const line = `${boot} ${clock.wall()} ${sinceBoot()}\n`;
    await files.append(path, new TextEncoder().encode(line), { sync: false });
  }

  const loop = createLoop(clock, async () => {
    await sign().catch(() => undefined);
    return Math.min(Math.max(silence() / PER_SILENCE, MIN_INTERVAL), MAX_INTERVAL);
  });

  return {
    async start() {
      await readLast().catch(() => undefined);
      started = true;
      loop.start();
    },
    follow() {
      if (started && !loop.stopped.aborted && !acted && mayAct()) void sign().catch(() => undefined);
    },
    since: () => (lastSign === undefined ? undefined : clock.now() - lastSign),
    idleFor: () => clock.now() - (ownSign ?? lastSign ?? -Infinity),
    stop: loop.stop,
  };
}

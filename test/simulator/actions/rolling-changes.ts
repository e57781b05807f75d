/** An operator whose command changes one node at a time. Like the CLI, it repeats its request until the change is done. */
import type { StepResult } from '#src/api/types/rolling.ts';
import type { Millis } from '#src/base/ports.ts';
import { configText } from '#src/sim/daemon-run.ts';
import type { SimulatedNode } from '#src/sim/node.ts';
import { sharedKeyFile } from '#test/simulator/key-files.ts';
import type { World } from '#test/simulator/world-type.ts';
import { asks } from './operators.ts';

export interface RollingParts {
  readonly world: World;
  readonly after: (delay: Millis, fn: () => void) => unknown;
}

const POLL_MS: Millis = 500;
/** The operator interrupts a command that takes longer. */
const PATIENCE_MS: Millis = 90_000;

/** `picket config edit` with a new `initdead`, which requires a restart of every daemon but affects no rule. */
export function editConfig(parts: RollingParts, node: number): boolean {
  const { config, now } = parts.world;
  const initdead = config.heartbeat.initdead + 1 + Math.floor(now / 1_000);
  const text = configText({ ...config, heartbeat: { ...config.heartbeat, initdead } });
  return repeat(parts, node, 'config edit', (daemon) =>
    daemon.rolling.applyConfig({ text, who: 'root', why: '' }),
  );
}

export function rotateKey(parts: RollingParts, node: number): boolean {
  const { hosts, config } = parts.world;
  const { auth } = config.heartbeat;
  if (hosts.every(({ disk }) => !disk.files.has(auth)))
    for (const { disk } of hosts) disk.put(auth, sharedKeyFile());
  return repeat(parts, node, 'key rotate', (daemon, started) => daemon.rolling.rotateKey({ started }));
}

function repeat(
  { world, after }: RollingParts,
  node: number,
  command: string,
  request: (daemon: SimulatedNode, started: boolean) => Promise<StepResult>,
): boolean {
  const host = world.host(node);
  const { losses } = host;
  const end = world.now + PATIENCE_MS;
  let started = false;
  let isOver = false;
  /** The daemon that owes a reply. */
  let asked: SimulatedNode | undefined;

  function poll(): void {
    if (isOver || host.losses > losses || world.now > end) return;
    after(POLL_MS, poll);
    const daemon = asks(host);
    if (daemon === undefined || daemon === asked) return;
    asked = daemon;
    void request(daemon, started).then(({ state, message }) => {
      asked = undefined;
      started ||= state === 'progress';
      isOver = state === 'done' || state === 'refused';
      if (isOver) world.report(`${command} ${state}: ${message}`);
    });
  }

  if (asks(host) === undefined) return false;
  poll();
  return true;
}

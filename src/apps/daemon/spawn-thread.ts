/** The worker thread that creates child processes. See spawner.ts. */
import { parentPort } from 'node:worker_threads';
import { hostError } from '#src/host/host-error.ts';
import { spawnDirectly } from '#src/host/posix-spawn.ts';
import {
  canceledStart,
  identify,
  MissingProgramError,
  preloadSpawn,
  type Spawned,
  spawnGroup,
  unsheltered,
} from '#src/host/spawn.ts';
import { inExclusiveTurn } from '#src/host/spawn-turns.ts';
import { keepHeapSmall } from './small-heap.ts';
import type { SpawnReport, SpawnRequest, ThreadSpec } from './spawner.ts';

const children = new Map<number, Spawned>();
const queued = new Set<number>();

async function run(id: number, spec: ThreadSpec): Promise<void> {
  const report = (message: SpawnReport): void => parentPort?.postMessage([id, message]);
  const stdout = spec.stdout ?? { lines: (text: string) => report({ kind: 'line', text }) };
  let child: Spawned | number;
  try {
    queued.add(id);
    // Cancellations are received between two turns.
    child = await inExclusiveTurn(async () => {
      if (!queued.delete(id)) throw canceledStart(spec);
      return unsheltered(() => spawnDirectly({ ...spec, stdout })) ?? spawnGroup({ ...spec, stdout });
    });
  } catch (error) {
    const { code, message } = hostError(error, `start ${spec.file}`);
    return report({ kind: 'not-started', code, message, missing: error instanceof MissingProgramError });
  }
  if (typeof child === 'number') return report({ kind: 'started', process: identify(child), mustReap: true });
  children.set(id, child);
  report({ kind: 'started', process: child.process });
  report({ kind: 'exited', exit: await child.exit });
  children.delete(id);
  child.closeInput();
}

await preloadSpawn();
keepHeapSmall();
parentPort?.on('message', (request: SpawnRequest) => {
  if (request.kind === 'spawn') void run(request.id, request.spec);
  else if (request.kind === 'cancel') queued.delete(request.id);
  else children.get(request.id)?.closeInput();
});

/** The worker thread that creates child processes. See spawner.ts. */
import { parentPort } from 'node:worker_threads';
import { hostError } from '#src/host/host-error.ts';
import {
  canceledStart,
  MissingProgramError,
  preloadSpawn,
  type Spawned,
  spawnGroup,
} from '#src/host/spawn.ts';
import { inExclusiveTurn } from '#src/host/spawn-turns.ts';
import { keepHeapSmall } from './small-heap.ts';
import type { SpawnReport, SpawnRequest, ThreadSpec } from './spawner.ts';

const children = new Map<number, Spawned>();
const queued = new Set<number>();

async function run(id: number, spec: ThreadSpec): Promise<void> {
  const report = (message: SpawnReport): void => parentPort?.postMessage([id, message]);
  const stdout = spec.stdout ?? { lines: (text: string) => report({ kind: 'line', text }) };
  let child: Spawned;
  try {
    queued.add(id);
    // Cancellations are received between two turns.
    child = await inExclusiveTurn(() =>
      queued.delete(id) ? spawnGroup({ ...spec, stdout }) : Promise.reject(canceledStart(spec)),
    );
  } catch (error) {
    const { code, message } = hostError(error, `start ${spec.file}`);
    return report({ kind: 'not-started', code, message, missing: error instanceof MissingProgramError });
  }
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

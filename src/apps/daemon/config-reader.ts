/**
 * Parses cluster.xml without delaying the heartbeats that the main thread sends. A file that is long, or slow to parse,
 * is parsed in a temporary worker thread.
 */
import { createContext, Script } from 'node:vm';
import { Worker } from 'node:worker_threads';
import { errorMessage, type Millis, pause } from '#src/base/ports.ts';
import { createKeyedQueue } from '#src/base/queue.ts';
import type { ReadFile } from '#src/cluster/base/configuration.ts';
import { createClock } from '#src/host/clock.ts';
import { errorCode } from '#src/host/host-error.ts';
import { programFile } from '#src/host/installation.ts';
import { joinSlices, type Slices } from '#src/host/sliced-copy.ts';
import type { HostText } from './host-text.ts';
import { type ConfigText, readConfig } from './read-config.ts';

/** A file up to this length is first tried on the main thread, because starting a thread takes longer. */
const SHORT = 64 * 1024;
/** The length does not predict the time: some checks compare all services with each other. */
const MAIN_THREAD_MS: Millis = 40;
/** A valid file of the maximum size needs a few seconds, and a quarter of this heap. */
const THREAD_MS: Millis = 120_000;
const HEAP_MB = 512;

const clock = createClock();
/** Each kind of task has its own queue, so that operators' drafts do not delay the switch to an active version. */
const inOrder = createKeyedQueue();

export function parse(text: string, name: string): Promise<ReadFile> {
  return read({ text, name });
}

/** See ConfigurationSource. `isNew` means that the text is about to be applied. */
export function complete(
  text: string,
  name: string,
  activeText: string | undefined,
  isNew: boolean,
): Promise<ReadFile> {
  return read({ text, name, restore: { inForce: activeText, isNew } });
}

/** Has no time limit, because no heartbeats are sent yet, and the daemon must start even on an overloaded host. */
export async function readAtStart(task: ConfigText): Promise<ReadFile> {
  return task.text.length <= SHORT ? readConfig(task) : orProblem(task, await inThread<ReadFile>(task));
}

/** Never rejects. */
async function read(task: ConfigText): Promise<ReadFile> {
  return orProblem(
    task,
    await runTask(task.restore?.isNew ? 'draft' : 'version', task, () => readConfig(task)),
  );
}

function orProblem({ name }: ConfigText, found: ReadFile | string): ReadFile {
  if (typeof found !== 'string') return found;
  return { configuration: undefined, problems: [`${name}: cannot parse the file: ${found}`] };
}

/** Runs `work` here if that is quick, and otherwise the same task in config-thread.ts. A string is an error message. */
export async function runTask<Found extends object>(
  kind: string,
  task: ConfigText | HostText,
  work: () => Found,
): Promise<Found | string> {
  const found = task.text.length <= SHORT ? ifQuick(work) : undefined;
  return found ?? inOrder(kind, () => inThread<Found>(task, THREAD_MS));
}

const CALL = new Script('work()');
let sandbox: { work?: unknown } | undefined;

/** Returns undefined if `work` was interrupted, so it must have no side effects. */
function ifQuick<Found>(work: () => Found): Found | undefined {
  sandbox ??= createContext();
  sandbox.work = work;
  try {
    return CALL.runInContext(sandbox, { timeout: MAIN_THREAD_MS }) as Found;
  } catch (error) {
    if (errorCode(error) !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
    return undefined;
  } finally {
    sandbox.work = undefined;
  }
}

/** Runs a task in a worker thread. Returns its result, or an error message. */
async function inThread<Found extends object>(
  task: ConfigText | HostText,
  limit?: Millis,
): Promise<Found | string> {
  const remedy = 'run picket check on it, and correct the errors or remove services';
  let cancel = (): void => {};
  try {
    // The caller may have used the main thread for a while, and copying the text takes time too.
    await pause(clock, 0);
    const thread = new Worker(programFile('daemon/config-thread'), {
      workerData: task,
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MB },
    });
    const slices = await new Promise<Slices>((resolve, reject) => {
      thread.on('message', resolve);
      thread.on('error', reject);
      thread.on('exit', () => reject(new Error('the worker thread exited')));
      if (limit === undefined) return;
      cancel = clock.after(limit, () => {
        reject(new Error(`it takes more than ${limit / 1_000} s; ${remedy}`));
        void thread.terminate();
      });
    });
    return (await joinSlices(clock, slices)) as Found;
  } catch (error) {
    const isFull = errorCode(error) === 'ERR_WORKER_OUT_OF_MEMORY';
    return isFull ? `it needs more than ${HEAP_MB} MiB of memory; ${remedy}` : errorMessage(error);
  } finally {
    cancel();
  }
}

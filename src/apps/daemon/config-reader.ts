/**
 * Parses cluster.xml without delaying the heartbeats that the main thread sends. A file with hundreds of services is
 * parsed in a temporary worker thread.
 */
import { Worker } from 'node:worker_threads';
import type { ReadFile } from '#src/cluster/base/configuration.ts';
import { programFile } from '#src/host/installation.ts';
import { errorMessage } from '#src/host/ports.ts';
import { type ForHost, type HostText, questionsFor } from './host-text.ts';
import { type ConfigText, readConfig } from './read-config.ts';

/** A file up to this length is parsed on the main thread, which takes a few tens of milliseconds at most. */
const SHORT = 64 * 1024;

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

/** See {@link questionsFor}. Never rejects. */
export async function readForHost(task: HostText): Promise<ForHost> {
  if (task.text.length <= SHORT) return questionsFor(task);
  const found = await inThread<ForHost>(task);
  return typeof found === 'string' ? { problems: [] } : found;
}

/** Reads a file, in a thread if it is long. Never rejects. */
async function read(task: ConfigText): Promise<ReadFile> {
  if (task.text.length <= SHORT) return readConfig(task);
  const found = await inThread<ReadFile>(task);
  if (typeof found !== 'string') return found;
  return { configuration: undefined, problems: [`${task.name}: cannot parse the file: ${found}`] };
}

/** Runs a task in a worker thread. Returns its result, or an error message. */
async function inThread<Found extends object>(task: ConfigText | HostText): Promise<Found | string> {
  const thread = new Worker(programFile('daemon/config-thread'), { workerData: task });
  try {
    return await new Promise<Found>((resolve, reject) => {
      thread.on('message', resolve);
      thread.on('error', reject);
      thread.on('exit', () => reject(new Error('the worker thread exited')));
    });
  } catch (error) {
    return errorMessage(error);
  }
}

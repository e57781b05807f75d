/** The worker thread that parses a large cluster.xml. See config-reader.ts. */
import { parentPort, workerData } from 'node:worker_threads';
import { toSlices } from '#src/host/to-slices.ts';
import { type HostText, questionsFor } from './host-text.ts';
import { type ConfigText, readConfig } from './read-config.ts';

const task = workerData as ConfigText | HostText;
parentPort?.postMessage(toSlices('node' in task ? questionsFor(task) : readConfig(task)));

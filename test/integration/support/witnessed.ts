/**
 * Reads the log that the witnesses on all nodes append to, to determine where each service runs and whether one ever ran
 * twice. It does not rely on anything that Picket reports.
 */

/** One run of a service: from its first line to its last. */
export interface Run {
  readonly service: string;
  readonly node: string;
  readonly pid: string;
  /** ms of CLOCK_MONOTONIC. */
  readonly from: number;
  readonly to: number;
  /** The process exited on request. */
  readonly ended: boolean;
}

/** The witnesses' clock: CLOCK_MONOTONIC in ms. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint() / 1_000n) / 1_000;
}

/** All runs, oldest first. An incomplete last line is ignored, and any other malformed line throws. */
export function readRuns(log: string): readonly Run[] {
  const runs: Run[] = [];
  const open = new Map<string, number>();
  for (const line of log.split('\n').slice(0, -1)) {
    const found = /^(\S+) (\S+) (\d+) (start|tick|end) (\d+)$/.exec(line);
    if (found === null) throw new Error(`not a witness's line: ${line}`);
    const [, service = '', node = '', pid = '', word, nanos] = found;
    const at = Number(nanos) / 1e6;
    const key = `${service} ${node} ${pid}`;
    if (word === 'start') {
      open.set(key, runs.length);
      runs.push({ service, node, pid, from: at, to: at, ended: false });
      continue;
    }
    const index = open.get(key);
    const run = index === undefined ? undefined : runs[index];
    if (index === undefined || run === undefined || run.ended) throw new Error(`no start before: ${line}`);
    runs[index] = { ...run, to: Math.max(run.to, at), ended: word === 'end' };
  }
  return runs.toSorted((a, b) => a.from - b.from);
}

/** Describes every pair of overlapping runs of one service. Invariant S1 requires that there are none. */
export function overlaps(runs: readonly Run[]): readonly string[] {
  const found: string[] = [];
  for (const [index, first] of runs.entries()) {
    for (const second of runs.slice(index + 1)) {
      if (second.service !== first.service || second.from > first.to) continue;
      found.push(
        `${first.service} ran twice: on ${first.node} (pid ${first.pid}, ${first.from} to ${first.to}) ` +
          `and on ${second.node} (pid ${second.pid}, ${second.from} to ${second.to})`,
      );
    }
  }
  return found;
}

/** A witness that is silent for longer is not running. It logs every 20 ms, but the machine may be busy. */
const SILENCE_MS = 1_000;

/** Which service runs now, and where: SERVICE -> `NODE PID`. */
export function runningNow(runs: readonly Run[], now = monotonicMs()): ReadonlyMap<string, string> {
  const living = runs.filter((run) => !run.ended && now - run.to < SILENCE_MS);
  return new Map(living.map(({ service, node, pid }) => [service, `${node} ${pid}`]));
}

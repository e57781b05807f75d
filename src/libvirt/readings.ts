/** A guest's state and job, with parsers for the output of virsh. */

export interface DomainState {
  /** `running`, `shut off`, `paused` ... */
  readonly state: string;
  /** `booted`, `migrating` ...; empty when none was given. */
  readonly reason: string;
}

export interface JobInfo {
  /** `None` when there is no job. */
  readonly type: string;
  /** Such as `Outgoing migration` or `Save`; empty if not reported. */
  readonly operation: string;
  readonly processed: number;
  readonly remaining: number;
  readonly total: number;
  /** Bytes per second. */
  readonly bandwidth: number | undefined;
  /** Passes over the memory. */
  readonly iteration: number | undefined;
  /** The percentage of CPU time that auto-converge takes from the guest. Absent until it throttles the guest. */
  readonly throttle?: number;
}

/** The result of `domstate` or `domjobinfo`. Empty for other commands and for unrecognized output. */
export interface Reading {
  readonly state?: DomainState;
  readonly job?: JobInfo;
}

/** `verb` is the virsh command that produced the text. */
export function readingOf(verb: string | undefined, text: string): Reading {
  if (verb === 'domjobinfo') return { job: parseJobInfo(text) };
  const state = verb === 'domstate' ? parseDomainState(text) : undefined;
  return state === undefined ? {} : { state };
}

/** Returns undefined for unrecognized output. */
export function parseDomainState(text: string): DomainState | undefined {
  const match = /^([a-z][a-z ]*?)(?: \((.*)\))?$/.exec(text.trim());
  return match?.[1] === undefined ? undefined : { state: match[1], reason: match[2] ?? '' };
}

const UNITS: Readonly<Record<string, number>> = {
  B: 1,
  bytes: 1,
  KiB: 1024,
  MiB: 1024 ** 2,
  GiB: 1024 ** 3,
  TiB: 1024 ** 4,
  PiB: 1024 ** 5,
};

/** Parses lines such as `Data remaining: 12.500 MiB`. */
export function parseJobInfo(text: string): JobInfo {
  const values = new Map(
    text
      .split('\n')
      .filter((line) => line.includes(':'))
      .map((line) => [line.slice(0, line.indexOf(':')).trim(), line.slice(line.indexOf(':') + 1).trim()]),
  );
  const size = (name: string): number | undefined => {
    const match = /^([\d.]+)\s+(\w+?)(?:\/s)?$/.exec(values.get(name) ?? '');
    return match === null ? undefined : Number(match[1]) * (UNITS[match[2] ?? ''] ?? 1);
  };
  const iteration = Number.parseInt(values.get('Iteration') ?? '', 10);
  const throttle = Number(values.get('Auto converge throttle'));
  return {
    type: values.get('Job type') ?? 'None',
    operation: values.get('Operation') ?? '',
    processed: size('Data processed') ?? 0,
    remaining: size('Data remaining') ?? 0,
    total: size('Data total') ?? 0,
    bandwidth: size('Memory bandwidth'),
    iteration: Number.isNaN(iteration) ? undefined : iteration,
    ...(throttle > 0 && { throttle }),
  };
}

/** A guest's state and the job on it: values of libvirt's protocol, or read here from what virsh prints. Pure. */

export interface DomainState {
  /** `running`, `shut off`, `paused` ... */
  readonly state: string;
  /** `booted`, `migrating` ...; empty when none was given. */
  readonly reason: string;
}

export interface JobInfo {
  /** `None` when there is no job. */
  readonly type: string;
  /** `Outgoing migration`, `Save` ...; empty where virsh does not tell. */
  readonly operation: string;
  readonly processed: number;
  readonly remaining: number;
  readonly total: number;
  /** Bytes per second. */
  readonly bandwidth: number | undefined;
  /** Passes over the memory. */
  readonly iteration: number | undefined;
}

/** Answer to `domstate` or `domjobinfo`; empty for other verbs, and for a text that is no such answer. */
export interface Reading {
  readonly state?: DomainState;
  readonly job?: JobInfo;
}

/** `verb`: what virsh was asked for. */
export function readingOf(verb: string | undefined, text: string): Reading {
  if (verb === 'domjobinfo') return { job: parseJobInfo(text) };
  const state = verb === 'domstate' ? parseDomainState(text) : undefined;
  return state === undefined ? {} : { state };
}

/** Undefined when the text is no such answer. */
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

/** Reads `Data remaining: 12.500 MiB` and the like, one a line. */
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
  return {
    type: values.get('Job type') ?? 'None',
    operation: values.get('Operation') ?? '',
    processed: size('Data processed') ?? 0,
    remaining: size('Data remaining') ?? 0,
    total: size('Data total') ?? 0,
    bandwidth: size('Memory bandwidth'),
    iteration: Number.isNaN(iteration) ? undefined : iteration,
  };
}

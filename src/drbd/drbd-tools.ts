/** Wraps the DRBD tools, with commands that DRBD 8.4 and 9 both accept. */
import type {
  Command,
  CommandOutcome,
  Commands,
  Drbd,
  DrbdFailure,
  DrbdResource,
  Millis,
} from '#src/base/ports.ts';
import { abridged, oneLine } from '#src/base/safe-text.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import { DISK_BUSY, describeHolders } from './holders.ts';
import { parseMinors, parseStatusText, STATUS_ARGS } from './status-text.ts';

/** `drbdsetup` reads from kernel memory, so a slower response means that the kernel is stuck. */
const QUERY_LIMIT: Millis = 5_000;
const ACT_LIMIT: Millis = 15_000;
/** Deadline of `drbdadm adjust`, which reads the bitmap of a disk when it attaches it. */
const ADJUST_LIMIT: Millis = 60_000;
const MAX_MESSAGE_LENGTH = 300;
/** This is less than half of OUTPUT_LIMIT, because longer output loses its middle. */
const LOG_TAIL_LENGTH = 120_000;
/** Without the kernel module, no resources exist. The tools run modprobe only if /proc/drbd is absent. */
const NO_MODULE = /connect to 'drbd' generic netlink family|Failed to modprobe drbd/;
const REFUSED = /State change failed: \((-\d+)\)/;
const NOT_DEFINED = /not defined in your config|no resources defined!/;
/** drbdadm has its own timeout for the drbdsetup that it runs, and leaves that process behind. */
const TIMED_OUT = /did not terminate within/;

/** DRBD 9 waits only 1 s for a disconnection (conn_try_disconnect), and refuses to connect until it is complete. */
const DISCONNECTIONS = 15;
const STILL_CONFIGURED = /Failure: \(125\)/;

/** Operations on a resource. Like resumeIo, each change resolves with the failure, if any. */
export interface DrbdTools extends Drbd {
  /** Attaches and connects the resource, and applies the options from its configuration. */
  adjust(resource: string): Promise<DrbdFailure | undefined>;
  /** Disconnects and detaches the resource. A Primary peer continues without calling its handler. */
  down(resource: string): Promise<DrbdFailure | undefined>;
  /** Allows or forbids two Primaries until the next `adjust`. A connected peer adopts the option. */
  allowTwoPrimaries(resource: string, allowed: boolean): Promise<DrbdFailure | undefined>;
  /** Whether DRBD calls its fence-peer handler for a missing peer; undefined if unknown. */
  asksHandler(resource: string): Promise<boolean | undefined>;
  /** The latest kernel messages at the level of DRBD's state changes, without gaps. Empty if they cannot be read. */
  kernelLog(): Promise<string>;
}

/** `path` is the search path for the tools. */
export function createDrbd(
  commands: Pick<Commands, 'run'>,
  path = USUAL_PATH,
  cancel?: AbortSignal,
): DrbdTools {
  const env = { PATH: path, LC_ALL: 'C' };
  let listedMinors = parseMinors('');

  async function act(
    args: readonly string[],
    timeout = ACT_LIMIT,
    file = 'drbdadm',
  ): Promise<DrbdFailure | undefined> {
    const command = { file, args, env, timeout };
    const outcome = await commands.run(command, cancel);
    return outcome.kind === 'exited' && outcome.code === 0 ? undefined : failureOf(command, outcome);
  }

  /** Returns the command's output, or undefined if it failed. */
  async function query(file: string, args: readonly string[]): Promise<string | undefined> {
    const outcome = await commands.run({ file, args, env, timeout: QUERY_LIMIT }, cancel);
    return outcome.kind === 'exited' && outcome.code === 0 ? outcome.stdout : undefined;
  }

  const minors: Drbd['minors'] = async (resource) =>
    (await query('drbdadm', ['sh-minor', resource]))?.match(/^\d+$/gm) ?? [];

  /** The status identifies a peer without a disk, such as a tiebreaker, only while it is connected. */
  async function withClients(resource: DrbdResource): Promise<DrbdResource> {
    const { name, connections } = resource;
    if (connections.length < 2 || connections.every(({ state }) => state === 'Connected')) return resource;
    const sections = (await query('drbdsetup', ['show', name]))?.split('_peer_node_id') ?? [];
    const ids = sections.filter((one) => /\bbitmap\s+no;/.test(one)).map((one) => Number.parseInt(one, 10));
    const marked = connections.map((one) =>
      ids.includes(one.peerId ?? -1) ? { ...one, isClient: true as const } : one,
    );
    return { ...resource, connections: marked };
  }

  return {
    async query() {
      const command = { file: 'drbdsetup', args: STATUS_ARGS, env, timeout: QUERY_LIMIT };
      const outcome = await commands.run({ ...command, series: 'drbdsetup status' });
      if (outcome.kind === 'not-started') return { problem: whyNot(command, outcome), missing: true };
      if (outcome.kind === 'timed-out') return { problem: whyNot(command, outcome), silent: true };
      if (outcome.kind === 'exited' && outcome.code !== 0 && NO_MODULE.test(outcome.stderr)) return [];
      if (outcome.kind !== 'exited' || outcome.code !== 0) return { problem: whyNot(command, outcome) };
      const resources = parseStatusText(outcome.stdout);
      if (resources === undefined) return { problem: `cannot parse the output of ${commandLine(command)}` };
      listedMinors = parseMinors(outcome.stdout);
      return Promise.all(resources.map(withClients));
    },
    resumeIo: (resource) => act(['resume-io', resource]),
    async adjust(resource) {
      const failure = await act(['adjust', resource], ADJUST_LIMIT);
      const reason = failure?.disk === 'busy' ? await describeHolders(query, resource) : undefined;
      return reason === undefined ? failure : { reason, disk: 'held' };
    },
    // drbdadm would refuse to run if any of its configuration files had an error.
    down: (resource) => act(['down', resource], ACT_LIMIT, 'drbdsetup'),
    promote: (resource, timeout) => act(['primary', resource], timeout),
    forcePromote: (resource, timeout) => act(['primary', '--force', resource], timeout),
    // The drbdadm of DRBD 9 passes wrong arguments to drbdsetup.
    async outdate(resource) {
      // The caller has just read the status, which saves a program per resource while the peer is suspended.
      const all = listedMinors.get(resource) ?? (await minors(resource));
      const failures = await Promise.all(all.map((minor) => act(['outdate', minor], ACT_LIMIT, 'drbdsetup')));
      return all.length === 0 ? { reason: `drbdadm sh-minor ${resource} failed` } : failures.find(Boolean);
    },
    detach: (resource) => act(['detach', resource], ADJUST_LIMIT),
    async resetConnection(resource) {
      for (let attempt = 1; ; attempt++) {
        // A disconnection that has timed out may still take effect.
        const failure = await act(['disconnect', '--force', resource]);
        const reconnection = await act(['connect', resource]);
        if (attempt === DISCONNECTIONS || !STILL_CONFIGURED.test(reconnection?.reason ?? ''))
          return reconnection && (failure ?? reconnection);
      }
    },
    demote: (resource) => act(['secondary', resource]),
    allowTwoPrimaries: (resource, allowed) =>
      act(['net-options', `--allow-two-primaries=${allowed ? 'yes' : 'no'}`, resource]),
    async asksHandler(resource) {
      const shown = await query('drbdsetup', ['show', resource]);
      return shown === undefined ? undefined : /\bfencing\s+resource-/.test(shown);
    },
    async hosts(resource) {
      const dump = await query('drbdadm', ['dump-xml', resource]);
      // DRBD 9 lists each host again in its connections.
      const names = [...(dump ?? '').matchAll(/<host name="([^"]+)"/g)].map(([, name = '']) => name);
      return [...new Set(names)];
    },
    minors,
    kernelLog: async () =>
      (await query('dmesg', ['--notime', '--level=info']))?.slice(-LOG_TAIL_LENGTH) ?? '',
  };
}

function commandLine({ file, args }: Command): string {
  return [file, ...args].join(' ');
}

/** DRBD quotes lines from files that it cannot parse, and these may contain a `shared-secret`. */
function sanitize(message: string): string {
  return abridged(oneLine(createRedactor().redact(message)).trim(), MAX_MESSAGE_LENGTH);
}

function failureOf(command: Command, outcome: CommandOutcome): DrbdFailure {
  const reason = whyNot(command, outcome);
  if (outcome.kind === 'not-started') return { reason };
  if (outcome.kind !== 'exited') return { reason, unfinished: true };
  const output = `${outcome.stderr}\n${outcome.stdout}`;
  if (NO_MODULE.test(output)) {
    const detail = /^modprobe: (?:FATAL|ERROR): (.*)/m.exec(output)?.[1];
    return {
      reason: `the kernel module drbd is not loaded${detail ? ` (${sanitize(detail)})` : ''}`,
      noModule: true,
    };
  }
  const refusal = REFUSED.exec(output)?.[1];
  if (refusal !== undefined) return { reason, refusal: Number(refusal) };
  if (NOT_DEFINED.test(output)) return { reason, notDefined: true };
  if (TIMED_OUT.test(output)) return { reason, unfinished: true };
  return DISK_BUSY.test(output) ? { reason, disk: 'busy' } : { reason };
}

function whyNot(command: Command, outcome: CommandOutcome): string {
  switch (outcome.kind) {
    case 'exited': {
      const message = `${outcome.stderr}\n${outcome.stdout}`.split('\n').find((line) => line.trim() !== '');
      return `${commandLine(command)} failed: ${message === undefined ? 'no output' : sanitize(message)} [exit code ${outcome.code}]`;
    }
    case 'signalled':
      return `${commandLine(command)} was killed by ${outcome.signal}`;
    case 'timed-out':
      return `${commandLine(command)} timed out after ${command.timeout / 1000} s`;
    case 'cancelled':
      return `${commandLine(command)} was canceled`;
    case 'not-started':
      return `cannot run ${command.file} (${outcome.reason}); check that drbd-utils is installed`;
  }
}

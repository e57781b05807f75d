/** DRBD through its own tools: `drbdsetup` to look, `drbdadm` to act. The one place that knows how they are called. */
import { oneLine, shortened } from '#src/config/harmless.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import type {
  Command,
  CommandOutcome,
  Commands,
  Drbd,
  DrbdConnection,
  DrbdFailure,
  DrbdProblem,
  DrbdResource,
  DrbdResync,
  Millis,
} from '#src/host/ports.ts';
import { connectionState } from './condition.ts';
import { parseStatusText } from './status-text.ts';

const USUAL_PATH = '/usr/sbin:/usr/bin:/sbin:/bin';
/** Deadline of `drbdsetup`. It answers from memory; a kernel that does not is stuck. */
const LOOK_LIMIT: Millis = 5_000;
const ACT_LIMIT: Millis = 15_000;
/** Deadline of `drbdadm adjust`, which reads the bitmap of a disk when it attaches it. */
const ADJUST_LIMIT: Millis = 60_000;
const LONGEST_WORDS = 300;
/** What the tools say where the kernel's module is not loaded: there is no resource. */
const NO_MODULE = /connect to 'drbd' generic netlink family/;
const REFUSED = /State change failed: \((-\d+)\)/;
const NOT_DEFINED = /not defined in your config/;
/** drbdadm has its own timeout for the drbdsetup that it runs, and leaves that process behind. */
const GAVE_UP = /did not terminate within/;

/** What an agent does to a resource. Each resolves with the reason when it failed, as resumeIo does. */
export interface DrbdTools extends Drbd {
  /** Brings the resource up as its configuration says: attached, connected, and with the options written there. */
  adjust(resource: string): Promise<DrbdFailure | undefined>;
  /** Disconnects and detaches the resource. A peer that is Primary goes on without asking its handler. */
  down(resource: string): Promise<DrbdFailure | undefined>;
  /** Whether both nodes may be Primary, until the next `adjust`. A connected peer takes the option over. */
  allowTwoPrimaries(resource: string, allowed: boolean): Promise<DrbdFailure | undefined>;
  /** Whether DRBD asks its fence-peer handler about a peer that is missing; undefined when that can't be told. */
  asksHandler(resource: string): Promise<boolean | undefined>;
  /** Numbers of the resource's devices: 0 for /dev/drbd0. Empty when they can't be told. */
  minors(resource: string): Promise<readonly string[]>;
}

const REASONS = ['fencing', 'no-data', 'quorum', 'user'] as const;

type Fields = Readonly<Record<string, unknown>>;

/** `path`: where the tools are looked for. */
export function createDrbd(
  commands: Pick<Commands, 'run'>,
  path = USUAL_PATH,
  cancel?: AbortSignal,
): DrbdTools {
  const env = { PATH: path, LC_ALL: 'C' };
  /** Output that was understood last: DRBD 8.4 refuses `--json`, so that is not tried each time. */
  let form: 'json' | 'text' = 'json';

  async function status(
    args: readonly string[],
    parse: (text: string) => readonly DrbdResource[] | undefined,
  ): Promise<readonly DrbdResource[] | DrbdProblem> {
    const command = { file: 'drbdsetup', args: ['status', ...args], env, timeout: LOOK_LIMIT };
    const outcome = await commands.run(command);
    if (outcome.kind === 'not-started') return { problem: whyNot(command, outcome), missing: true };
    if (outcome.kind !== 'exited' || outcome.code !== 0) {
      if (outcome.kind === 'timed-out') return { problem: whyNot(command, outcome), silent: true };
      const isUnloaded = outcome.kind === 'exited' && NO_MODULE.test(outcome.stderr);
      return isUnloaded ? [] : { problem: whyNot(command, outcome) };
    }
    return parse(outcome.stdout) ?? { problem: `what ${words(command)} prints is not understood` };
  }

  async function act(
    args: readonly string[],
    timeout = ACT_LIMIT,
    file = 'drbdadm',
  ): Promise<DrbdFailure | undefined> {
    const command = { file, args, env, timeout };
    const outcome = await commands.run(command, cancel);
    return outcome.kind === 'exited' && outcome.code === 0 ? undefined : failureOf(command, outcome);
  }

  /** What the command prints; undefined when it failed. */
  async function tell(file: string, args: readonly string[]): Promise<string | undefined> {
    const outcome = await commands.run({ file, args, env, timeout: LOOK_LIMIT }, cancel);
    return outcome.kind === 'exited' && outcome.code === 0 ? outcome.stdout : undefined;
  }

  const asJson = (): ReturnType<Drbd['look']> => status(['--json'], parseStatusJson);
  const asText = (): ReturnType<Drbd['look']> => status([], parseStatusText);

  return {
    async look() {
      // Another look may change it meanwhile.
      const isJson = form === 'json';
      const first = await (isJson ? asJson() : asText());
      if (!('problem' in first) || first.silent) return first;
      // The kernel module may have been replaced since.
      const second = await (isJson ? asText() : asJson());
      if ('problem' in second) return isJson ? second : first;
      form = isJson ? 'text' : 'json';
      return second;
    },
    resumeIo: (resource) => act(['resume-io', resource]),
    adjust: (resource) => act(['adjust', resource], ADJUST_LIMIT),
    // Not by drbdadm, which refuses everything while one of its files has an error.
    down: (resource) => act(['down', resource], ACT_LIMIT, 'drbdsetup'),
    promote: (resource, timeout) => act(['primary', resource], timeout),
    demote: (resource) => act(['secondary', resource]),
    allowTwoPrimaries: (resource, allowed) =>
      act(['net-options', `--allow-two-primaries=${allowed ? 'yes' : 'no'}`, resource]),
    async asksHandler(resource) {
      const shown = await tell('drbdsetup', ['show', resource]);
      return shown === undefined ? undefined : /\bfencing\s+resource-/.test(shown);
    },
    async hosts(resource) {
      const dump = await tell('drbdadm', ['dump-xml', resource]);
      return [...(dump ?? '').matchAll(/<host name="([^"]+)"/g)].map(([, name = '']) => name);
    },
    minors: async (resource) => (await tell('drbdadm', ['sh-minor', resource]))?.match(/^\d+$/gm) ?? [],
  };
}

function words({ file, args }: Command): string {
  return [file, ...args].join(' ');
}

/** DRBD quotes from a file that it can't read, which may hold a `shared-secret`. */
function wordsOf(said: string): string {
  return shortened(oneLine(createRedactor().redact(said)).trim(), LONGEST_WORDS);
}

function failureOf(command: Command, outcome: CommandOutcome): DrbdFailure {
  const reason = whyNot(command, outcome);
  if (outcome.kind === 'not-started') return { reason };
  if (outcome.kind !== 'exited') return { reason, unfinished: true };
  const output = `${outcome.stderr}\n${outcome.stdout}`;
  const refusal = REFUSED.exec(output)?.[1];
  if (refusal !== undefined) return { reason, refusal: Number(refusal) };
  if (NOT_DEFINED.test(output)) return { reason, notDefined: true };
  return GAVE_UP.test(output) ? { reason, unfinished: true } : { reason };
}

function whyNot(command: Command, outcome: CommandOutcome): string {
  switch (outcome.kind) {
    case 'exited': {
      const said = `${outcome.stderr}\n${outcome.stdout}`.split('\n').find((line) => line.trim() !== '');
      return `${words(command)} failed: ${said === undefined ? 'it said nothing' : wordsOf(said)} [exit code ${outcome.code}]`;
    }
    case 'signalled':
      return `${words(command)} was ended by ${outcome.signal}`;
    case 'timed-out':
      return `no answer from ${words(command)} within ${command.timeout / 1000} s`;
    case 'cancelled':
      return `${words(command)} was called off`;
    case 'not-started':
      return `${command.file} can't be run (${outcome.reason}): is drbd-utils installed?`;
  }
}

/**
 * Reads what `drbdsetup status --json` prints: an array with one object a resource. DRBD 9 only (drbdsetup-84 does not
 * know the option). Pure. Fields used: `name`, `role`, `suspended` (for any reason), `suspended-fencing`, `-no-data`,
 * `-quorum`, `-user` (drbd-utils 9.17 and later), `devices[].disk-state`, `connections[].name`, `.peer-node-id`,
 * `.connection-state`, `.peer-role`, `.peer_devices[].peer-disk-state`, `.replication-state`, `.percent-in-sync`. Others
 * come and go with versions and are not looked at. Undefined for no such array, or a suspension without its reason: that
 * must not pass for "nothing is frozen".
 */
export function parseStatusJson(text: string): readonly DrbdResource[] | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return Array.isArray(value) ? value.map(resource) : undefined;
  } catch {
    return undefined;
  }
}

function resource(value: unknown): DrbdResource {
  const fields = asObject(value);
  const named = REASONS.filter((reason) => fields[`suspended-${reason}`] === true);
  // Older tools say here that it is suspended and not why; their text form says why.
  if (named.length === 0 && fields['suspended'] === true) throw new TypeError('suspended, without a reason');
  const disks = list(fields, 'devices').map((device) => text(device, 'disk-state'));
  return {
    name: text(fields, 'name'),
    role: text(fields, 'role'),
    suspended: named,
    disks,
    connections: list(fields, 'connections').map((one) => connection(one, disks.length)),
  };
}

function connection(fields: Fields, volumes: number): DrbdConnection {
  const id = fields['peer-node-id'];
  const devices = list(fields, 'peer_devices');
  const resyncs = devices.flatMap(resync);
  const peerRole = text(fields, 'peer-role');
  const replication = devices.map((device) => String(device['replication-state']));
  return {
    name: text(fields, 'name'),
    peerId: Number.isSafeInteger(id) ? Number(id) : undefined,
    state: connectionState({ state: text(fields, 'connection-state'), peerRole }, replication, volumes),
    peerRole,
    peerDisks: devices.map((device) => text(device, 'peer-disk-state')),
    ...(resyncs.length > 0 && { resyncs }),
  };
}

function resync(device: Fields): readonly DrbdResync[] {
  const state = device['replication-state'];
  const done = device['percent-in-sync'];
  if (typeof state !== 'string' || state === 'Established' || state === 'Off') return [];
  return [{ state, done: typeof done === 'number' ? done : undefined }];
}

function asObject(value: unknown): Fields {
  if (typeof value !== 'object' || value === null) throw new TypeError('not an object');
  return value as Fields;
}

function list(fields: Fields, key: string): readonly Fields[] {
  const value = fields[key];
  if (!Array.isArray(value)) throw new TypeError(`${key} is no list`);
  return value.map(asObject);
}

function text(fields: Fields, key: string): string {
  const value = fields[key];
  if (typeof value !== 'string') throw new TypeError(`${key} is no text`);
  return value;
}

/** Calls libvirt with virsh arguments and a timeout, and distinguishes an error reply from no response. */
import { hostWithChangedKey } from '#src/base/changed-host-key.ts';
import type { Clock, Commands, Millis, ProcessId } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { askDaemon, type DaemonOutcome, SOCKETS } from './daemon-socket.ts';
import { type Reading, readingOf } from './readings.ts';
import type { Refusal } from './refusal.ts';
import { isSilence, lastError } from './virsh-errors.ts';

export type Answer =
  | ({ readonly kind: 'done'; readonly stdout: string } & Reading)
  /** libvirt returned an error. `message` is its cause, on one line. */
  | ({ readonly kind: 'refused'; readonly message: string } & Refusal)
  /** libvirt did not respond. `missing` means virsh is not installed. With `late`, the call may still take effect. */
  | {
      readonly kind: 'silent';
      readonly message: string;
      readonly missing: boolean;
      readonly late: boolean;
      /** The host whose key ssh has refused, because it has changed. */
      readonly changedKey?: string;
    };

export interface VirshPorts {
  readonly clock: Pick<Clock, 'now' | 'after'>;
  readonly commands: Pick<Commands, 'run' | 'dial'>;
}

/** Caller of virsh, e.g. an operation of an agent. */
export interface Caller {
  readonly ports: VirshPorts;
  readonly cancel?: AbortSignal;
  /** Called with the process group of each virsh that is started. */
  readonly started?: (process: ProcessId) => void;
}

/** Timeout for one query. libvirt has taken several seconds to respond on loaded hosts. */
export const QUERY_MS: Millis = 10_000;

/** For the first definition after QEMU was installed or upgraded, libvirt starts QEMU to probe its capabilities. */
export const DEFINE_MS: Millis = 30_000;

/** LC_ALL makes virsh's own messages English, but not the daemon's. HOME locates the keys for qemu+ssh. */
export const VIRSH_ENVIRONMENT: Readonly<Record<string, string>> = {
  PATH: USUAL_PATH,
  LC_ALL: 'C',
  HOME: '/root',
};

/** Calls a fixed libvirt connection. `input` is sent to /dev/stdin. Never rejects. */
export type Virsh = (args: readonly string[], input?: string) => Promise<Answer>;

export function virshAt(ports: VirshPorts, uri: string, timeout: Millis = QUERY_MS): Virsh {
  return (args, input) =>
    callVirsh({ ports }, uri, args, args[0] === 'define' ? DEFINE_MS : timeout, undefined, input);
}

/** See {@link Virsh} for `input`. Never rejects. */
export async function callVirsh(
  { ports, cancel: own, started }: Caller,
  uri: string,
  args: readonly string[],
  timeout: Millis,
  cancel: AbortSignal | undefined = own,
  input?: string,
): Promise<Answer> {
  if (timeout <= 0) return silent('timed out before libvirt could be called', { late: true });
  const end = ports.clock.now() + timeout;
  const direct = await askDaemon(ports, uri, args, timeout, cancel, input);
  if (direct !== undefined) return answerOf(args, direct, timeout);
  const argv = ['--quiet', '--connect', uri, ...args];
  const outcome = await ports.commands.run(
    {
      // virsh can open /dev/stdin only if standard input is a pipe.
      ...(input === undefined
        ? { file: 'virsh', args: argv }
        : { file: 'sh', args: ['-c', 'cat | virsh "$@"', 'virsh', ...argv], input }),
      env: VIRSH_ENVIRONMENT,
      timeout: Math.max(1, end - ports.clock.now()),
      // A connection to another host can leave ssh running.
      ...(uri in SOCKETS && args[0] !== 'migrate' && { childless: true }),
      ...(started === undefined ? {} : { started }),
    },
    cancel,
  );
  return answerOf(args, outcome, timeout);
}

/** virsh 9.0 exits only with 0 or 1, so errors must be classified by their messages. */
function answerOf([verb]: readonly string[], outcome: DaemonOutcome, timeout: Millis): Answer {
  switch (outcome.kind) {
    case 'exited': {
      const { code, stdout, stderr, refusal, reading } = outcome;
      if (code === 0) return { kind: 'done', stdout, ...(reading ?? readingOf(verb, stdout)) };
      // A comparison that finds a difference fails without an error.
      const message = lastError(stderr) || lastError(stdout) || `virsh failed with exit code ${code}`;
      if (refusal === undefined && isSilence(stderr)) {
        const changedKey = hostWithChangedKey(stderr);
        return { ...silent(`libvirt does not respond: ${message}`), ...(changedKey && { changedKey }) };
      }
      return { kind: 'refused', code: refusal, stderr, message };
    }
    case 'signalled':
      return silent(`virsh was killed by ${outcome.signal}`, { late: true });
    case 'timed-out':
      return silent(`libvirt does not answer (within ${Math.round(timeout / 100) / 10} s)`, { late: true });
    case 'cancelled':
      return silent('canceled', { late: true });
    case 'not-started':
      return silent(outcome.reason, { missing: outcome.missing === true });
  }
}

function silent(message: string, { missing = false, late = false } = {}): Answer {
  return { kind: 'silent', message, missing, late };
}

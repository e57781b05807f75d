/** Calls libvirt with virsh's arguments, each call with a deadline, and tells a refusal from no answer. */
import type { Clock, Commands, Millis, ProcessId } from '#src/host/ports.ts';
import { askDaemon, type DaemonOutcome } from './daemon-socket.ts';
import { type Reading, readingOf } from './readings.ts';
import type { Refusal } from './refusal.ts';
import { isSilence, lastError } from './virsh-errors.ts';

export type Answer =
  | ({ readonly kind: 'done'; readonly stdout: string } & Reading)
  /** libvirt answered, and refused; `words`: its last line, for people. */
  | ({ readonly kind: 'refused'; readonly words: string } & Refusal)
  /** libvirt did not answer. `missing`: there is no virsh. `late`: the call was made, and may still have its effect. */
  | { readonly kind: 'silent'; readonly words: string; readonly missing: boolean; readonly late: boolean };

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

/** Deadline of one question to libvirt: hosts under load have taken seconds. */
export const QUERY_MS: Millis = 10_000;

/** LC_ALL: virsh's words are read in English; libvirt's are in its host's language. HOME has the keys for qemu+ssh. */
export const VIRSH_ENVIRONMENT: Readonly<Record<string, string>> = {
  PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  LC_ALL: 'C',
  HOME: '/root',
};

/** Calls one libvirt, always the same. `input`: for an argument /dev/stdin. Never rejects. */
export type Virsh = (args: readonly string[], input?: string) => Promise<Answer>;

export function virshAt(ports: VirshPorts, uri: string, timeout: Millis = QUERY_MS): Virsh {
  return (args, input) => callVirsh({ ports }, uri, args, timeout, undefined, input);
}

/** `input`: as for {@link Virsh}. Never rejects. */
export async function callVirsh(
  { ports, cancel: own, started }: Caller,
  uri: string,
  args: readonly string[],
  timeout: Millis,
  cancel: AbortSignal | undefined = own,
  input?: string,
): Promise<Answer> {
  if (timeout <= 0) return silent('there is no time left to ask libvirt', { late: true });
  const end = ports.clock.now() + timeout;
  const told = await askDaemon(ports, uri, args, timeout, cancel, input);
  if (told !== undefined) return answerOf(args, told, timeout);
  const words = ['--quiet', '--connect', uri, ...args];
  const outcome = await ports.commands.run(
    {
      // virsh opens /dev/stdin, which it can't where standard input is no pipe.
      ...(input === undefined
        ? { file: 'virsh', args: words }
        : { file: 'sh', args: ['-c', 'cat | virsh "$@"', 'virsh', ...words], input }),
      env: VIRSH_ENVIRONMENT,
      timeout: Math.max(1, end - ports.clock.now()),
      ...(started === undefined ? {} : { started }),
    },
    cancel,
  );
  return answerOf(args, outcome, timeout);
}

/** virsh exits with 0 or 1 and nothing else (facts of 9.0), so only its messages tell what went wrong. */
function answerOf([verb]: readonly string[], outcome: DaemonOutcome, timeout: Millis): Answer {
  switch (outcome.kind) {
    case 'exited': {
      const { code, stdout, stderr, refusal, reading } = outcome;
      if (code === 0) return { kind: 'done', stdout, ...(reading ?? readingOf(verb, stdout)) };
      // A comparison that finds a difference fails without an error.
      const words = lastError(stderr) || lastError(stdout) || `virsh failed with exit code ${code}`;
      if (refusal === undefined && isSilence(stderr)) return silent(`libvirt does not answer: ${words}`);
      return { kind: 'refused', code: refusal, stderr, words };
    }
    case 'signalled':
      return silent(`virsh was killed by ${outcome.signal}`, { late: true });
    case 'timed-out':
      return silent(`libvirt does not answer (within ${Math.round(timeout / 100) / 10} s)`, { late: true });
    case 'cancelled':
      return silent('cancelled', { late: true });
    case 'not-started':
      return silent(outcome.reason, { missing: outcome.missing === true });
  }
}

function silent(words: string, { missing = false, late = false } = {}): Answer {
  return { kind: 'silent', words, missing, late };
}

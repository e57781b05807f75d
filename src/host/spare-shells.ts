/**
 * Processes that are created before they are needed. Creating one copies the daemon, and holds its thread for several times as long as a
 * short agent runs. A spare one is a shell in a group of its own that waits for one line, by which it becomes the program.
 *
 * It ends by itself, and has run nothing, when the daemon ends before that line is whole.
 */
import { type Output, openOutput } from '#src/host/capture.ts';
import type { Millis, Program } from '#src/host/ports.ts';
import { signalGroup } from '#src/host/process-table.ts';
import { type Spawned, spawnLauncher } from '#src/host/spawn.ts';
import { spawnTurn } from '#src/host/spawn-turns.ts';

export interface Begun {
  readonly child: Spawned;
  readonly output: Output;
}

export interface SpareShells {
  /** See Commands.prepare. */
  prepare(count: number, duration: Millis): Promise<void>;
  /** See Commands.dismiss. */
  dismiss(): Promise<void>;
  /** Has a spare shell become the program. Undefined when there is none, or a shell can't start it as it is meant. */
  become(program: Program, streams: Streams): Begun | undefined;
}

/** `log`: both outputs are appended to that file, and not to `output`. */
interface Streams {
  readonly input?: string | undefined;
  readonly log?: string;
}

/** Each takes some 200 KiB and four descriptors. */
const MOST = 256;
/** Characters of a line that a socket surely takes at once. */
const LONGEST_LINE = 16_384;
/** Names that are no variables of a shell, or such as it does not hand on as they are. */
const UNFIT_NAME =
  /^(?![A-Za-z_]\w*$)|^(_|IFS|OPT\w+|LINENO|P?PID|E?UID|GROUPS|RANDOM|SECONDS|PS\d|SH[EL]\w+|BASH\w*)$/;

export function createSpareShells(): SpareShells {
  const spare = new Set<Begun>();
  let missing = 0;
  let making: Promise<void> | undefined;
  let timer: NodeJS.Timeout | undefined;

  async function makeOne(): Promise<void> {
    const output = openOutput();
    try {
      const one = { child: await spawnLauncher(output.stdout.fd, output.stderr.fd), output };
      one.child.unref();
      spare.add(one);
      void one.child.exit.then(() => dismiss(one));
    } catch (error) {
      output.close();
      throw error;
    }
  }

  async function make(): Promise<void> {
    try {
      for (await spawnTurn(); missing > 0; await spawnTurn()) {
        missing -= 1;
        await makeOne();
      }
    } catch {
      // Who needs a process meets the error again, and has the words for it.
    }
    making = undefined;
  }

  function dismiss(one: Begun): void {
    if (!spare.delete(one)) return;
    one.child.closeInput();
    one.output.close();
  }

  function dismissAll(): void {
    missing = 0;
    for (const one of spare) dismiss(one);
  }

  return {
    prepare(count, duration) {
      missing = Math.min(count, MOST) - spare.size;
      clearTimeout(timer);
      timer = setTimeout(dismissAll, duration).unref();
      making ??= make();
      return making;
    },
    async dismiss() {
      missing = 0;
      await making;
      const children = [...spare].map(({ child }) => child);
      dismissAll();
      for (const child of children) {
        child.ref();
        // One that somebody has stopped would not see the end of its input.
        signalGroup(child.process, 'SIGKILL');
      }
      await Promise.all(children.map(({ exit }) => exit));
    },
    become(program, streams) {
      const [one] = spare;
      const line = one && lineOf(program, streams);
      // Whoever found none creates one of those that were expected.
      if (one === undefined) missing -= 1;
      if (one === undefined || line === undefined) return undefined;
      spare.delete(one);
      one.child.ref();
      one.child.closeInput(line, streams.input);
      return one;
    },
  };
}

/** The braces keep a line that was cut off from being run. */
export function lineOf({ file, args, env }: Program, { input, log }: Streams): string | undefined {
  if (file.startsWith('-') || Object.keys(env).some((name) => UNFIT_NAME.test(name))) return undefined;
  const variables = Object.entries(env).map(([name, value]) => `export ${name}=${quoted(value)};`);
  const from = input === undefined ? '</dev/null' : '<&3';
  const to = log === undefined ? '' : `>>${quoted(log)} 2>&1`;
  const command = [file, ...args].map(quoted).join(' ');
  const line = `{ unset PWD; ${variables.join('')} exec ${command} ${from} 3<&- ${to}; }\n`;
  return line.length > LONGEST_LINE || line.includes('\0') ? undefined : line;
}

function quoted(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}

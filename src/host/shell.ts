/** The real Shell: `sh` or `ssh HOST sh`. The child shares this terminal, so that ssh can prompt for a password. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { changedKeyText, hostWithChangedKey } from '#src/base/changed-host-key.ts';
import { HostError, type Program, type Shell, type ShellAnswer } from '#src/base/ports.ts';

/** How much of the end of the shell's error output is kept. */
const STDERR_TAIL = 4_096;
const BEGIN = '<<picket begins>>';
const END = '<<picket ends>>';

interface Waiting {
  readonly answer: (answer: ShellAnswer) => void;
  readonly fail: (error: HostError) => void;
}

/** Starts a program that reads sh commands from standard input. The program exits when this process does. */
export function openShell({ file, args, env }: Program): Shell {
  const child = spawn(file, [...args], { env: { ...env }, stdio: 'pipe' });
  let received = '';
  let gone: HostError | undefined;
  let waiting: Waiting | undefined;

  const end = (error: HostError): void => {
    gone ??= error;
    waiting?.fail(gone);
    waiting = undefined;
  };
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    received += text;
    const answer = answerIn(received);
    if (answer === undefined) return;
    waiting?.answer(answer);
    waiting = undefined;
  });
  whenEnded(child, end);

  return {
    async run(lines, timeout) {
      if (gone !== undefined) throw gone;
      received = '';
      const { promise, resolve, reject } = Promise.withResolvers<ShellAnswer>();
      waiting = { answer: resolve, fail: reject };
      const giveUp = setTimeout(() => {
        end(new HostError('ETIMEDOUT', `timed out after ${timeout / 1_000} s`));
        child.kill();
      }, timeout);
      child.stdin.write(`echo '${BEGIN}'\n(\n${lines}\n) </dev/null\necho "${END}$?"\n`);
      try {
        return await promise;
      } finally {
        clearTimeout(giveUp);
      }
    },
    close() {
      end(new HostError('EPIPE', 'the shell is closed'));
      child.stdin.end();
      child.kill();
    },
  };
}

/** Reports why the child has exited or could not start. */
export function whenEnded(child: ChildProcessWithoutNullStreams, end: (error: HostError) => void): void {
  const file = child.spawnfile;
  let errors = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    errors = (errors + text).slice(-STDERR_TAIL);
  });
  // The shell may have exited before a write.
  child.stdin.on('error', () => {});
  child.on('error', ({ message }) => end(new HostError('ENOENT', `cannot start ${file}: ${message}`)));
  child.on('close', (code) =>
    end(
      new HostError(
        'EPIPE',
        changedHostKey(errors) ?? lastLine(errors) ?? `${file} exited with code ${code}`,
      ),
    ),
  );
}

/** Extracts the script's output once it is complete. A login banner may precede it. */
function answerIn(received: string): ShellAnswer | undefined {
  const from = received.indexOf(`${BEGIN}\n`);
  const to = received.lastIndexOf(END);
  const code = /^(\d+)\n/.exec(received.slice(to + END.length))?.[1];
  if (from < 0 || to < from || code === undefined) return undefined;
  return { code: Number(code), stdout: received.slice(from + BEGIN.length + 1, to) };
}

function changedHostKey(errors: string): string | undefined {
  const host = hostWithChangedKey(errors);
  return host && `${changedKeyText(host)} and try again`;
}

function lastLine(errors: string): string | undefined {
  return errors
    .split(/\r?\n/)
    .map((line) => line.trim())
    .findLast((line) => line !== '');
}

export function ownEnvironment(): Record<string, string> {
  return Object.fromEntries(
    Object.entries(process.env).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])),
  );
}

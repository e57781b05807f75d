/** Asks a person at the terminal. Nothing typed is lost between two questions, and Ctrl-C ends the command at once. */
import { createInterface } from 'node:readline';
import { isProblem, type Problem } from '#src/apps/setup/answers.ts';
import { CliError } from '../run.ts';
import { printError } from '../terminal.ts';

export interface Asker {
  /** The answer without blanks around it; on Enter alone the proposal, which is shown in brackets. */
  ask(question: string, proposal?: string): Promise<string>;
  /** The same, while nothing that is typed is seen. */
  secret(question: string): Promise<string>;
  say(text: string): void;
}

/** `shell` ends a program that is cut off with SIGINT with this code; so does this one. */
const INTERRUPTED = 130;

/** At the terminal of this process; undefined where there is none. */
export function terminalAsker(): Asker | undefined {
  if (!process.stdin.isTTY) return undefined;
  /** Lines that came in one piece, as pasted, after the one that was asked for. */
  const typedAhead: string[] = [];

  function line(prompt: string, isSecret: boolean): Promise<string> {
    const { promise, resolve, reject } = Promise.withResolvers<string>();
    const early = typedAhead.shift();
    if (early !== undefined) {
      process.stderr.write(`${prompt}${isSecret ? '' : early}\n`);
      return Promise.resolve(early);
    }
    // Without an output, readline edits the line unseen.
    const terminal = createInterface({
      input: process.stdin,
      ...(isSecret ? {} : { output: process.stderr }),
      terminal: true,
      historySize: 0,
      prompt,
    });
    // Only now the terminal has stopped showing what is typed.
    if (isSecret) process.stderr.write(prompt);
    else terminal.prompt();
    let isDone = false;
    terminal.on('line', (text) => {
      if (isDone) typedAhead.push(text);
      isDone = true;
      resolve(text);
    });
    terminal.on('close', () => reject(new CliError('nothing was changed', INTERRUPTED)));
    return promise.finally(() => {
      terminal.close();
      if (isSecret) process.stderr.write('\n');
    });
  }

  return {
    async ask(question, proposal) {
      const answer = (
        await line(`${question}${proposal === undefined ? '' : ` [${proposal}]`}: `, false)
      ).trim();
      return answer === '' ? (proposal ?? '') : answer;
    },
    secret: (question) => line(`${question}: `, true),
    say: printError,
  };
}

/** Asks until `read` takes the answer; what is wrong with one is said before it is asked again. */
export async function askFor<T>(
  asker: Asker,
  question: string,
  proposal: string | undefined,
  read: (answer: string) => T | Problem,
): Promise<T> {
  for (;;) {
    const found = read(await asker.ask(question, proposal));
    if (!isProblem(found)) return found;
    asker.say(`  ${found.problem}`);
  }
}

export async function agrees(asker: Asker, question: string, proposal: boolean): Promise<boolean> {
  const answer = await askFor(asker, question, proposal ? 'Y/n' : 'y/N', (text) => {
    if (text === 'Y/n' || text === 'y/N') return proposal ? 'yes' : 'no';
    if (/^(?:y|yes|n|no)$/i.test(text)) return /^y/i.test(text) ? 'yes' : 'no';
    return { problem: `y or n, not "${text}"` };
  });
  return answer === 'yes';
}
